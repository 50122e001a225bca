import { setTimeout as delay } from 'node:timers/promises'
import { until } from '../lab/util/until.ts'
import { drainAgents, measureRecovery, sumReports, withFabric } from './agents.ts'
import { countFailovers, waitUntilHealthy, withFormedCluster } from './clusters.ts'
import type { Bench, BenchReport } from './report.ts'
import { OBJECTS } from './synthetic-node.ts'

const OBJECTS_PER_AGENT = Object.values(OBJECTS).reduce((sum, count) => sum + count, 0)
/** Time for the agents to reopen their standby connections to the restarted server. */
const PAUSE_MS = 12_000
const SOURCE_LABELS = { distinct: 'on distinct addresses', shared: 'behind one address' } as const

export const reconnect: Bench = {
  usage:
    '  reconnect [distinct] [shared] [trials] [--agents N]   kill the master of 300 agents, until every agent has caught up',
  async run({ parts, agents = 300, trials = 5 }, report) {
    for (const sources of ['distinct', 'shared'] as const)
      if (parts.length === 0 || parts.includes(sources)) await runTrials(sources, agents, trials, report)
  },
}

async function runTrials(
  sources: keyof typeof SOURCE_LABELS,
  count: number,
  trials: number,
  report: BenchReport,
): Promise<void> {
  const label = `${count} agents ${SOURCE_LABELS[sources]}`
  await withFormedCluster(async (cluster) => {
    const before = await countFailovers(await cluster.master())
    const startedAt = Date.now()
    await withFabric(cluster, { count, profile: { kind: 'node' }, sources }, async (agents) => {
      const isStored = () => sumReports(agents, 'acknowledged') >= count * OBJECTS_PER_AGENT
      await until('every object is stored', isStored, 180_000)
      report.note(`${label}: all objects stored after ${((Date.now() - startedAt) / 1000).toFixed(1)} s`)
      for (let n = 0; n < trials; n++) {
        // The pause scales with the load, so that a short run stays short.
        await delay(Math.min(PAUSE_MS, count * 40))
        const master = await cluster.master()
        const { firstMs, caughtUpMs, cpu } = await measureRecovery(agents, master, cluster.servers)
        report.note(cpu)
        report.add(`${label}, first acknowledgment`, 'ms', firstMs)
        report.add(`${label}, all caught up`, 'ms', caughtUpMs)
        await master.start()
        await waitUntilHealthy(cluster)
      }
      report.note(`${label}: all ${await drainAgents(agents)} changes acknowledged`)
    })
    const failovers = (await countFailovers(await cluster.master())) - before
    if (failovers !== trials) report.fail(`${label}: ${failovers} failovers in ${trials} trials`)
  })
  const slowest = report.quantile(`${label}, all caught up`, 1)
  report.target(`${label}, all caught up, maximum`, slowest, count <= 300 ? 2000 : 3000, 'ms')
}
