import { isDeepStrictEqual } from 'node:util'
import type { HistoryRange } from '../../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../../history/read/history-access.ts'
import { PointInTimeReader } from '../../../history/read/point-in-time-reader.ts'
import type { ForwardingView } from '../../../network/forwarding/forwarding-view.ts'
import { untraceableReasons } from '../../../network/forwarding/path-outcomes.ts'
import { NetworkState } from '../../../network/state/network-state.ts'
import { isReplicaStale } from '../../../protocol/core/heartbeat-timing.ts'
import { ORDERING_MS } from '../../../protocol/outages/uncertainty.ts'
import type { AgentRecord, HistoryGap } from '../../../protocol/read-model.ts'
import { SnapshotLoader } from '../snapshot-loader.ts'
import { MAX_TRACE_WALL_MS, type TraceResult } from '../trace.ts'
import { BlindSpots } from './blind-spots.ts'
import { ChangeQueue, type ReplayedChange } from './change-queue.ts'
import { IntervalList, type PathInterval, type Step } from './intervals.ts'
import { TraceObserver } from './observed-network.ts'
import { type Outcome, toOutcome, toUnknownOutcome } from './outcome.ts'

type Tracer = (network: ForwardingView) => Promise<TraceResult[]>

/** They bound the output, the memory and the work on a path that flaps. */
export const REPLAY_LIMITS = { intervals: 200, queuedChanges: 200_000, wallMs: MAX_TRACE_WALL_MS / 2 }

/** Times are in epoch ms. */
export interface PathHistory {
  /** Oldest first, without holes. */
  readonly intervals: readonly PathInterval[]
  readonly until: number
  /** Set if a limit was reached. The last interval is then unknown. */
  readonly stoppedAt: number | undefined
}

const toGapOutcome = (why: string) => toUnknownOutcome(untraceableReasons.create('no-history', { why }))
const toEdge = (at: number): Step => ({ from: at, at, changes: [], edge: 'history' })

/** Traces through a range. Whatever `available` lacks of it is unknown. */
export async function replayPath(
  wanted: HistoryRange,
  available: AvailableHistoryRange,
  trace: Tracer,
  limits = REPLAY_LIMITS,
): Promise<PathHistory> {
  const { metadata } = available.file
  const deadline = performance.now() + limits.wallMs
  const recorded = Math.min(wanted.to, metadata.readCheckpoint()?.until ?? 0)
  // The history always lags by a second or so, which is no gap.
  const isBehind = recorded <= available.from || isReplicaStale({ markerTime: recorded }, wanted.to)
  const until = isBehind ? wanted.to : recorded
  const list = new IntervalList()
  if (wanted.from < available.from) list.add(toGapOutcome('the history begins later'), toEdge(wanted.from))
  // The rows of a pruned table reappear without a change, so the replay starts over there.
  const cutoffs = [...metadata.readTableCutoffs(), ...metadata.readHostCutoffs()].map(({ since }) => since)
  const starts = [...new Set([available.from, ...cutoffs])]
    .filter((at) => at >= available.from && at < recorded)
    .sort((a, b) => a - b)
  const stop = (at: number): PathHistory => {
    list.add(toUnknownOutcome(untraceableReasons.create('not-replayed')), toEdge(at))
    return { intervals: list.intervals, until, stoppedAt: at }
  }
  for (const [i, from] of starts.entries()) {
    const replayer = new Replayer({ ...available, from, to: starts[i + 1] ?? recorded }, limits.queuedChanges)
    for (let step: Step | undefined = toEdge(from); step; step = replayer.takeStep()) {
      if (list.intervals.length >= limits.intervals || performance.now() > deadline) return stop(step.from)
      list.add(await replayer.traceAt(step.at, trace, deadline), step)
    }
    if (Number.isFinite(replayer.horizon)) return stop(replayer.horizon)
  }
  if (isBehind)
    list.add(toGapOutcome('this server has not recorded it yet'), toEdge(Math.max(recorded, available.from)))
  return { intervals: list.intervals, until, stoppedAt: undefined }
}

