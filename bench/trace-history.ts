import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import type { IntervalRecord } from '../src/protocol/query/trace-history.ts'
import { sendQuery } from './checks.ts'
import { Clos } from './clos.ts'
import { DAY_MS, EXPECTED_INTERVALS, writeDay } from './clos-day.ts'
import { withCluster } from './clusters.ts'
import type { Bench } from './report.ts'

const LABEL = 'netq trace between, over 24 hours'

export const traceHistory: Bench = {
  usage: '  trace-history [trials]   one path through a busy day of a Clos network of 1,000 nodes',
  async run({ trials = 5 }, report) {
    await withCluster(async (cluster) => {
      const server = cluster.servers[0]!
      await server.start()
      const clos = new Clos()
      const end = Date.now()
      report.note(`${writeDay(server.paths.history, clos, end)} changes on ${clos.hostnames.length} nodes`)
      const args = {
        ip: clos.getHostAddress(clos.leaves.length - 1),
        source: clos.getHostAddress(0),
        'text-time': new Date(end - DAY_MS).toISOString(),
        'text-endtime': new Date(end).toISOString(),
        json: true,
      } as const
      const netqd = readPid(server, 'netqd')
      for (let n = 0; n < trials; n++) {
        const startedAt = performance.now()
        const before = readUsage(netqd).cpuSeconds
        const intervals = (await sendQuery(server, { question: 'trace-history', args }))
          .intervals as IntervalRecord[]
        report.add(LABEL, 'ms', performance.now() - startedAt)
        report.add(`${LABEL}, netqd CPU`, 'ms', 1000 * (readUsage(netqd).cpuSeconds - before))
        if (n === 0) report.note(`${intervals.length} intervals, ${intervals[0]!.pathCount} paths each way`)
        for (const [state, expected] of Object.entries({ ...EXPECTED_INTERVALS, partial: 0, unknown: 0 })) {
          const { length } = intervals.filter((interval) => interval.state === state)
          if (length !== expected) report.fail(`${length} intervals are ${state}, and not ${expected}`)
        }
      }
      report.target(`${LABEL}, median`, report.quantile(LABEL, 0.5), 2000, 'ms')
    })
  },
}
