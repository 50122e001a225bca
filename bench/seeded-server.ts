import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { readPid, readUsage, startCpuMeter } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { type CheckSource, createCheckSource } from '../src/alerts/checks/check-source.ts'
import { requireServiceSecrets } from '../src/base/config/secrets.ts'
import { createLog } from '../src/base/platform/log.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import type { BaselineEditReply } from '../src/protocol/checks/baseline.ts'
import { EDIT_BASELINE_QUERY } from '../src/protocol/query/specs.ts'
import { StoreWatcher } from '../src/store/client/store-watcher.ts'
import { applyBaselineEdit } from '../src/store/settings/baseline.ts'
import { sendQuery } from './checks.ts'
import type { NodeTables } from './clos-nodes.ts'
import { connectToStore, withCluster } from './clusters.ts'
import type { BenchOptions, BenchReport } from './report.ts'
import { type RowChange, RowWriter } from './row-writer.ts'
import { seedStore } from './seed-store.ts'

const STARTUP_TIMEOUT_MS = 360_000
const TIMING_POLL_MS = 20
const IDLE_MS = 3000
/** Leaves room for the heartbeats of 5,000 agents. */
const MAX_IDLE_SHARE = 0.2
/** A random pause keeps the measurements from falling in step with the polls and the churn. */
const MAX_PAUSE_MS = 5000
/** The module of `CheckSource`: now, in 0.4.0 and in 0.3.0. */
const CHECK_SOURCE_PATHS = [
  'src/alerts/checks/check-source.ts',
  'src/alerting/checks/check-source.ts',
  'src/notifier/checks/check-source.ts',
]

/** A server whose store holds a generated network. */
export interface SeededServer {
  readonly server: LabServer
  readonly rows: number
  /** Polls the checks in place of the notifier, once it is started. */
  readonly source: CheckSource
  readonly writer: RowWriter
  readonly report: BenchReport
}

export const sum = (values: Iterable<number>): number => [...values].reduce((a, b) => a + b, 0)

export const pauseRandomly = (): Promise<void> => delay(Math.random() * MAX_PAUSE_MS)

export async function withSeededServer(
  nodes: Iterable<readonly [hostname: string, tables: NodeTables]>,
  { build }: BenchOptions,
  report: BenchReport,
  run: (seeded: SeededServer) => Promise<void>,
): Promise<void> {
  const createSource = build ? await importCheckSource(build.checkout) : createCheckSource
  await withCluster(async (cluster) => {
    const server = cluster.servers[0]!
    server.extras = ['netq-history']
    await server.start()
    const rows = await seedStore(server, nodes)
    report.note(`${rows} rows`)
    const writer = new RowWriter(await connectToStore(server))
    const { paths } = server
    const log = createLog('notifier', 'warning')
    const watcher = new StoreWatcher({ paths, secrets: () => requireServiceSecrets(paths) }, log)
    const source = createSource(paths, log, async () => writer.store, watcher)
    try {
      await finishStartup(server, report)
      await run({ server, rows, source, writer, report })
    } finally {
      await source.stop()
      await watcher.close()
      writer.close()
    }
  }, build?.program)
}

/** The notifier and netqd of a server are always of one build, so another build is polled by its own code. */
async function importCheckSource(checkout: string): Promise<typeof createCheckSource> {
  const path = CHECK_SOURCE_PATHS.map((one) => join(checkout, one)).find((one) => existsSync(one))
  if (!path) throw new Error('that commit has no continuous checks; use 0.3.0 or later')
  const module = await import(path)
  return module.createCheckSource ?? ((...args) => new module.CheckSource(...args))
}

