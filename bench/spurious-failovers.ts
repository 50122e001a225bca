import { type ChildProcess, spawn } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { type Impairment, withImpairedLink } from '../lab/cluster/impaired-link.ts'
import { readPid } from '../lab/cluster/process-usage.ts'
import type { ServiceName } from '../src/base/platform/daemon/supervisor.ts'
import { countFailovers, waitUntilHealthy, withClusterFromAgentHost, withFormedCluster } from './clusters.ts'
import { type LoadAgents, withLoadAgents } from './load-agents.ts'
import { type BenchOptions, type BenchReport, printProgress } from './report.ts'

/** Twice each of the three processes on three servers. */
const PAUSES = 18
const PAUSE_MS = 2000
/** Time for a paused process to catch up. */
const RECOVERY_MS = 1000
const PAUSED: readonly ServiceName[] = ['sentinel', 'cts-auth', 'redis']
const IMPAIRMENTS: Readonly<Record<string, Impairment>> = {
  '1% packet loss': { delayMs: 0, loss: 0.01 },
  '50 ms of delay': { delayMs: 50, loss: 0 },
  '1% packet loss and 50 ms of delay': { delayMs: 50, loss: 0.01 },
}

/**
 * Counts spurious failovers: first with all cores busy, then while pausing one process after another,
 * including the master's Redis.
 */
export async function measureSpuriousFailovers(
  { minutes = 10 }: BenchOptions,
  report: BenchReport,
): Promise<void> {
  await withFormedCluster((cluster) =>
    withLoadAgents(cluster, async (load) => {
      await expectNoFailover(`${minutes} minutes with all cores busy`, cluster, load, report, () =>
        withBusyCores(() => delay(minutes * 60_000)),
      )
      await expectNoFailover(`${PAUSES} pauses of ${PAUSE_MS / 1000} s`, cluster, load, report, () =>
        pauseInTurn(cluster),
      )
      await load.verify('busy cores and pauses', report)
    }),
  )
}

/** Counts spurious failovers while the master's link loses or delays packets in both directions. */
export async function measureImpairedLinks(
  { minutes = 5 }: BenchOptions,
  report: BenchReport,
): Promise<void> {
  await withClusterFromAgentHost((cluster, network) =>
    withLoadAgents(cluster, async (load) => {
      for (const [name, impairment] of Object.entries(IMPAIRMENTS)) {
        const { address } = await cluster.master()
        await expectNoFailover(`${minutes} minutes with ${name}`, cluster, load, report, async () => {
          const frames = await withImpairedLink(network, address, impairment, () => delay(minutes * 60_000))
          report.note(`${name}: ${frames.relayed} frames relayed, ${frames.dropped} dropped`)
        })
      }
      await load.verify('impaired links', report)
    }),
  )
}

async function expectNoFailover(
  label: string,
  cluster: LabCluster,
  load: LoadAgents,
  report: BenchReport,
  disturb: () => Promise<void>,
): Promise<void> {
  const before = await countFailovers(cluster.servers[0]!)
  const startedAt = Date.now()
  await disturb()
  await waitUntilHealthy(cluster)
  const failovers = (await countFailovers(cluster.servers[0]!)) - before
  const summary = `${label}: ${failovers} failovers, longest write gap ${load.findWriteGap(startedAt)} ms`
  if (failovers > 0) report.fail(summary)
  else report.note(summary)
}

/** Runs a busy loop on every core at normal priority. */
async function withBusyCores(run: () => Promise<void>): Promise<void> {
  const loops: ChildProcess[] = Array.from({ length: availableParallelism() }, () =>
    spawn(process.execPath, ['-e', 'for (;;);'], { stdio: 'ignore' }),
  )
  try {
    await run()
  } finally {
    for (const loop of loops) loop.kill('SIGKILL')
  }
}

async function pauseInTurn(cluster: LabCluster): Promise<void> {
  for (let n = 0; n < PAUSES; n++) {
    const victims = cluster.servers.flatMap((server) => PAUSED.map((name) => ({ server, name })))
    const { server, name } = victims[n % victims.length]!
    printProgress(`pausing ${name} on ${server.name}`)
    await pause(readPid(server, name))
    await delay(RECOVERY_MS)
  }
}

async function pause(pid: number): Promise<void> {
  process.kill(pid, 'SIGSTOP')
  try {
    await delay(PAUSE_MS)
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}
