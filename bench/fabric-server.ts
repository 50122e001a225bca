/** What a server costs while it watches the demo's fabric and is queried, and how soon it pages. */
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { expectSuccess } from '../lab/cluster/form.ts'
import { AGENTS_ADDRESS, createNamespacedCluster } from '../lab/cluster/netns.ts'
import { createFirstBackups } from '../lab/demo/backups.ts'
import { AlertReceivers } from '../lab/fabric/alert-receivers.ts'
import { AlertRunner } from '../lab/fabric/alert-run.ts'
import { evpn } from '../lab/fabric/evpn.ts'
import { FabricNetwork, findFabricBlocker } from '../lab/fabric/network.ts'
import { OutageRunner } from '../lab/fabric/outage-run.ts'
import { outages } from '../lab/fabric/outages.ts'
import { DEFAULT_SIZES } from '../lab/fabric/topology.ts'
import { runCleanups } from '../lab/util/cleanup.ts'
import { waitForStopSignal } from '../lab/util/wait-signal.ts'
import { PROGRAM, withTempDirectory } from './clusters.ts'
import type { Bench, BenchReport } from './report.ts'
import { reportServerCost, startAllServices } from './server-cost.ts'

const QUERIES = ['show bgp', 'check all', 'show alerts', 'show changes', 'trace 10.0.0.5 from leaf01']
const QUERY_INTERVAL_MS = 2000
const PAGE_DEADLINE_MS = 30_000
const TARGETS = { cpuPercent: 10, pssMib: 300, pageSeconds: 5 }

export const fabricServer: Bench = {
  usage:
    '  fabric-server [outages] [--minutes N]   CPU and PSS of a server on the 11-node fabric with a query every 2 s, and the time to a page (root)',
  comparison: 'repeated',
  async run({ trials = 3, minutes = 1, build }, report) {
    const blocker = findFabricBlocker()
    if (blocker !== undefined) throw new Error(blocker)
    await withTempDirectory(async (folder) => {
      const { cluster, network } = createNamespacedCluster(
        `nqf-${process.pid}-`,
        folder,
        build?.program ?? PROGRAM,
      )
      const checkout = build?.checkout ?? join(import.meta.dirname, '..')
      const management = { network, servers: cluster.addresses, checkout, stats: true }
      const fabric = new FabricNetwork(evpn, DEFAULT_SIZES, join(folder, 'nodes'), management)
      const receivers = new AlertReceivers()
      const netq = (...words: string[]) => cluster.netq('ts01', ...words)
      const measure = async () => {
        network.create()
        await startAllServices(cluster)
        await fabric.create()
        await fabric.waitForConvergence()
        await createFirstBackups(cluster)
        const outageRunner = new OutageRunner(fabric, netq, PAGE_DEADLINE_MS)
        await outageRunner.waitUntilHealthy()
        await outageRunner.learnBaseline()
        const runner = new AlertRunner(fabric, netq, receivers, { deadlineMs: PAGE_DEADLINE_MS, holdMs: 0 })
        await runner.waitUntilQuiet()
        await receivers.start(network, AGENTS_ADDRESS, netq)
        await whileQuerying(cluster, () =>
          reportServerCost('fabric', cluster.servers, minutes * 60_000, TARGETS, report),
        )
        await timePages(runner, trials, report)
      }
      const interrupted = waitForStopSignal().then(() => Promise.reject(new Error('interrupted')))
      await Promise.race([measure(), interrupted]).finally(() =>
        runCleanups(
          () => receivers.stop(),
          () => fabric.remove(),
          () => cluster.stop(),
          () => network.remove(),
        ),
      )
    })
  },
}

/** Sends the queries to the first server, in turn. */
async function whileQuerying(cluster: LabCluster, run: () => Promise<void>): Promise<void> {
  let isDone = false
  const query = async () => {
    for (let n = 0; !isDone; n++) {
      const words = QUERIES[n % QUERIES.length]!.split(' ')
      await Promise.all([expectSuccess(cluster.netq('ts01', ...words)), delay(QUERY_INTERVAL_MS)])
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
