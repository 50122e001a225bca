import { until } from '../lab/util/until.ts'
import { ADDRESSES, waitUntilHealthy, withCluster } from './clusters.ts'
import type { Bench } from './report.ts'

const ORDERS = [
  [0, 1, 2],
  [0, 2, 1],
  [1, 0, 2],
  [1, 2, 0],
  [2, 0, 1],
  [2, 1, 0],
]

export const formation: Bench = {
  usage: '  formation [trials]    time to form a cluster, for all six orders of running the command',
  async run({ trials = 20 }, report) {
    for (let n = 0; n < trials; n++) {
      await withCluster(async (cluster) => {
        await cluster.start()
        const answers = () =>
          Promise.all(cluster.servers.map(({ name }) => cluster.netq(name, 'config', 'ts', 'show', 'server')))
        await until(
          'all servers respond',
          async () => (await answers()).every(({ status, out }) => status === 0 && / ok /.test(out)),
          20_000,
        )
        const startedAt = Date.now()
        const names = ORDERS[n % ORDERS.length]!.map((i) => cluster.servers[i]!.name)
        const add = (name: string) => cluster.netq(name, 'config', 'ts', 'add', 'server', ...ADDRESSES)
        // Every second pass through the six orders runs the three commands concurrently.
        if (Math.floor(n / ORDERS.length) % 2 === 1) await Promise.all(names.map(add))
        else for (const name of names) await add(name)
        await waitUntilHealthy(cluster, 30_000)
        report.add('formation', 'ms', Date.now() - startedAt, names.join(' '))
        const { out } = await cluster.netq('ts01', 'config', 'ts', 'show', 'server')
        if (!new RegExp(`\\n${ADDRESSES[0]} +master .* ok `).test(out)) report.fail(`${names}\n${out}`)
      })
    }
  },
}
