import { type ChildProcess, spawn } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { createSyntheticAgent, FINE_GRAINED } from '../lab/cluster/synthetic-agent.ts'
import { until } from '../lab/util/until.ts'
import { WriteRecorder } from '../lab/verify/recorder.ts'
import type { ServiceName } from '../src/platform/daemon/supervisor.ts'
import { ADDRESSES, countFailovers, waitUntilHealthy, withFormedCluster } from './clusters.ts'
import { readPid } from './process-usage.ts'
import { type BenchOptions, type BenchReport, printProgress } from './report.ts'

const PAUSES_SECONDS = 60
const PAUSE_MS = 2000
/** Time for a paused process to catch up. */
const RECOVERY_MS = 1000
const PAUSED: readonly ServiceName[] = ['sentinel', 'cts-auth', 'redis']

/**
 * Counts spurious failovers: first with all cores busy, then while pausing one process after another,
 * including the master's Redis.
 */
export async function measureSpuriousFailovers(
  { minutes = 10 }: BenchOptions,
  report: BenchReport,
): Promise<void> {
  await withFormedCluster(async (cluster) => {
    const history = new WriteRecorder()
    const root = join(cluster.folder, 'agents', 'load1')
    const { agent } = createSyntheticAgent({
      ...FINE_GRAINED,
      host: 'load1',
      root,
      servers: ADDRESSES,
      changesPerSecond: 60,
      history,
    })
    agent.start()
    try {
      await until('changes are acknowledged', () => history.acknowledged() > 100, 20_000)
      const count = () => countFailovers(cluster.servers[0]!)
      const before = await count()
      const startedAt = Date.now()
      await withBusyCores(() => delay(minutes * 60_000))
      await waitUntilHealthy(cluster)
      reportFailovers(`${minutes} minutes with all cores busy`, (await count()) - before, report)
      report.note(`longest write gap: ${history.longestGap(startedAt, Date.now())} ms`)

      const calm = await count()
      const pauses = await pauseInTurn(cluster)
      await waitUntilHealthy(cluster)
      reportFailovers(`${pauses} pauses of ${PAUSE_MS / 1000} s`, (await count()) - calm, report)
    } finally {
      await agent.stop()
    }
  })
}

function reportFailovers(what: string, changes: number, report: BenchReport): void {
  if (changes > 0) report.fail(`${what}: ${changes} failovers`)
  else report.note(`${what}: 0 failovers`)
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

/** @returns the number of pauses */
async function pauseInTurn(cluster: LabCluster): Promise<number> {
  const end = Date.now() + PAUSES_SECONDS * 1000
  let n = 0
  for (; Date.now() < end; n++) {
    const victims = cluster.servers.flatMap((server) => PAUSED.map((name) => ({ server, name })))
    const { server, name } = victims[n % victims.length]!
    printProgress(`pausing ${name} on ${server.name}`)
    await pause(readPid(server, name))
    await delay(RECOVERY_MS)
  }
  return n
}

async function pause(pid: number): Promise<void> {
  process.kill(pid, 'SIGSTOP')
  try {
    await delay(PAUSE_MS)
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}
