import { errorMessage } from '../../platform/log.ts'
import type { KernelEvent, Row, Table, TableSource } from '../../tables/core/table.ts'
import { execCommand } from '../sources/exec.ts'
import { readSource } from '../sources/frr-vty.ts'
import { type NetlinkMonitor, TRIGGER_BY_KIND } from '../sources/netlink-monitor.ts'
import type { CollectionHealth } from './collection-health.ts'
import { IncrementalTable, type RowSink } from './incremental-table.ts'
import { SourceState, toSourceKey } from './source-state.ts'
import type { ThrottledLog } from './throttled-log.ts'

export interface PollGroupOptions {
  readonly timeoutMs: number
  readonly log: ThrottledLog
  readonly health: CollectionHealth
  /** How many rows of a table are collected at most. */
  readonly maxRows: number
  emit(table: Table, rows: Row[]): void
  /** Takes followed tables. */
  readonly sink: RowSink
  readonly netlink: Pick<NetlinkMonitor, 'isListening' | 'drain'>
  readonly ordering: { waitForDependency(table: Table): Promise<void> }
}

/**
 * A triggered reading that took T is not repeated for this many T: at most a fifth of one processor. After a
 * periodic one nothing has to wait: on a busy machine the news of a link was 4 s late for that.
 */
const COOLDOWN_FACTOR = 4
/** News that may wait for a reading; if there are more, the table is read once more instead. */
const MAX_QUEUED_EVENTS = 50_000

/**
 * Tables that share programs, and these programs. Groups are independent, so that a routing daemon that hangs
 * for ten seconds does not delay the news of a link.
 *
 * IDLE. A trigger makes its programs due; a timer waits for quiet (50 ms without an event, 250 ms at most)
 * and for the program's rest. READING: the due programs run side by side, and each table of theirs is parsed
 * and emitted once its own have ended, if all are known: the news of a link waits for nobody else. What
 * becomes due meanwhile is read after, never at the same time. readAll() needs no wait. STOPPED: programs are
 * killed, nothing is emitted any more.
 *
 * A followed table is a group of its own. What the kernel says of its objects changes their rows at once. It
 * waits only for a reading that goes on, and for one that is due of what rows are made with: a route may name
 * an interface that is new. What was listed already is then said once more, and the last word counts.
 */
export class PollGroup {
  readonly tables: readonly Table[]
  private readonly sources: ReadonlyMap<string, SourceState>
  private readonly options: PollGroupOptions
  private readonly incremental: IncrementalTable | undefined
  private readonly abortController = new AbortController()
  private timer: NodeJS.Timeout | undefined
  private running: Promise<void> | undefined
  /** Whether everything is to be read, or those programs whose turn it is. */
  private requestedPoll: 'all' | 'turn' | undefined
  private cycle = 0
  private queuedEvents: KernelEvent[] = []
  private dependencyWait: Promise<void> | undefined

  constructor(tables: readonly Table[], options: PollGroupOptions) {
    const sources = tables.flatMap((table) => table.sources)
    const [table] = tables
    this.tables = tables
    this.options = options
    this.sources = new Map(sources.map((source) => [toSourceKey(source.argv), new SourceState(source)]))
    this.incremental = table?.incremental && new IncrementalTable(table, options.sink, options.maxRows)
  }

  /** Reads every program soon, absent ones too. */
  pollAll(): void {
    this.requestedPoll = 'all'
    this.schedule()
  }

  /** Reads the programs whose turn it is. */
  pollPeriodic(): void {
    this.requestedPoll ??= 'turn'
    this.schedule()
  }

  /** Reads the sources that something concerns, when the burst is over. */
  markDue(isAffected: (source: TableSource) => boolean): void {
    for (const state of this.sources.values()) if (isAffected(state.source)) state.markDue()
    this.schedule()
  }

  /** The same for those that one of these triggers concerns. */
  trigger(triggers: ReadonlySet<string>): void {
    this.markDue((source) => source.triggers.some((name) => triggers.has(name)))
  }

  /** Whether something has happened to a table that it was not told for yet. */
  hasPendingChanges(table: Table): boolean {
    return (
      this.tables.includes(table) &&
      table.sources.some((source) => this.sources.get(toSourceKey(source.argv))!.hasPendingChanges)
    )
  }

