import { describeError, errorMessage } from '../../base/platform/log.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import type { LinuxTableDefinition } from '../../collect/linux/core/linux-table.ts'
import { trackSkippedEntries } from '../../collect/linux/core/skipped-entries.ts'
import {
  formatTableSource,
  type KernelEvent,
  type TableSource,
} from '../../tables/core/source-definitions.ts'
import type { RowSink, SourceListener } from '../pipeline-interfaces.ts'
import { execCommand } from '../sources/exec.ts'
import { type NetlinkEventQueue, POLL_TRIGGER_BY_OBJECT_KIND } from '../sources/netlink-monitor.ts'
import type { NodeAccess } from '../sources/node-access.ts'
import { readTableSource } from '../sources/read-source.ts'
import type { ThrottledLog } from '../throttled-log.ts'
import type { CausalOrdering, PollScheduler } from './causal-ordering.ts'
import type { CollectionHealth } from './collection-health.ts'
import { KernelObjectCache } from './kernel-object-cache.ts'
import { listUnseen, SourcePollState, toSourceKey } from './source-poll-state.ts'

interface PollGroupOptions {
  readonly node: NodeAccess
  readonly timeoutMs: number
  readonly log: ThrottledLog
  readonly health: CollectionHealth
  readonly maxRows: number
  readonly netlink: NetlinkEventQueue
  /** Receives parsed snapshots. Incremental tables wait for it, then write to `sink` directly. */
  readonly ordering: CausalOrdering
  readonly sink: RowSink
  readonly onSourceRead?: SourceListener | undefined
}

/**
 * Cooldown after a triggered poll, as a multiple of its duration. This limits CPU use to 20% of a core.
 * Periodic polls have no cooldown, because it would delay link events by 4 s on a busy machine.
 */
const COOLDOWN_FACTOR = 4
/** When the queue exceeds this size, its events are dropped and the table is dumped again. */
const MAX_QUEUED_EVENTS = 50_000

const getObjectKind = (source: TableSource) => (source.kind === 'netlink' ? source.objectKind : undefined)

/**
 * Schedules the polls of tables that share sources. Groups are independent, so a routing daemon that hangs
 * for ten seconds does not delay a link change.
 *
 * - Idle: a trigger marks sources as due. A timer waits for the debounce (50 ms of quiet, 250 ms at most) and
 *   for the source's cooldown. pollAll() does not wait.
 * - Polling: the due sources run concurrently. Each table is parsed and emitted as soon as its own sources
 *   have finished, provided all of them have an output. Sources that become due meanwhile are polled
 *   afterwards.
 * - Stopped: subprocesses are killed and nothing more is emitted.
 *
 * An incremental table is a group by itself, and netlink events update its rows directly. Events wait for a
 * running poll, and for a due poll of the context that rows are built from (a route may name a new
 * interface). Events that a dump already reflects are replayed, and the latest one wins.
 */
export class TablePollGroup implements PollScheduler {
  private readonly tables: readonly LinuxTableDefinition[]
  private readonly sources: ReadonlyMap<string, SourcePollState>
  private readonly options: PollGroupOptions
  private readonly incremental: KernelObjectCache | undefined
  private readonly abortController = new AbortController()
  private timer: NodeJS.Timeout | undefined
  private running: Promise<void> | undefined
  /** `periodic` selects only the sources that are scheduled for this cycle. */
  private requestedPoll: 'all' | 'periodic' | undefined
  private cycle = 0
  private queuedEvents: KernelEvent[] = []
  private dependencyWait: Promise<void> | undefined

  constructor(tables: readonly LinuxTableDefinition[], options: PollGroupOptions) {
    const sources = tables.flatMap((table) => table.sources)
    const [table] = tables
    this.tables = tables
    this.options = options
    this.sources = new Map(sources.map((source) => [toSourceKey(source), new SourcePollState(source)]))
    this.incremental = table?.incremental && new KernelObjectCache(table, options.sink, options.maxRows)
  }

  /** Polls every source soon, including those that were not installed. */
  pollAll(): void {
    this.requestedPoll = 'all'
    this.schedule()
  }

  /** Polls the sources that are scheduled for this cycle. */
  pollPeriodic(): void {
    this.requestedPoll ??= 'periodic'
    this.schedule()
  }

  /** Polls the affected sources after the debounce. */
  markDue(isAffected: (source: TableSource) => boolean): void {
    for (const state of this.sources.values()) if (isAffected(state.source)) state.markDue()
    this.schedule()
  }

