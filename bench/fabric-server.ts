import { setTimeout as delay } from 'node:timers/promises'
import { expectSuccess } from '../lab/cluster/form.ts'
import type { AlertRunner } from '../lab/fabric/alert-run.ts'
import { outages } from '../lab/fabric/outages.ts'
import type { Bench, BenchReport } from './report.ts'
import { reportServerCost, startAllServices } from './server-cost.ts'

import { type WatchedFabric, withWatchedFabric } from './watched-fabric.ts'

const QUERIES = ['show bgp', 'check all', 'show alerts', 'show changes', 'trace 10.0.0.5 from leaf01']
const QUERY_INTERVAL_MS = 2000
const PAGE_DEADLINE_MS = 30_000
const TARGETS = { cpuPercent: 10, pssMib: 300, pageSeconds: 5 }

export const fabricServer: Bench = {
  usage:
    '  fabric-server [outages] [--minutes N]   CPU and PSS of a server on the 11-node fabric with a query every 2 s, and the time to a page (root)',
  comparison: 'repeated',
  async run(options, report) {
    const { trials = 3, minutes = 1 } = options
    await withWatchedFabric(PAGE_DEADLINE_MS, options, async (watched) => {
      const { cluster, outageRunner, alertRunner } = watched
      await startAllServices(cluster)
      await watched.startNodes()
      await outageRunner.learnBaseline()
      await alertRunner.waitUntilQuiet()
      await watched.startReceivers()
      await whileQuerying(watched, () =>
        reportServerCost('fabric', cluster.servers, minutes * 60_000, TARGETS, report),
      )
      await timePages(alertRunner, trials, report)
    })
  },
}

/** Sends the queries to the first server, in turn. */
async function whileQuerying({ netq, outageRunner }: WatchedFabric, run: () => Promise<void>): Promise<void> {
  let isDone = false
  const query = async () => {
    for (let n = 0; !isDone; n++) {
      const words = QUERIES[n % QUERIES.length]!.split(' ')
      await Promise.all([expectSuccess(netq(...words)), delay(QUERY_INTERVAL_MS)])
      if (n % QUERIES.length === 0) await outageRunner.announceServers()
    }
  }
  const measuring = run().finally(() => {
    isDone = true
  })
  await Promise.all([query(), measuring])
}

async function timePages(runner: AlertRunner, count: number, report: BenchReport): Promise<void> {
  const label = 'from an outage to its page'
  for (const outage of outages.slice(0, count)) {
    const { problems, firedMs } = await runner.run(outage)
    for (const problem of problems) report.fail(`${outage.name}: ${problem}`)
    if (firedMs[0] !== undefined) report.add(label, 's', firedMs[0] / 1000, outage.name)
  }
  report.target(`${label}, median`, report.quantile(label, 0.5), TARGETS.pageSeconds, 's')
}