  /** Reads what hangs on this table, whose changes have been told, once the programs have acted on them. */
  pollDependents(table: string): void {
    for (const state of this.sources.values()) {
      const { dependsOn } = state.source
      if (dependsOn?.table === table) state.markDue(dependsOn.ms)
    }
    this.schedule()
  }

  /** The same, where the news of these kinds are not known: their objects are listed again, too. */
  resync(triggers: ReadonlySet<string>): void {
    this.markDue(
      ({ triggers: names, lists }) =>
        names.some((name) => triggers.has(name)) ||
        (lists !== undefined && triggers.has(TRIGGER_BY_KIND[lists.kind])),
    )
  }

  /** What the kernel said of single objects, in its order. */
  enqueueEvents(events: readonly KernelEvent[]): void {
    if (!this.incremental) return
    const kinds = this.tables[0]!.sources.map(({ lists }) => lists?.kind)
    for (const event of events) if (kinds.includes(event.kind)) this.queuedEvents.push(event)
    if (this.queuedEvents.length > MAX_QUEUED_EVENTS) {
      this.resync(new Set(this.queuedEvents.map(({ kind }) => TRIGGER_BY_KIND[kind])))
      this.queuedEvents = []
    }
    this.applyQueuedEvents()
  }

  async stop(): Promise<void> {
    this.abortController.abort()
    clearTimeout(this.timer)
    await this.running
  }

  private schedule(): void {
    if (this.running || this.abortController.signal.aborted) return
    const starts = [...this.sources.values()].map((state) => this.getStartTime(state))
    if (this.requestedPoll) starts.push(0)
    clearTimeout(this.timer)
    const next = Math.min(...starts)
    if (next === Number.POSITIVE_INFINITY) return
    const delayMs = Math.max(0, next - performance.now())
    this.timer = setTimeout(() => this.startPoll(), delayMs)
  }

  /**
   * When a reading that is due may begin. Programs of the same triggers, such as those of IPv4 and IPv6
   * routes, begin together, after the longer rest: each by itself, their table was parsed twice as often,
   * which was half of a processor for 10,000 routes that change (measured).
   */
  private getStartTime({ isDue, source }: SourceState): number {
    if (!isDue) return Number.POSITIVE_INFINITY
    const related = [...this.sources.values()].filter(
      (other) =>
        other.isDue &&
        other.source.triggers.join() === source.triggers.join() &&
        !other.source.lists === !source.lists,
    )
    return Math.max(...related.map(({ earliestStart }) => earliestStart))
  }

  private startPoll(): void {
    const now = performance.now()
    const { requestedPoll } = this
    const netlinkMode = this.options.netlink.isListening && (this.incremental ? 'followed' : 'heard')
    const isScheduled = (state: SourceState) => this.cycle % state.cyclesPerPoll(netlinkMode) === 0
    const selected = [...this.sources.values()].filter(
      (state) =>
        requestedPoll === 'all' ||
        // One millisecond of grace: timers may fire a little early.
        (requestedPoll === 'turn' ? isScheduled(state) : this.getStartTime(state) <= now + 1),
    )
    if (requestedPoll) this.cycle++
    this.requestedPoll = undefined
    for (const state of selected) state.begin()
    // What waits of objects that are listed now is in the list; said after it, it would take away what the
    // kernel said later and could not keep.
    const dumpedKinds = selected.map(({ source }) => source.lists?.kind)
    this.queuedEvents = this.queuedEvents.filter(({ kind }) => !dumpedKinds.includes(kind))
    const [queue, queuedCount] = [this.queuedEvents, this.queuedEvents.length]
    this.running = this.poll(selected, requestedPoll === undefined).finally(() => {
      // These have had their reading. Beside a port that flaps the next one is always due already.
      if (queue === this.queuedEvents && queuedCount > 0 && this.isContextDue)
        this.applyEvents(queue.splice(0, queuedCount))
      this.running = undefined
      // What was read may be newer than what waits: without the rest, that would be news.
      if (this.incremental) this.options.netlink.drain()
      this.schedule()
      this.applyQueuedEvents()
    })
  }