  /** Polls the sources that subscribe to one of these triggers, after the debounce. */
  trigger(triggers: ReadonlySet<string>): void {
    this.markDue((source) => source.triggers.some((name) => triggers.has(name)))
  }

  hasPendingChanges(table: LinuxTableDefinition): boolean {
    return this.tables.includes(table) && this.getStates(table).some((state) => state.hasPendingChanges)
  }

  pollDependents(table: string): void {
    for (const state of this.sources.values()) {
      const { dependsOn, follows } = state.source
      if (dependsOn?.table === table) state.markDue(dependsOn.ms)
      else if (follows === table) state.markDue()
    }
    this.schedule()
  }

  /** Like trigger(), but also dumps the objects again, because their events were lost or not understood. */
  resync(triggers: ReadonlySet<string>): void {
    this.trigger(triggers)
    this.markDue(
      (source) => source.kind === 'netlink' && triggers.has(POLL_TRIGGER_BY_OBJECT_KIND[source.objectKind]),
    )
  }

  /** Queues netlink events for the incremental table, in kernel order. */
  enqueueEvents(events: readonly KernelEvent[]): void {
    if (!this.incremental) return
    const kinds = this.tables[0]!.sources.map(getObjectKind)
    for (const event of events) if (kinds.includes(event.kind)) this.queuedEvents.push(event)
    if (this.queuedEvents.length > MAX_QUEUED_EVENTS) {
      this.resync(new Set(this.queuedEvents.map(({ kind }) => POLL_TRIGGER_BY_OBJECT_KIND[kind])))
      this.queuedEvents = []
    }
    this.applyQueuedEvents()
  }

  async stop(): Promise<void> {
    this.abortController.abort()
    clearTimeout(this.timer)
    await this.running
  }

