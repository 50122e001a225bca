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
const REST = 4
/** News that may wait for a reading; if there are more, the table is read once more instead. */
const MOST_NEWS = 50_000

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
  private readonly readings: ReadonlyMap<string, SourceState>
  private readonly options: PollGroupOptions
  private readonly follower: IncrementalTable | undefined
  private readonly ending = new AbortController()
  private timer: NodeJS.Timeout | undefined
  private running: Promise<void> | undefined
  /** Whether everything is to be read, or those programs whose turn it is. */
  private wanted: 'all' | 'turn' | undefined
  private turns = 0
  private waiting: KernelEvent[] = []
  private held: Promise<void> | undefined

  constructor(tables: readonly Table[], options: PollGroupOptions) {
    const sources = tables.flatMap((table) => table.sources)
    const [table] = tables
    this.tables = tables
    this.options = options
    this.readings = new Map(sources.map((source) => [toSourceKey(source.argv), new SourceState(source)]))
    this.follower = table?.incremental && new IncrementalTable(table, options.sink, options.maxRows)
  }

  /** Reads every program soon, absent ones too. */
  pollAll(): void {
    this.wanted = 'all'
    this.schedule()
  }

  /** Reads the programs whose turn it is. */
  pollPeriodic(): void {
    this.wanted ??= 'turn'
    this.schedule()
  }

  /** Reads the sources that something concerns, when the burst is over. */
  markDue(isConcerned: (source: TableSource) => boolean): void {
    for (const reading of this.readings.values()) if (isConcerned(reading.source)) reading.markDue()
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
      table.sources.some((source) => this.readings.get(toSourceKey(source.argv))!.hasPendingChanges)
    )
  }

  /** Reads what hangs on this table, whose changes have been told, once the programs have acted on them. */
  pollDependents(table: string): void {
    for (const reading of this.readings.values()) {
      const { dependsOn } = reading.source
      if (dependsOn?.table === table) reading.markDue(dependsOn.ms)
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
  enqueueEvents(news: readonly KernelEvent[]): void {
    if (!this.follower) return
    const kinds = this.tables[0]!.sources.map(({ lists }) => lists?.kind)
    for (const one of news) if (kinds.includes(one.kind)) this.waiting.push(one)
    if (this.waiting.length > MOST_NEWS) {
      this.resync(new Set(this.waiting.map(({ kind }) => TRIGGER_BY_KIND[kind])))
      this.waiting = []
    }
    this.followWaiting()
  }

  async stop(): Promise<void> {
    this.ending.abort()
    clearTimeout(this.timer)
    await this.running
  }

  private schedule(): void {
    if (this.running || this.ending.signal.aborted) return
    const starts = [...this.readings.values()].map((reading) => this.startOf(reading))
    if (this.wanted) starts.push(0)
    clearTimeout(this.timer)
    const next = Math.min(...starts)
    if (next === Number.POSITIVE_INFINITY) return
    const wait = Math.max(0, next - performance.now())
    this.timer = setTimeout(() => this.begin(), wait)
  }

  /**
   * When a reading that is due may begin. Programs of the same triggers, such as those of IPv4 and IPv6
   * routes, begin together, after the longer rest: each by itself, their table was parsed twice as often,
   * which was half of a processor for 10,000 routes that change (measured).
   */
  private startOf({ isDue, source }: SourceState): number {
    if (!isDue) return Number.POSITIVE_INFINITY
    const together = [...this.readings.values()].filter(
      (other) =>
        other.isDue &&
        other.source.triggers.join() === source.triggers.join() &&
        !other.source.lists === !source.lists,
    )
    return Math.max(...together.map(({ earliestStart }) => earliestStart))
  }

  private begin(): void {
    const now = performance.now()
    const { wanted } = this
    const told = this.options.netlink.isListening && (this.follower ? 'followed' : 'heard')
    const isItsTurn = (reading: SourceState) => this.turns % reading.cyclesPerPoll(told) === 0
    const chosen = [...this.readings.values()].filter(
      (reading) =>
        wanted === 'all' ||
        // One millisecond of grace: timers may fire a little early.
        (wanted === 'turn' ? isItsTurn(reading) : this.startOf(reading) <= now + 1),
    )
    if (wanted) this.turns++
    this.wanted = undefined
    for (const reading of chosen) reading.begin()
    // What waits of objects that are listed now is in the list; said after it, it would take away what the
    // kernel said later and could not keep.
    const listed = chosen.map(({ source }) => source.lists?.kind)
    this.waiting = this.waiting.filter(({ kind }) => !listed.includes(kind))
    const [before, many] = [this.waiting, this.waiting.length]
    this.running = this.read(chosen, wanted === undefined).finally(() => {
      // These have had their reading. Beside a port that flaps the next one is always due already.
      if (before === this.waiting && many > 0 && this.isMadeAnew) this.apply(before.splice(0, many))
      this.running = undefined
      // What was read may be newer than what waits: without the rest, that would be news.
      if (this.follower) this.options.netlink.drain()
      this.schedule()
      this.followWaiting()
    })
  }

  private async read(chosen: readonly SourceState[], isTriggered: boolean): Promise<void> {
    const began = performance.now()
    const took = new Map<SourceState, number>()
    const run = async (reading: SourceState) => {
      const outcome = await this.run(reading)
      took.set(reading, performance.now() - began)
      if (!this.ending.signal.aborted) reading.recordResult(outcome, this.options.log)
    }
    const runs = new Map(chosen.map((reading) => [reading, run(reading)]))
    const tell = async (table: Table) => {
      const readings = table.sources.map((source) => this.readings.get(toSourceKey(source.argv))!)
      const ran = readings.filter((reading) => runs.has(reading))
      await Promise.all(ran.map((reading) => runs.get(reading)))
      if (this.follower) await this.options.ordering.waitForDependency(table)
      if (ran.length === 0 || this.ending.signal.aborted) return
      const parsing = performance.now()
      await this.parse(table, readings, began)
      const cost = performance.now() - parsing
      for (const reading of ran) took.set(reading, took.get(reading)! + cost)
    }
    await Promise.all(this.tables.map(tell))
    const now = performance.now()
    if (isTriggered) for (const [reading, ms] of took) reading.notBefore = now + REST * ms
    this.forgetTexts()
  }

  private run({ source }: SourceState) {
    const { timeoutMs } = this.options
    const { signal } = this.ending
    if (!this.follower || !source.lists) return readSource(source.argv, timeoutMs, signal)
    return this.follower.dump(source, (sink) => execCommand(source.argv, timeoutMs, signal, sink))
  }

  /** @param began when this reading did */
  private async parse(table: Table, readings: readonly SourceState[], began: number): Promise<void> {
    const { emit, health, maxRows } = this.options
    const problem = readings.find((reading) => reading.problem !== undefined)?.problem
    if (problem !== undefined) {
      health.recordFailure(table, began, problem)
      return
    }
    if (readings.some((reading) => reading.state === 'unread')) return
    try {
      const texts = readings.map((reading) => reading.text)
      if (this.follower) {
        await this.follower.emitSnapshot(texts, this.ending.signal)
        health.read(table, began, this.follower.droppedCount)
        return
      }
      const absent = readings.every((reading) => reading.state === 'absent')
      const rows = absent ? [] : table.parse(texts)
      emit(table, rows.slice(0, maxRows))
      health.read(table, began, Math.max(0, rows.length - maxRows))
    } catch (error) {
      this.failed(table, began, error)
    }
  }

  private failed(table: Table, began: number, error: unknown): void {
    // What was given of a followed table is not known any more: it is read again at the next period.
    if (this.follower) for (const reading of this.readings.values()) reading.state = 'unread'
    this.options.log.warn(
      `table ${table.name} could not be collected; keeping its previous rows: ${errorMessage(error)}`,
    )
    this.options.health.recordFailure(table, began, errorMessage(error))
  }

  /** Whether a reading is due of what the rows of a followed table are made with. */
  private get isMadeAnew(): boolean {
    return [...this.readings.values()].some(({ isDue, source }) => isDue && !source.lists)
  }

  private followWaiting(hasWaited = false): void {
    if (this.waiting.length === 0 || this.isMadeAnew) return
    if (this.running || this.ending.signal.aborted) return
    if (!hasWaited)
      this.held ??= this.options.ordering.waitForDependency(this.tables[0]!).then(() => {
        this.held = undefined
        this.followWaiting(true)
      })
    if (!this.held) this.apply(this.waiting.splice(0))
  }

  private apply(news: readonly KernelEvent[]): void {
    const [table, follower] = [this.tables[0]!, this.follower!]
    if (this.ending.signal.aborted) return
    try {
      const unclear = follower.applyEvents(news)
      this.options.health.recordDropped(table, follower.droppedCount)
      if (unclear.size > 0) this.resync(new Set([...unclear].map((kind) => TRIGGER_BY_KIND[kind])))
    } catch (error) {
      this.failed(table, performance.now(), error)
    }
  }

  /**
   * Only tables of several programs are parsed from an output that is not new: the other texts would be dead
   * weight.
   */
  private forgetTexts(): void {
    const shared = new Set(
      this.tables
        .filter((table) => table.sources.length > 1)
        .flatMap((table) => table.sources.map((source) => toSourceKey(source.argv))),
    )
    for (const [name, reading] of this.readings) if (!shared.has(name)) reading.text = undefined
  }
}
