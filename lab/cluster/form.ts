import type { Progress } from '../demo/progress.ts'
import { until } from '../util/until.ts'
import type { LabCluster } from './cluster.ts'

/**
 * The page's own command, on each of the three that is in no cluster. Servers that have a list keep it, in
 * the order that an operator gave it: to type the first order again would change the master.
 */
export async function formCluster(cluster: LabCluster, progress: Progress): Promise<void> {
  const lists = await Promise.all(
    cluster.servers.map(async ({ name }) => {
      let list = ''
      await until(`cts-auth on ${name} answers`, async () => {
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
    ? `the servers have their list: ${order}`
    : `netq config ts add server ${order}, on each of them`
  await progress.step(label, async () => {
    for (const [i, { name }] of cluster.servers.entries()) {
      if (!isComplete(lists[i]!))
        await expectSuccess(cluster.netq(name, 'config', 'ts', 'add', 'server', ...order.split(' ')))
    }
    await until('all three servers are ok', () => cluster.allOk(cluster.servers[0]!))
  })
}

/** Resolves to the command's output. Rejects with its message if it failed. */
export async function expectSuccess(result: ReturnType<LabCluster['netq']>): Promise<string> {
  const { out, err, status } = await result
  if (status !== 0) throw new Error((err || out).trim())
  return out
}
