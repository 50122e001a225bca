import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { createSyntheticAgent, FINE_GRAINED, type SyntheticAgent } from '../lab/cluster/synthetic-agent.ts'
import { until } from '../lab/util/until.ts'
import { WriteRecorder } from '../lab/verify/recorder.ts'
import { findLongestGap } from '../lab/verify/write-gap.ts'
import type { BenchReport } from './report.ts'

const AGENTS = 5
const CHANGES_PER_SECOND = 60

/** Five agents in this process that write steadily, and the record of their acknowledgments. */
export class LoadAgents {
  private readonly cluster: LabCluster
  private readonly createSynthetic: typeof createSyntheticAgent
  private readonly recorder = new WriteRecorder()
  private readonly agents: SyntheticAgent[]
  /** Each agent's acknowledgment times, in milliseconds since the epoch. */
  private readonly times: number[][] = []

  constructor(cluster: LabCluster, createSynthetic: typeof createSyntheticAgent) {
    this.cluster = cluster
    this.createSynthetic = createSynthetic
    this.agents = Array.from({ length: AGENTS }, (_, i) => this.createAgent(`load${i + 1}`))
  }

  async start(): Promise<void> {
    for (const { agent } of this.agents) agent.start()
    await until('changes are acknowledged', () => this.recorder.acknowledged() > 200, 20_000)
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map(({ agent }) => agent.stop()))
  }

  pause(): void {
    for (const { pause } of this.agents) pause()
  }

  resume(): void {
    for (const { resume } of this.agents) resume()
  }

  /** Waits until every agent has had a change acknowledged after this time. */
  waitForWrites(time: number): Promise<void> {
    return until('every agent writes', () => this.times.every((times) => (times.at(-1) ?? 0) > time))
  }

  /** Returns the longest time that any one agent has gone without an acknowledgment since `from`. */
  findWriteGap(from: number): number {
    return Math.max(...this.times.map((times) => findLongestGap(times, from, Date.now())))
  }

  /** Stops the changes, and compares every server's log and state with the acknowledgments. */
  async verify(label: string, report: BenchReport): Promise<void> {
    this.pause()
    await until('everything is acknowledged', () => this.recorder.complete())
    await delay(1000)
    for (const server of this.cluster.servers) {
      const { acknowledged, lost, duplicated, faults } = await this.recorder.check(server)
      const summary = `${label}: ${server.name}: ${acknowledged} acknowledged, ${lost} lost, ${duplicated} duplicated`
      if (lost + duplicated + faults.length > 0) report.fail(`${summary} ${faults.join('; ')}`)
      else report.note(summary)
    }
    report.note(`${label}: ${this.agents.reduce((sum, { agent }) => sum + agent.replayed, 0)} batches resent`)
  }

  private createAgent(host: string): SyntheticAgent {
    const times: number[] = []
    this.times.push(times)
    const journal = this.recorder.watch(host)
    let highestSeq = 0
    const acknowledged = (seq: number, ip: string) => {
      journal.acknowledged(seq, ip)
      if (seq > highestSeq) times.push(Date.now())
      highestSeq = Math.max(highestSeq, seq)
    }
    return this.createSynthetic({
      ...FINE_GRAINED,
      host,
      root: join(this.cluster.folder, 'agents', host),
      servers: this.cluster.addresses,
      changesPerSecond: CHANGES_PER_SECOND,
      history: { watch: () => ({ ...journal, acknowledged }) },
    })
  }
}

/**
 * Runs the load for the duration of `run`.
 * @param checkout the source tree whose agent to run, if not this one
 */
export async function withLoadAgents(
  cluster: LabCluster,
  run: (load: LoadAgents) => Promise<void>,
  checkout?: string,
): Promise<void> {
  const source: { createSyntheticAgent: typeof createSyntheticAgent } =
    checkout === undefined
      ? { createSyntheticAgent }
      : await import(join(checkout, 'lab/cluster/synthetic-agent.ts'))
  const load = new LoadAgents(cluster, source.createSyntheticAgent)
  try {
    await load.start()
    await run(load)
  } finally {
    await load.stop()
  }
}
