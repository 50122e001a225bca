import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { until } from '../lab/util/until.ts'
import { STORE_ACCESS_MODES, type StoreAccessMode } from '../src/settings/store-access/schema.ts'
import { drainAgents, measureRecovery, sumReports, withFabric } from './agents.ts'
import { waitUntilHealthy, withFormedCluster } from './clusters.ts'
import type { Bench } from './report.ts'
import { OBJECTS } from './synthetic-node.ts'

const OBJECTS_PER_AGENT = Object.values(OBJECTS).reduce((sum, count) => sum + count, 0)
/** Time for the agents to reopen their standby connections, which a change of the setting closes. */
const PAUSE_MS = 15_000
const MAX_RATIO = 1.1

const setStoreAccess = (cluster: LabCluster, mode: StoreAccessMode) =>
  until(`store access is ${mode}`, async () => {
    const { status, err } = await cluster.netq('ts01', 'set', 'store-access', mode)
    if (status !== 0) throw new Error(err)
    return true
  })

export const logins: Bench = {
  usage:
    '  logins [trials] [--agents N]   kill the master of 300 agents, in turn with open and enrolled store access',
  async run({ agents: count = 300, trials = 6 }, report) {
    await withFormedCluster((cluster) =>
      withFabric(cluster, { count, profile: { kind: 'node' }, sources: 'distinct' }, async (agents) => {
        const isStored = () => sumReports(agents, 'acknowledged') >= count * OBJECTS_PER_AGENT
        await until('every object is stored', isStored, 180_000)
        for (let n = 0; n < trials; n++)
          for (const mode of STORE_ACCESS_MODES) {
            await setStoreAccess(cluster, mode)
            await delay(PAUSE_MS)
            const master = await cluster.master()
            const { firstMs, caughtUpMs } = await measureRecovery(agents, master)
            report.add(`first acknowledgment, ${mode}`, 'ms', firstMs)
            report.add(`all caught up, ${mode}`, 'ms', caughtUpMs)
            await master.start()
            await waitUntilHealthy(cluster)
          }
        report.note(`all ${await drainAgents(agents)} changes acknowledged`)
      }),
    )
    for (const name of ['first acknowledgment', 'all caught up']) {
      const ratio = report.quantile(`${name}, enrolled`, 0.5)! / report.quantile(`${name}, open`, 0.5)!
      report.target(`${name}, ratio of the medians`, ratio, MAX_RATIO, 'times')
    }
  },
}
