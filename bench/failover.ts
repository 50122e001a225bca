import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { buildCommit, type CommitBuild } from '../lab/cluster/commit-build.ts'
import type { LabNetwork } from '../lab/cluster/netns.ts'
import {
  startHistory,
  waitUntilHealthy,
  withClusterFromAgentHost,
  withFormedCluster,
  withOtherCluster,
} from './clusters.ts'
import { type LoadAgents, withLoadAgents } from './load-agents.ts'
import type { Bench, BenchOptions, BenchReport } from './report.ts'
import { measureImpairedLinks, measureSpuriousFailovers } from './spurious-failovers.ts'
import { measureStockSentinel } from './stock.ts'

/** Pause between convergence and the next trial. A random part varies the phase of the servers' timers. */
const FAILOVER_PAUSE_MS = 1000
const SWITCHOVER_PAUSE_MS = 200
const RANDOM_PAUSE_MS = 500
/** An option among the parts: run netq-history during the trials. */
const HISTORY_OPTION = 'past'
const DEFAULT_TRIALS = 50
/** The target for the median write gap, relative to that of the commit given with `--against`. */
const MAX_MEDIAN_RATIO = 1.15

/** A cluster under trial, and the name of its series in the report. */
interface Subject {
  readonly name: string
  readonly cluster: LabCluster
  readonly load: LoadAgents
}

type PhaseRecorder = (phase: string, ms: number) => void

/** One kind of master change. `trial` performs it and returns the write gap in milliseconds. */
interface Mode {
  readonly name: string
  readonly pauseMs: number
  /** Targets in milliseconds. */
  readonly targets: { readonly median?: number; readonly p99: number }
  trial(cluster: LabCluster, load: LoadAgents, n: number, addPhase: PhaseRecorder): Promise<number>
}

const createSilentMode = (network: LabNetwork): Mode => ({
  name: 'write gap, master silent',
  pauseMs: FAILOVER_PAUSE_MS,
  targets: { median: 300, p99: 900 },
  async trial(cluster, load, _, addPhase) {
    const { address } = await cluster.master()
    let silencedAt = 0
    const gap = await measureGap(load, async () => {
      network.silence(address)
      silencedAt = Date.now()
    })
    network.reconnect(address)
    const [decidedAt, promotedAt] = readTakeOverTimes(cluster, silencedAt)
    if (decidedAt !== undefined && promotedAt !== undefined) {
      addPhase('detection and agreement', decidedAt - silencedAt)
      addPhase('vote and promotion', promotedAt - decidedAt)
      addPhase('resync and reconnect', gap - (promotedAt - silencedAt))
    }
    return gap
  },
})

/** Returns when a replica logged its decision to take over, and when its Redis became the master. */
function readTakeOverTimes(cluster: LabCluster, since: number): (number | undefined)[] {
  const findTime = (log: 'cts-auth' | 'redis', pattern: RegExp) =>
    cluster.servers
      .flatMap(({ paths }) => [...readFileSync(paths.logs[log], 'utf8').matchAll(pattern)])
      .map(([, time]) => Date.parse(time!))
      .find((time) => time >= since)
  return [
    findTime('cts-auth', /^(\S+) .* take-over: /gm),
    findTime('redis', /^\S+ (.+) \* (?:MASTER|PRIMARY) MODE enabled/gm),
  ]
}

const serverKilled: Mode = {
  name: 'write gap, server killed',
  pauseMs: FAILOVER_PAUSE_MS,
  targets: { p99: 400 },
  async trial(cluster, load) {
    const master = await cluster.master()
    const gap = await measureGap(load, () => master.kill())
    await master.start()
    return gap
  },
}

const redisKilled: Mode = {
  name: 'write gap, Redis killed',
  pauseMs: FAILOVER_PAUSE_MS,
  targets: { p99: 400 },
  async trial(cluster, load) {
    const master = await cluster.master()
    return measureGap(load, () => master.services.kill('redis'))
  },
}