  private getStates(table: LinuxTableDefinition): SourcePollState[] {
    return table.sources.map((source) => this.sources.get(toSourceKey(source))!)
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
   * Returns when a due source may start. Sources with the same triggers, such as IPv4 and IPv6 routes, start
   * together after the longer cooldown. Run separately, they would parse their table twice as often, which
   * costs half a core for 10,000 changing routes.
   */
  private getStartTime({ isDue, source, repeatAt, notBefore }: SourcePollState): number {
    if (!isDue) return Math.max(repeatAt, notBefore)
    const related = [...this.sources.values()].filter(
      (other) =>
        other.isDue &&
        other.source.triggers.join() === source.triggers.join() &&
        (other.source.kind === 'netlink') === (source.kind === 'netlink'),
    )
    return Math.max(...related.map(({ earliestStart }) => earliestStart))
  }

  private startPoll(): void {
    const now = performance.now()
    const { requestedPoll } = this
    const netlinkMode = this.options.netlink.isListening && (this.incremental ? 'incremental' : 'triggers')
    const isScheduled = (state: SourcePollState) => this.cycle % state.cyclesPerPoll(netlinkMode) === 0
    const selected = [...this.sources.values()].filter(
      (state) =>
        requestedPoll === 'all' ||
        // Allow 1 ms, because timers may fire slightly early.
        (requestedPoll === 'periodic' ? isScheduled(state) : this.getStartTime(state) <= now + 1),
    )
    if (requestedPoll) this.cycle++
    this.requestedPoll = undefined
    for (const state of selected) state.begin()
    // Drop queued events for the kinds about to be dumped. The dump includes them, and replaying them
    // afterwards could undo newer changes whose events were lost in an overflow.
    const dumpedKinds = selected.map(({ source }) => getObjectKind(source))
    this.queuedEvents = this.queuedEvents.filter(({ kind }) => !dumpedKinds.includes(kind))
    const queue = this.queuedEvents
    const queuedCount = this.queuedEvents.length
    this.running = this.poll(selected, requestedPoll === undefined).finally(() => {
      // These events have waited for one context poll. With a flapping port another is always due, so apply
      // them now.
      if (queue === this.queuedEvents && queuedCount > 0 && this.isContextDue)
        this.applyEvents(queue.splice(0, queuedCount))
      this.running = undefined
      // The poll may be newer than the queued events. Fetch the rest, or old events would look like changes.
      if (this.incremental) this.options.netlink.drain()
      this.schedule()
      this.applyQueuedEvents()
    })
  }

  private async poll(selected: readonly SourcePollState[], isTriggered: boolean): Promise<void> {
    const { health, node, ordering } = this.options
    const startedAt = performance.now()
    const durations = new Map<SourcePollState, number>()
    const run = async (state: SourcePollState) => {
      const result = await this.runSource(state)
      durations.set(state, performance.now() - startedAt)
      if (this.abortController.signal.aborted) return
      state.recordResult(result, this.options.log)
      this.notifyListener(state.source, result.kind === 'output' ? result.text : undefined)
    }
    const runs = new Map(selected.map((state) => [state, run(state)]))
    const emitTable = async (table: LinuxTableDefinition) => {
      const states = this.getStates(table)
      const polled = states.filter((state) => runs.has(state))
      await Promise.all(polled.map((state) => runs.get(state)))
      if (polled.length > 0) health.recordUnseen(table, await listUnseen(table, states, node))
      if (this.incremental) await ordering.waitForDependency(table)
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

  /** A listener that fails must not keep the tables from being collected. */
  private notifyListener(source: TableSource, output: string | undefined): void {
    try {
      this.options.onSourceRead?.(source, output)
    } catch (error) {
      this.options.log.warn(`cannot take a sample from ${formatTableSource(source)}: ${describeError(error)}`)
    }
  }

  private runSource({ source }: SourcePollState) {
    const { timeoutMs, node } = this.options
    const { signal } = this.abortController
    if (!this.incremental || source.kind !== 'netlink')
      return readTableSource(source, timeoutMs, signal, node)
    return this.incremental.dump(source, (sink) => execCommand(source, timeoutMs, signal, sink, node))
  }

  private async parseAndEmit(
    table: LinuxTableDefinition,
    states: SourcePollState[],
    startedAt: number,
  ): Promise<void> {
    const { ordering, health, maxRows } = this.options
    const problem = states.find((state) => state.problem !== undefined)?.problem
    if (problem !== undefined) return health.recordFailure(table, startedAt, problem)
    if (states.some((state) => state.status === 'unread')) return
    try {
      const outputs = states.map((state) => state.output)
      if (this.incremental) {
        await this.incremental.emitSnapshot(outputs, this.abortController.signal)
        const { droppedCount, skipped } = this.incremental
        this.logSkipped(table, skipped)
        health.recordSuccess(table, startedAt, droppedCount + skipped.size)
        return
      }
      const isAbsent = states.every((state) => state.status === 'absent')
      const skipped = new Set<string>()
      const rows = isAbsent ? [] : trackSkippedEntries(skipped, () => table.parse(outputs))
      this.logSkipped(table, skipped)
      this.options.sink.onSkipped?.(table, skipped)
      ordering.emit(table, rows.slice(0, maxRows), () => table.dateChanges?.(outputs))
      const gap = states.find((state) => state.gap !== undefined)?.gap
      if (gap === undefined)
        health.recordSuccess(table, startedAt, Math.max(0, rows.length - maxRows) + skipped.size)
      else health.recordFailure(table, startedAt, gap)
    } catch (error) {
      this.handleFailure(table, startedAt, error)
    }
  }

  private logSkipped({ name }: LinuxTableDefinition, skipped: ReadonlySet<string>): void {
    const [first] = skipped
    if (first)
      this.options.log.warn(
        `table ${name} is incomplete; skipped ${pluralize(skipped.size, 'row')}: ${first}`,
      )
  }

  private handleFailure(table: LinuxTableDefinition, startedAt: number, error: unknown): void {
    // The emitted state of an incremental table is now unknown, so dump it again in the next cycle.
    if (this.incremental) for (const state of this.sources.values()) state.status = 'unread'
    this.options.log.warn(
      `table ${table.name} could not be collected; keeping its previous rows: ${describeError(error)}`,
    )
    this.options.health.recordFailure(table, startedAt, errorMessage(error))
  }

  /** True if a source that provides context for the incremental table's rows is due. */
  private get isContextDue(): boolean {
    return [...this.sources.values()].some(({ isDue, source }) => isDue && source.kind !== 'netlink')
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
    const table = this.tables[0]!
    const incremental = this.incremental!
    if (this.abortController.signal.aborted) return
    try {
      const needsDump = incremental.applyEvents(events)
      this.options.health.recordDropped(table, incremental.droppedCount + incremental.skipped.size)
      if (needsDump.size > 0)
        this.resync(new Set([...needsDump].map((kind) => POLL_TRIGGER_BY_OBJECT_KIND[kind])))
    } catch (error) {
      this.handleFailure(table, performance.now(), error)
    }
  }

  /** Frees cached outputs. Only tables with several sources are ever parsed from an earlier output. */
  private releaseOutputs(): void {
    const multiSource = this.tables.filter((table) => table.sources.length > 1)
    const shared = new Set(multiSource.flatMap((table) => table.sources.map(toSourceKey)))
    for (const [name, state] of this.sources) if (!shared.has(name)) state.output = undefined
  }
}