  private async poll(selected: readonly SourceState[], isTriggered: boolean): Promise<void> {
    const startedAt = performance.now()
    const durations = new Map<SourceState, number>()
    const run = async (state: SourceState) => {
      const result = await this.runSource(state)
      durations.set(state, performance.now() - startedAt)
      if (!this.abortController.signal.aborted) state.recordResult(result, this.options.log)
    }
    const runs = new Map(selected.map((state) => [state, run(state)]))
    const emitTable = async (table: Table) => {
      const states = table.sources.map((source) => this.sources.get(toSourceKey(source.argv))!)
      const polled = states.filter((state) => runs.has(state))
      await Promise.all(polled.map((state) => runs.get(state)))
      if (this.incremental) await this.options.ordering.waitForDependency(table)
      if (polled.length === 0 || this.abortController.signal.aborted) return
      const parseStartedAt = performance.now()
      await this.parseAndEmit(table, states, startedAt)
      const parseMs = performance.now() - parseStartedAt
      for (const state of polled) durations.set(state, durations.get(state)! + parseMs)
    }
    await Promise.all(this.tables.map(emitTable))
    const now = performance.now()
    if (isTriggered) for (const [state, ms] of durations) state.notBefore = now + COOLDOWN_FACTOR * ms
    this.releaseOutputs()
  }

  private runSource({ source }: SourceState) {
    const { timeoutMs } = this.options
    const { signal } = this.abortController
    if (!this.incremental || !source.lists) return readSource(source.argv, timeoutMs, signal)
    return this.incremental.dump(source, (sink) => execCommand(source.argv, timeoutMs, signal, sink))
  }

  /** @param startedAt when this reading did */
  private async parseAndEmit(table: Table, states: readonly SourceState[], startedAt: number): Promise<void> {
    const { emit, health, maxRows } = this.options
    const problem = states.find((state) => state.problem !== undefined)?.problem
    if (problem !== undefined) {
      health.recordFailure(table, startedAt, problem)
      return
    }
    if (states.some((state) => state.status === 'unread')) return
    try {
      const outputs = states.map((state) => state.output)
      if (this.incremental) {
        await this.incremental.emitSnapshot(outputs, this.abortController.signal)
        health.recordSuccess(table, startedAt, this.incremental.droppedCount)
        return
      }
      const isAbsent = states.every((state) => state.status === 'absent')
      const rows = isAbsent ? [] : table.parse(outputs)
      emit(table, rows.slice(0, maxRows))
      health.recordSuccess(table, startedAt, Math.max(0, rows.length - maxRows))
    } catch (error) {
      this.handleFailure(table, startedAt, error)
    }
  }

  private handleFailure(table: Table, startedAt: number, error: unknown): void {
    // What was given of a followed table is not known any more: it is read again at the next period.
    if (this.incremental) for (const state of this.sources.values()) state.status = 'unread'
    this.options.log.warn(
      `table ${table.name} could not be collected; keeping its previous rows: ${errorMessage(error)}`,
    )
    this.options.health.recordFailure(table, startedAt, errorMessage(error))
  }

  /** Whether a reading is due of what the rows of a followed table are made with. */
  private get isContextDue(): boolean {
    return [...this.sources.values()].some(({ isDue, source }) => isDue && !source.lists)
  }

  private applyQueuedEvents(hasWaited = false): void {
    if (this.queuedEvents.length === 0 || this.isContextDue) return
    if (this.running || this.abortController.signal.aborted) return
    if (!hasWaited)
      this.dependencyWait ??= this.options.ordering.waitForDependency(this.tables[0]!).then(() => {
        this.dependencyWait = undefined
        this.applyQueuedEvents(true)
      })
    if (!this.dependencyWait) this.applyEvents(this.queuedEvents.splice(0))
  }

  private applyEvents(events: readonly KernelEvent[]): void {
    const [table, incremental] = [this.tables[0]!, this.incremental!]
    if (this.abortController.signal.aborted) return
    try {
      const needsDump = incremental.applyEvents(events)
      this.options.health.recordDropped(table, incremental.droppedCount)
      if (needsDump.size > 0) this.resync(new Set([...needsDump].map((kind) => TRIGGER_BY_KIND[kind])))
    } catch (error) {
      this.handleFailure(table, performance.now(), error)
    }
  }

  /**
   * Only tables of several programs are parsed from an output that is not new: the other texts would be dead
   * weight.
   */
  private releaseOutputs(): void {
    const shared = new Set(
      this.tables
        .filter((table) => table.sources.length > 1)
        .flatMap((table) => table.sources.map((source) => toSourceKey(source.argv))),
    )
    for (const [name, state] of this.sources) if (!shared.has(name)) state.output = undefined
  }
}
