import type { Progress } from '../demo/progress.ts'
import { until } from '../util/until.ts'
import type { LabCluster } from './cluster.ts'

/**
 * Runs `config ts add server` on each server that is not in a cluster. An existing server list keeps its
 * order, because reapplying the default order would move the master.
 */
export async function formCluster(cluster: LabCluster, progress: Progress): Promise<void> {
  const lists = await Promise.all(
    cluster.servers.map(async ({ name }) => {
      let list = ''
      await until(`cts-auth on ${name} responds`, async () => {
        list = await cluster.readServerList(name)
        return true
      })
      return list
    }),
  )
  const isComplete = (list: string) => list.split(' ').length === cluster.servers.length
  const stored = lists.find(isComplete)
  const order = stored ?? cluster.addresses.join(' ')
  const label = stored
    ? `using the stored server list: ${order}`
    : `netq config ts add server ${order}, on each server`
  await progress.step(label, async () => {
    for (const [i, { name }] of cluster.servers.entries()) {
      if (!isComplete(lists[i]!))
        await expectSuccess(cluster.netq(name, 'config', 'ts', 'add', 'server', ...order.split(' ')))
    }
    await until('all three servers are ok', () => cluster.allOk(cluster.servers[0]!))
  })
}

/** Returns the command's output, or rejects with its error message. */
export async function expectSuccess(result: ReturnType<LabCluster['netq']>): Promise<string> {
  const { out, err, status } = await result
  if (status !== 0) throw new Error((err || out).trim())
  return out
}
