import { RowDiffer } from '../../../src/agent/diff/differ.ts'
import { splitPayloadLines } from '../../../src/protocol/core/batch.ts'
import { findTable } from '../../../src/tables/index.ts'
import type { Collection } from '../../../src/watch/nodes/snapshot-collector.ts'
import type { AgentReport, Change, ChangeEffect, NetworkState, Probe, Trial } from '../recording.ts'
import { classifyChange } from '../score/packets.ts'
import type { LiveNetwork } from './live-network.ts'

export type RecordedNetwork = Pick<
  LiveNetwork,
  | 'plan'
  | 'facts'
  | 'unanswered'
  | 'apply'
  | 'waitForEffect'
  | 'probeOtherPaths'
  | 'repair'
  | 'collect'
  | 'listWithdrawn'
>

/** Records one trial: what each agent would send, and what the packets did. */
export class TrialRecorder {
  private readonly network: RecordedNetwork
  private readonly differs: ReadonlyMap<string, RowDiffer>
  /** The latest rows of each agent, with which the next trial can begin. */
  private readonly latest: Map<string, Collection>
  private readonly applied: Change[] = []
  private recording: Trial
  /** The pings that the changes so far lose only on other ECMP paths. */
  private lostOnOtherPaths: readonly Probe[] = []

  private constructor(network: RecordedNetwork, latest: Map<string, Collection>) {
    const { plan, facts, unanswered } = network
    this.network = network
    this.latest = latest
    this.differs = new Map([...latest.keys()].map((name) => [name, new RowDiffer()]))
    const reports = Object.fromEntries([...latest.keys()].map((name) => [name, this.toReport(name)]))
    this.recording = { plan, facts, recordedAt: Date.now(), healthy: { unanswered, reports }, steps: [] }
  }

  /** @param previous a trial that has repaired this network */
  static async begin(network: RecordedNetwork, previous?: TrialRecorder): Promise<TrialRecorder> {
    if (previous) return new TrialRecorder(network, previous.latest)
    const agents = network.facts.nodes.filter(({ hasAgent }) => hasAgent)
    const collections = agents.map(async ({ name }) => [name, await network.collect(name)] as const)
    return new TrialRecorder(network, new Map(await Promise.all(collections)))
  }

  get trial(): Trial {
    return this.recording
  }

  /** Unless it returns an effect, only `repair` may follow. */
  async change(change: Change): Promise<ChangeEffect | 'refused' | 'unsettled'> {
    const { network } = this
    this.applied.push(change)
    if (!(await network.apply(change))) return 'refused'
    const first = this.differs.has(change.node) && { firstReport: await this.collect(change.node) }
    if (!(await network.waitForEffect(change))) return 'unsettled'
    const effect = await this.addOtherPaths(change, {
      ...first,
      ...(await this.observe()),
      withdrawn: await network.listWithdrawn(change.node),
    })
    this.recording = { ...this.recording, steps: [...this.recording.steps, { change, effect }] }
    return effect
  }

  /** Returns undefined if the network does not recover. */
  async repair(): Promise<NetworkState | undefined> {
    const repaired = (await this.network.repair(this.applied)) ? await this.observe() : undefined
    // After a step that is missing from the recording, the differences would not add up.
    if (this.applied.length === this.recording.steps.length) this.recording = { ...this.recording, repaired }
    return repaired
  }

  /**
   * Makes sure that a change which seems harmless loses nothing on another ECMP path. Once such a loss is
   * found, the later steps look for it too, or it would seem repaired.
   */
  private async addOtherPaths(change: Change, effect: ChangeEffect): Promise<ChangeEffect> {
    const { facts, healthy } = this.recording
    const seemsHarmless = classifyChange(facts, healthy, change, effect).class === 'harmless'
    if (!seemsHarmless && this.lostOnOtherPaths.length === 0) return effect
    this.lostOnOtherPaths = await this.network.probeOtherPaths()
    return { ...effect, unanswered: [...effect.unanswered, ...this.lostOnOtherPaths] }
  }

  private async observe(): Promise<NetworkState> {
    const reports = this.differs.keys().map(async (name) => [name, await this.collect(name)] as const)
    return { unanswered: this.network.unanswered, reports: Object.fromEntries(await Promise.all(reports)) }
  }

  private async collect(name: string): Promise<AgentReport> {
    const isChanged = this.applied.some(({ node }) => node === name)
    const { rows, ...gaps } = await this.network.collect(name, isChanged ? 'all' : 'reactive')
    this.latest.set(name, { rows: { ...this.latest.get(name)!.rows, ...rows }, ...gaps })
    return this.toReport(name)
  }

  private toReport(name: string): AgentReport {
    const { rows, unreadable } = this.latest.get(name)!
    const lines = Object.entries(rows)
      .flatMap(([table, list]) => this.differs.get(name)!.changes(findTable(table)!, list))
      .flatMap(splitPayloadLines)
      .filter((line) => /^[SPD]/.test(line))
    return { lines, ...(Object.keys(unreadable).length > 0 && { unreadable }) }
  }
}
