import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { createSyntheticAgent, FINE_GRAINED, type SyntheticAgent } from '../lab/cluster/synthetic-agent.ts'
import { until } from '../lab/util/until.ts'
import { WriteRecorder } from '../lab/verify/recorder.ts'
import { ADDRESSES, startHistory, waitUntilHealthy, withFormedCluster } from './clusters.ts'
import type { Bench, BenchOptions, BenchReport } from './report.ts'
import { measureSpuriousFailovers } from './spurious-failovers.ts'
import { measureStockSentinel } from './stock.ts'

/** Pause between convergence and the next trial. */
const FAILOVER_PAUSE_MS = 1500
const SWITCHOVER_PAUSE_MS = 200
/** An option among the parts: run netq-history during the trials. */
const HISTORY_OPTION = 'past'
const AGENTS = 5
const CHANGES_PER_SECOND = 60

/** One kind of master change. `trial` performs it and returns the write gap in milliseconds. */
interface Mode {
  readonly name: string
  readonly pauseMs: number
  /** The p99 target, in milliseconds. */
  readonly targetMs: number
  trial(cluster: LabCluster, recorder: WriteRecorder, n: number, report: BenchReport): Promise<number>
}

const serverLost: Mode = {
  name: 'write gap, server lost',
  pauseMs: FAILOVER_PAUSE_MS,
  targetMs: 1500,
  async trial(cluster, recorder) {
    const master = await cluster.master()
    const gap = await measureGap(recorder, () => master.kill())
    await master.start()
    return gap
  },
}

const redisKilled: Mode = {
  name: 'write gap, Redis killed',
  pauseMs: FAILOVER_PAUSE_MS,
  targetMs: 1000,
  async trial(cluster, recorder) {
    const master = await cluster.master()
    return measureGap(recorder, () => master.services.kill('redis'))
  },
}

const planned: Mode = {
  name: 'write gap, switchover',
  pauseMs: SWITCHOVER_PAUSE_MS,
  targetMs: 250,
  async trial(cluster, recorder, n, report) {
    const [a, b, c] = [n % 3, (n + 1) % 3, (n + 2) % 3].map((i) => ADDRESSES[i]!)
    const startedAt = Date.now()
    const { status, out } = await cluster.netq('ts02', 'config', 'ts', 'add', 'server', b!, a!, c!)
    if (status !== 0) report.fail(out)
    return recorder.longestGap(startedAt, Date.now())
  },
}

const parts: Record<string, (options: BenchOptions, report: BenchReport) => Promise<void>> = {
  server: (options, report) => runTrials(serverLost, options, report),
  process: (options, report) => runTrials(redisKilled, options, report),
  switchover: (options, report) => runTrials(planned, options, report),
  stock: (options, report) => measureStockSentinel('tuned', options, report),
  'stock-defaults': (options, report) => measureStockSentinel('defaults', options, report),
  'quiet-failovers': measureSpuriousFailovers,
}

const definePart = (part: string, usage: string): Bench => ({
  usage,
  run: (options, report) => parts[part]!(options, report),
})

export const failover: Bench = {
  usage: `  failover [part...] [trials] [--minutes N]   the longest time without an acknowledged write, 50 trials each:
      server, process, switchover     kill the master's whole server, kill its Redis, or switch over
      stock, stock-defaults           three stock Redis and Sentinel, tuned or with defaults, and ioredis in Sentinel mode
      quiet-failovers                 spurious failovers under CPU load and short pauses
      past                            with any of the first three: run netq-history on each server`,
  async run(options, report) {
    const named = options.parts.filter((part) => part !== HISTORY_OPTION)
    const chosen = named.length > 0 ? named : ['server', 'process', 'switchover', 'stock']
    for (const part of chosen) {
      if (!parts[part]) throw new Error(`unknown part ${part}: ${Object.keys(parts).join(', ')}`)
      await parts[part](options, report)
    }
  },
}
export const switchover = definePart('switchover', '  switchover [trials]   failover switchover')
export const processLost = definePart('process', '  process [trials]      failover process')

/** Runs the trials on one cluster under load, then verifies every server. */
async function runTrials(
  mode: Mode,
  { parts, trials = 50 }: BenchOptions,
  report: BenchReport,
): Promise<void> {
  await withFormedCluster(async (cluster) => {
    if (parts.includes(HISTORY_OPTION)) await startHistory(cluster, report)
    const recorder = new WriteRecorder()
    const agents = Array.from({ length: AGENTS }, (_, i) =>
      createLoadAgent(cluster, recorder, `load${i + 1}`),
    )
    try {
      for (const { agent } of agents) agent.start()
      await until('changes are acknowledged', () => recorder.acknowledged() > 200, 20_000)
      for (let n = 0; n < trials; n++) {
        report.add(mode.name, 'ms', await mode.trial(cluster, recorder, n, report))
        await waitUntilHealthy(cluster)
        await delay(mode.pauseMs)
      }
      for (const { pause } of agents) pause()
      await until('everything is acknowledged', () => recorder.complete())
      await delay(1000)
      const replayed = agents.reduce((sum, { agent }) => sum + agent.replayed, 0)
      for (const one of cluster.servers) {
        const { acknowledged, lost, duplicated, faults } = await recorder.check(one)
        const summary = `${one.name}: ${acknowledged} acknowledged, ${lost} lost, ${duplicated} duplicated`
        if (lost + duplicated + faults.length > 0)
          report.fail(`${mode.name}: ${summary} ${faults.join('; ')}`)
        else report.note(`${mode.name}: ${summary}`)
      }
      report.note(`${mode.name}: ${replayed} batches resent`)
      report.target(`${mode.name}, p99`, report.quantile(mode.name, 0.99), mode.targetMs, 'ms')
    } finally {
      await Promise.all(agents.map(({ agent }) => agent.stop()))
    }
  })
}

/** Returns the write gap caused by `lose`. */
async function measureGap(recorder: WriteRecorder, lose: () => Promise<void>): Promise<number> {
  const startedAt = Date.now()
  await lose()
  const dead = Date.now()
  await until('writes are accepted', () => recorder.acknowledgedSince(dead + 50))
  return recorder.longestGap(startedAt - 200, Date.now())
}

function createLoadAgent(cluster: LabCluster, recorder: WriteRecorder, host: string): SyntheticAgent {
  const root = join(cluster.folder, 'agents', host)
  return createSyntheticAgent({
    ...FINE_GRAINED,
    host,
    root,
    servers: ADDRESSES,
    changesPerSecond: CHANGES_PER_SECOND,
    history: recorder,
  })
}