const planned: Mode = {
  name: 'write gap, switchover',
  pauseMs: SWITCHOVER_PAUSE_MS,
  targets: { p99: 120 },
  trial(cluster, load, n) {
    const a = cluster.addresses[n % 3]!
    const b = cluster.addresses[(n + 1) % 3]!
    const c = cluster.addresses[(n + 2) % 3]!
    return measureGap(load, async () => {
      const { status, out } = await cluster.netq('ts02', 'config', 'ts', 'add', 'server', b, a, c)
      if (status !== 0) throw new Error(out)
    })
  },
}

const keyRotation: Mode = {
  name: 'write gap, key rotation',
  pauseMs: SWITCHOVER_PAUSE_MS,
  targets: { p99: 1000 },
  trial: (cluster, load) =>
    measureGap(load, async () => {
      const { status, out } = await cluster.netq('ts02', 'config', 'ts', 'rotate', 'key')
      if (status !== 0) throw new Error(out)
    }),
}

type Part = (options: BenchOptions, report: BenchReport) => Promise<void>

/** Returns the function that measures a mode: alone, or against the commit that the options name. */
function prepareTrials(
  options: BenchOptions,
  report: BenchReport,
): (mode: Mode, cluster: LabCluster, network?: LabNetwork) => Promise<void> {
  const { against: commit } = options
  if (commit === undefined) return (mode, cluster) => runTrials(mode, cluster, options, report)
  const build = { ...buildCommit(commit), commit }
  return (mode, cluster, network) => compareTrials(mode, cluster, network, build, options, report)
}

const onLoopback =
  (mode: Mode): Part =>
  (options, report) => {
    const measure = prepareTrials(options, report)
    return withFormedCluster((cluster) => measure(mode, cluster))
  }

const parts: Record<string, Part> = {
  silent(options, report) {
    const measure = prepareTrials(options, report)
    return withClusterFromAgentHost(
      (cluster, network) => measure(createSilentMode(network), cluster, network),
      {
        hasOtherCluster: options.against !== undefined,
      },
    )
  },
  'stock-silent': (options, report) => measureStockSentinel('tuned', 'silent', options, report),
  server: onLoopback(serverKilled),
  process: onLoopback(redisKilled),
  switchover: onLoopback(planned),
  rotation: onLoopback(keyRotation),
  stock: (options, report) => measureStockSentinel('tuned', 'killed', options, report),
  'stock-defaults': (options, report) => measureStockSentinel('defaults', 'killed', options, report),
  'quiet-failovers': measureSpuriousFailovers,
  'bad-links': measureImpairedLinks,
}

const DEFAULT_PARTS = ['silent', 'stock-silent', 'server', 'process', 'switchover', 'rotation', 'stock']
/** The parts that take `--against`. The others would time another build's CLI, or no netq at all. */
const COMPARABLE_PARTS = ['silent', 'server', 'process']

const definePart = (part: string, usage: string): Bench => ({
  usage,
  run: (options, report) => parts[part]!(options, report),
})

export const failover: Bench = {
  usage: `  failover [part...] [trials] [--minutes N]   the longest time that an agent waits for an acknowledgment, 50 trials each:
      silent, stock-silent            drop all packets of the master, or of a stock Redis master with Sentinel (needs root)
      server, process, switchover     kill the master's whole server, kill its Redis, or switch over
      rotation                        rotate the cluster key
      stock, stock-defaults           kill a stock Redis master and its Sentinel, tuned or with defaults
      quiet-failovers                 spurious failovers under CPU load and short pauses
      bad-links                       spurious failovers with packet loss and delay (needs root)
      past                            with silent, server, process or switchover: run netq-history on each server
      --against <commit>              with silent, server or process: alternate with that commit, and compare the medians`,
  comparison: 'alternating',
  async run(options, report) {
    const named = options.parts.filter((part) => part !== HISTORY_OPTION)
    const isComparison = options.against !== undefined
    if (isComparison && named.some((part) => !COMPARABLE_PARTS.includes(part)))
      throw new Error(`--against works only with these parts: ${COMPARABLE_PARTS.join(', ')}`)
    const defaults = isComparison ? COMPARABLE_PARTS : DEFAULT_PARTS
    for (const part of named.length > 0 ? named : defaults) {
      if (!parts[part]) throw new Error(`unknown part ${part}: ${Object.keys(parts).join(', ')}`)
      await parts[part](options, report)
    }
  },
}
export const switchover = definePart('switchover', '  switchover [trials]   failover switchover')
export const processLost = definePart('process', '  process [trials]      failover process')

