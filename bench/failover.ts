import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { createSyntheticAgent, FINE_GRAINED, type SyntheticAgent } from '../lab/cluster/synthetic-agent.ts'
import { until } from '../lab/util/until.ts'
import { WriteRecorder } from '../lab/verify/recorder.ts'
import { ADDRESSES, keepPast, settled, withFormed } from './clusters.ts'
import type { Asked, Bench, Findings } from './frame.ts'
import { quietFailovers } from './quiet.ts'
import { stock } from './stock.ts'

/** Pause between convergence and the next trial. */
const FAILOVER_PAUSE_MS = 1500
const SWITCHOVER_PAUSE_MS = 200
/** An option among the parts: run netq-history during the trials. */
const PAST = 'past'
const AGENTS = 5
const CHANGES = 60

/** One kind of master change. `trial` performs it and returns the write gap in milliseconds. */
interface Mode {
  readonly name: string
  readonly pauseMs: number
  /** The p99 target, in milliseconds. */
  readonly aim: number
  trial(cluster: LabCluster, history: WriteRecorder, n: number, findings: Findings): Promise<number>
}

const server: Mode = {
  name: 'write gap, server lost',
  pauseMs: FAILOVER_PAUSE_MS,
  aim: 1500,
  async trial(cluster, history) {
    const master = await cluster.master()
    const gap = await gapAfter(history, () => master.kill())
    await master.start()
    return gap
  },
}

const process_: Mode = {
  name: 'write gap, Redis killed',
  pauseMs: FAILOVER_PAUSE_MS,
  aim: 1000,
  async trial(cluster, history) {
    const master = await cluster.master()
    return gapAfter(history, () => master.services.kill('redis'))
  },
}

const planned: Mode = {
  name: 'write gap, switchover',
  pauseMs: SWITCHOVER_PAUSE_MS,
  aim: 250,
  async trial(cluster, history, n, findings) {
    const [a, b, c] = [n % 3, (n + 1) % 3, (n + 2) % 3].map((i) => ADDRESSES[i]!)
    const begun = Date.now()
    const { status, out } = await cluster.netq('ts02', 'config', 'ts', 'add', 'server', b!, a!, c!)
    if (status !== 0) findings.wrong(out)
    return history.longestGap(begun, Date.now())
  },
}

const parts: Record<string, (asked: Asked, findings: Findings) => Promise<void>> = {
  server: (asked, findings) => underLoad(server, asked, findings),
  process: (asked, findings) => underLoad(process_, asked, findings),
  switchover: (asked, findings) => underLoad(planned, asked, findings),
  stock: (asked, findings) => stock('tuned', asked, findings),
  'stock-defaults': (asked, findings) => stock('defaults', asked, findings),
  'quiet-failovers': quietFailovers,
}

const measuring = (part: string, usage: string): Bench => ({
  usage,
  run: (asked, findings) => parts[part]!(asked, findings),
})

export const failover: Bench = {
  usage: `  failover [part...] [trials] [--minutes N]   the longest time without an acknowledged write, 50 trials each:
      server, process, switchover     kill the master's whole server, kill its Redis, or switch over
      stock, stock-defaults           three stock Redis and Sentinel, tuned or with defaults, and ioredis in Sentinel mode
      quiet-failovers                 spurious failovers under CPU load and short pauses
      past                            with any of the first three: run netq-history on each server`,
  async run(asked, findings) {
    const named = asked.parts.filter((part) => part !== PAST)
    const chosen = named.length > 0 ? named : ['server', 'process', 'switchover', 'stock']
    for (const part of chosen) {
      if (!parts[part]) throw new Error(`unknown part ${part}: ${Object.keys(parts).join(', ')}`)
      await parts[part](asked, findings)
    }
  },
}
export const switchover = measuring('switchover', '  switchover [trials]   failover switchover')
export const processLost = measuring('process', '  process [trials]      failover process')

/** Runs the trials on one cluster under load, then verifies every server. */
async function underLoad(mode: Mode, { parts, trials = 50 }: Asked, findings: Findings): Promise<void> {
  await withFormed(async (cluster) => {
    if (parts.includes(PAST)) await keepPast(cluster, findings)
    const history = new WriteRecorder()
    const agents = Array.from({ length: AGENTS }, (_, i) => agentOf(cluster, history, `load${i + 1}`))
    try {
      for (const { agent } of agents) agent.start()
      await until('changes are acknowledged', () => history.acknowledged() > 200, 20_000)
      for (let n = 0; n < trials; n++) {
        findings.add(mode.name, 'ms', await mode.trial(cluster, history, n, findings))
        await settled(cluster)
        await delay(mode.pauseMs)
      }
      for (const { pause } of agents) pause()
      await until('everything is acknowledged', () => history.complete())
      await delay(1000)
      const replayed = agents.reduce((sum, { agent }) => sum + agent.replayed, 0)
      for (const one of cluster.servers) {
        const { acknowledged, lost, duplicated, faults } = await history.check(one)
        const held = `${one.name}: ${acknowledged} acknowledged, ${lost} lost, ${duplicated} duplicated`
        if (lost + duplicated + faults.length > 0)
          findings.wrong(`${mode.name}: ${held} ${faults.join('; ')}`)
        else findings.fact(`${mode.name}: ${held}`)
      }
      findings.fact(`${mode.name}: ${replayed} batches resent`)
      findings.aim(`${mode.name}, p99`, findings.at(mode.name, 0.99), mode.aim, 'ms')
    } finally {
      await Promise.all(agents.map(({ agent }) => agent.stop()))
    }
  })
}

/** Returns the write gap caused by `lose`. */
async function gapAfter(history: WriteRecorder, lose: () => Promise<void>): Promise<number> {
  const begun = Date.now()
  await lose()
  const dead = Date.now()
  await until('writes are accepted', () => history.acknowledgedSince(dead + 50))
  return history.longestGap(begun - 200, Date.now())
}

function agentOf(cluster: LabCluster, history: WriteRecorder, host: string): SyntheticAgent {
  const root = join(cluster.folder, 'agents', host)
  return createSyntheticAgent({
    ...FINE_GRAINED,
    host,
    root,
    servers: ADDRESSES,
    changesPerSecond: CHANGES,
    history,
  })
}