/** Moves the part of the network that a trace needs through a range, change by change. */
class Replayer {
  private readonly range: AvailableHistoryRange
  private readonly gaps: readonly HistoryGap[]
  private readonly gapEdges: ReadonlySet<number>
  private readonly blindSpots: BlindSpots
  private readonly queue: ChangeQueue
  private readonly loader: SnapshotLoader
  private readonly observer = new TraceObserver()
  private readonly agents = new Map<string, AgentRecord>()
  /** What the loader has yet to be told. */
  private pending: { changes: ReplayedChange[]; hasAgents: boolean } = { changes: [], hasAgents: false }

  constructor(range: AvailableHistoryRange, maxQueued: number) {
    const { file, from, hosts, store } = range
    this.range = range
    this.gaps = file.metadata.readGaps()
    this.gapEdges = new Set(this.gaps.flatMap((gap) => [gap.from, gap.until]))
    this.blindSpots = new BlindSpots(range)
    this.queue = new ChangeQueue(range, this.blindSpots, [...this.gapEdges], maxQueued)
    const health = { markerTime: from, writableSince: 0 }
    const empty = NetworkState.fromTables(new Map(), [], health, from, {
      memory: new Map(),
      matches: undefined,
    })
    this.loader = new SnapshotLoader(empty, store, (rows) => this.queue.follow(rows))
    this.updateAgents(hosts, from)
  }

  get horizon(): number {
    return this.queue.horizon
  }

  /** @param at the time of the latest step */
  async traceAt(at: number, trace: Tracer, deadline: number): Promise<Outcome> {
    const gap = this.gaps.find(({ from, until }) => from <= at && at < until)
    if (gap) return toGapOutcome(gap.why)
    for (;;) {
      const { changes, hasAgents } = this.pending
      this.pending = { changes: [], hasAgents: false }
      this.loader.advance(
        new PointInTimeReader(this.range.file, at),
        changes,
        hasAgents ? [...this.agents.values()] : undefined,
      )
      const results = await this.loader.run(trace, (snapshot, state) =>
        this.observer.observe(snapshot, state),
      )
      // The changes to newly loaded rows can show that a node was spooling at this time.
      if (!this.updateAgents(await this.queue.read(at, deadline), at))
        return toOutcome(results, (hostname) => this.blindSpots.explain(hostname, at))
    }
  }

  /**
   * Skips to the next change that can alter the result. Those right after it join it, because their order
   * means nothing, unless they change one of its rows again: even the shortest fault is listed.
   */
  takeStep(): Step | undefined {
    const { queue } = this
    let step: Step | undefined
    const rows = new Set<string>()
    const toRowId = ({ hostname, table, key }: ReplayedChange) => `${hostname} ${table.name} ${key}`
    while (queue.nextTime < (step ? step.from + ORDERING_MS : Number.POSITIVE_INFINITY)) {
      const at = queue.nextTime
      const { changes, hosts } = queue.peek()
      const isGapEdge = this.gapEdges.has(at)
      if (step && (isGapEdge || changes.some((change) => rows.has(toRowId(change))))) break
      queue.shift()
      for (const change of changes) this.pending.changes.push(change)
      const read = changes
        .filter((change) => this.observer.noteChange(change))
        .map((change) => ({
          ...change,
          delayMs: this.blindSpots.getDelayMs(change) + this.blindSpots.getSamplingMs(change),
        }))
      const edge = this.updateAgents(hosts, at) ? 'agent' : isGapEdge ? 'history' : step?.edge
      if (!step && !edge && read.length === 0) continue
      for (const change of changes) rows.add(toRowId(change))
      step = { from: step?.from ?? at, at, changes: [...(step?.changes ?? []), ...read], edge }
    }
    return step
  }

  /** Returns true if the new status of one of the agents can alter the result. */
  private updateAgents(hosts: Iterable<string>, at: number): boolean {
    let isRelevant = false
    for (const hostname of hosts) {
      const agent = this.blindSpots.getAgent(hostname, at)
      if (isDeepStrictEqual(agent, this.agents.get(hostname))) continue
      if (agent) this.agents.set(hostname, agent)
      else this.agents.delete(hostname)
      this.pending.hasAgents = true
      if (this.observer.noteStatus(hostname) || !agent) isRelevant = true
    }
    return isRelevant
  }
}