/** Runs the trials under load, then verifies every server. */
async function runTrials(
  mode: Mode,
  cluster: LabCluster,
  { parts, trials = DEFAULT_TRIALS }: BenchOptions,
  report: BenchReport,
): Promise<void> {
  if (parts.includes(HISTORY_OPTION)) await startHistory(cluster, report)
  await withLoadAgents(cluster, async (load) => {
    for (let n = 0; n < trials; n++) await runTrial(mode, { name: mode.name, cluster, load }, n, report)
    await load.verify(mode.name, report)
  })
  const { median, p99 } = mode.targets
  if (median !== undefined)
    report.target(`${mode.name}, median`, report.quantile(mode.name, 0.5), median, 'ms')
  report.target(`${mode.name}, p99`, report.quantile(mode.name, 0.99), p99, 'ms')
}

/**
 * Alternates the trials with those of another commit's servers and agents, so that both meet the same
 * conditions on this machine. Only the cluster on trial is under load.
 */
async function compareTrials(
  mode: Mode,
  cluster: LabCluster,
  network: LabNetwork | undefined,
  { commit, program, checkout }: CommitBuild & { readonly commit: string },
  { parts, trials = DEFAULT_TRIALS }: BenchOptions,
  report: BenchReport,
): Promise<void> {
  const otherName = `${mode.name}, ${commit}`
  const alternate = async (subjects: readonly Subject[]) => {
    for (const { load } of subjects) load.pause()
    for (let n = 0; n < trials; n++)
      for (const subject of subjects) {
        subject.load.resume()
        await runTrial(mode, subject, n, report)
        subject.load.pause()
      }
    for (const { name, load } of subjects) await load.verify(name, report)
  }
  await withOtherCluster(program, network, async (other) => {
    if (parts.includes(HISTORY_OPTION)) for (const one of [cluster, other]) await startHistory(one, report)
    await withLoadAgents(cluster, (load) =>
      withLoadAgents(
        other,
        (otherLoad) =>
          alternate([
            { name: mode.name, cluster, load },
            { name: otherName, cluster: other, load: otherLoad },
          ]),
        checkout,
      ),
    )
  })
  const median = report.quantile(mode.name, 0.5)!
  const otherMedian = report.quantile(otherName, 0.5)!
  report.note(`${mode.name}, median: ${median} ms, and ${otherMedian} ms with ${commit}`)
  report.target(`${mode.name}, ratio of the medians`, median / otherMedian, MAX_MEDIAN_RATIO, 'x')
}

async function runTrial(
  mode: Mode,
  { name, cluster, load }: Subject,
  n: number,
  report: BenchReport,
): Promise<void> {
  await delay(mode.pauseMs + Math.random() * RANDOM_PAUSE_MS)
  const addPhase: PhaseRecorder = (phase, ms) => report.add(`${name}: ${phase}`, 'ms', ms)
  report.add(name, 'ms', await mode.trial(cluster, load, n, addPhase))
  await waitUntilHealthy(cluster)
}

/** Returns the write gap caused by `disrupt`. */
async function measureGap(load: LoadAgents, disrupt: () => Promise<void>): Promise<number> {
  const startedAt = Date.now()
  await disrupt()
  await load.waitForWrites(Date.now() + 50)
  return load.findWriteGap(startedAt - 200)
}