/** Has netqd build its key index now, not in the background, and waits until it is idle. */
async function finishStartup(server: LabServer, report: BenchReport): Promise<void> {
  const pids = new Map((['netqd', 'redis'] as const).map((name) => [name, readPid(server, name)]))
  const readTotalSeconds = () => sum([...pids.values()].map((pid) => readUsage(pid).cpuSeconds))
  const secondsBefore = readTotalSeconds()
  for (const question of ['ip-routes', 'ip-neighbors', 'macs']) {
    const request = { question, args: { count: true, json: true } }
    await callDaemon(server.paths.netqdSocket, '/v1/show', request, STARTUP_TIMEOUT_MS)
  }
  const isIdle = async () => {
    const readCpu = startCpuMeter(pids)
    await delay(IDLE_MS)
    return sum(readCpu().values()) < MAX_IDLE_SHARE
  }
  await until('netqd and Redis are idle', isIdle, STARTUP_TIMEOUT_MS)
  const seconds = Math.round(readTotalSeconds() - secondsBefore)
  report.note(
    `building the key index: ${seconds} s of CPU, not counted; netqd then has ${formatMemory(server)}`,
  )
}

function formatMemory(server: LabServer): string {
  const { residentBytes, peakResidentBytes } = readUsage(readPid(server, 'netqd'))
  return `${Math.round(residentBytes / 2 ** 20)} MiB, peak ${Math.round(peakResidentBytes / 2 ** 20)} MiB`
}

/** Starts polling the checks. @returns the seconds until every check has a verdict */
export async function startChecks({ server, source, report }: SeededServer): Promise<number> {
  const readCpuSeconds = () => readUsage(readPid(server, 'netqd')).cpuSeconds
  const startedAt = performance.now()
  const secondsBefore = readCpuSeconds()
  source.start([])
  const isComplete = () => source.listResults().length > 0 && source.listPendingChecks().length === 0
  await until('every check has run', isComplete, STARTUP_TIMEOUT_MS)
  const cpuSeconds = (readCpuSeconds() - secondsBefore).toFixed(1)
  report.note(
    `first complete verdict: ${cpuSeconds} s of CPU in netqd, which then has ${formatMemory(server)}`,
  )
  return (performance.now() - startedAt) / 1000
}

/** As `netq learn baseline`, instead of a wait of two minutes. */
export async function learnBaseline(seeded: SeededServer, attempts = 3): Promise<void> {
  const { server, writer, report } = seeded
  const startedAt = performance.now()
  const reply = await sendQuery(server, { question: EDIT_BASELINE_QUERY, args: { learn: true } })
  const { edit, destinations } = reply as unknown as BaselineEditReply
  // The polls edit the baseline too.
  if (edit && !(await applyBaselineEdit(writer.store.redis, edit))) {
    if (attempts === 1) throw new Error('the baseline keeps changing while it is learned')
    return learnBaseline(seeded, attempts - 1)
  }
  const rows = edit?.rows ?? []
  const kilobytes = Math.round(sum(rows.map(([, text]) => text.length)) / 1000)
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1)
  report.note(
    `baseline: ${destinations} destinations in ${rows.length} rows, ${kilobytes} kB, learned in ${seconds} s; netqd then has ${formatMemory(server)}`,
  )
}

/** Makes or undoes the changes of a fault, after a random pause. @returns the time of the last write */
export async function applyChanges(
  writer: RowWriter,
  changes: readonly RowChange[],
  state: 'broken' | 'healthy',
): Promise<number> {
  await pauseRandomly()
  const before = state === 'broken' ? 'healthy' : 'broken'
  await Promise.all(changes.map((one) => writer.write(one.hostname, one.table, one[before], one[state])))
  return performance.now()
}

/** Resolves to the seconds since `startedAt`, or rejects at the timeout. `until` is too coarse for this. */
export async function timeUntil(
  name: string,
  isDone: () => boolean,
  startedAt: number,
  timeoutMs: number,
): Promise<number> {
  while (!isDone()) {
    if (performance.now() - startedAt > timeoutMs)
      throw new Error(`${name}: not within ${timeoutMs / 1000} s`)
    await delay(TIMING_POLL_MS)
  }
  return (performance.now() - startedAt) / 1000
}
