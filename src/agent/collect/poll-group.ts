import { sentenceOf } from '../../platform/log.ts'
import type { News, Row, Source, Table } from '../../tables/core/table.ts'
import { run } from '../sources/exec.ts'
import { read } from '../sources/frr-vty.ts'
import { type Kernel, triggerOf } from '../sources/netlink-monitor.ts'
import type { Readability } from './collection-health.ts'
import { Follower, type Parts } from './incremental-table.ts'
import { programKey, Reading } from './source-state.ts'
import type { Reporter } from './throttled-log.ts'

export interface GroupOptions {
  readonly timeoutMs: number
  readonly reporter: Reporter
  readonly readability: Readability
  /** How many rows of a table are collected at most. */
  readonly most: number
  emit(table: Table, rows: Row[]): void
  /** Takes followed tables. */
  readonly parts: Parts
  readonly kernel: Pick<Kernel, 'listening' | 'fetch'>
  readonly succession: { turnOf(table: Table): Promise<void> }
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
export class Group {
  readonly tables: readonly Table[]
  private readonly readings: ReadonlyMap<string, Reading>
  private readonly options: GroupOptions
  private readonly follower: Follower | undefined
  private readonly ending = new AbortController()
  private timer: NodeJS.Timeout | undefined
  private running: Promise<void> | undefined
  /** Whether everything is to be read, or those programs whose turn it is. */
  private wanted: 'all' | 'turn' | undefined
  private turns = 0
  private waiting: News[] = []
  private held: Promise<void> | undefined

  constructor(tables: readonly Table[], options: GroupOptions) {
    const sources = tables.flatMap((table) => table.sources)
    const [table] = tables
    this.tables = tables
    this.options = options
    this.readings = new Map(sources.map((source) => [programKey(source.argv), new Reading(source)]))
    this.follower = table?.followed && new Follower(table, options.parts, options.most)
  }

  /** Reads every program soon, absent ones too. */
  readAll(): void {
    this.wanted = 'all'
    this.schedule()
  }

  /** Reads the programs whose turn it is. */
  readInTurn(): void {
    this.wanted ??= 'turn'
    this.schedule()
  }

  /** Reads the sources that something concerns, when the burst is over. */
  makeDue(isConcerned: (source: Source) => boolean): void {
    for (const reading of this.readings.values()) if (isConcerned(reading.source)) reading.becomeDue()
    this.schedule()
  }

  /** The same for those that one of these triggers concerns. */
  trigger(triggers: ReadonlySet<string>): void {
    this.makeDue((source) => source.triggers.some((name) => triggers.has(name)))
  }

  /** Whether something has happened to a table that it was not told for yet. */
  hasNewsOf(table: Table): boolean {
    return (
      this.tables.includes(table) &&
      table.sources.some((source) => this.readings.get(programKey(source.argv))!.hasNews)
    )
  }

  /** Reads what hangs on this table, whose changes have been told, once the programs have acted on them. */
  changed(table: string): void {
    for (const reading of this.readings.values()) {
      const { hangsOn } = reading.source
      if (hangsOn?.table === table) reading.becomeDue(hangsOn.ms)
    }
    this.schedule()
  }

  /** The same, where the news of these kinds are not known: their objects are listed again, too. */
  missed(triggers: ReadonlySet<string>): void {
    this.makeDue(
      ({ triggers: names, lists }) =>
        names.some((name) => triggers.has(name)) ||
        (lists !== undefined && triggers.has(triggerOf[lists.kind])),
    )
  }

  /** What the kernel said of single objects, in its order. */
  follow(news: readonly News[]): void {
    if (!this.follower) return
    const kinds = this.tables[0]!.sources.map(({ lists }) => lists?.kind)
    for (const one of news) if (kinds.includes(one.kind)) this.waiting.push(one)
    if (this.waiting.length > MOST_NEWS) {
      this.missed(new Set(this.waiting.map(({ kind }) => triggerOf[kind])))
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
  private startOf({ isDue, source }: Reading): number {
    if (!isDue) return Number.POSITIVE_INFINITY
    const together = [...this.readings.values()].filter(
      (other) =>
        other.isDue &&
        other.source.triggers.join() === source.triggers.join() &&
        !other.source.lists === !source.lists,
    )
    return Math.max(...together.map(({ start }) => start))
  }

  private begin(): void {
    const now = performance.now()
    const { wanted } = this
    const told = this.options.kernel.listening && (this.follower ? 'followed' : 'heard')
    const isItsTurn = (reading: Reading) => this.turns % reading.oneIn(told) === 0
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
      if (this.follower) this.options.kernel.fetch()
      this.schedule()
      this.followWaiting()
    })
  }

  private async read(chosen: readonly Reading[], isTriggered: boolean): Promise<void> {
    const began = performance.now()
    const took = new Map<Reading, number>()
    const run = async (reading: Reading) => {
      const outcome = await this.run(reading)
      took.set(reading, performance.now() - began)
      if (!this.ending.signal.aborted) reading.note(outcome, this.options.reporter)
    }
    const runs = new Map(chosen.map((reading) => [reading, run(reading)]))
    const tell = async (table: Table) => {
      const readings = table.sources.map((source) => this.readings.get(programKey(source.argv))!)
      const ran = readings.filter((reading) => runs.has(reading))
      await Promise.all(ran.map((reading) => runs.get(reading)))
      if (this.follower) await this.options.succession.turnOf(table)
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

  private run({ source }: Reading) {
    const { timeoutMs } = this.options
    const { signal } = this.ending
    if (!this.follower || !source.lists) return read(source.argv, timeoutMs, signal)
    return this.follower.list(source, (sink) => run(source.argv, timeoutMs, signal, sink))
  }

  /** @param began when this reading did */
  private async parse(table: Table, readings: readonly Reading[], began: number): Promise<void> {
    const { emit, readability, most } = this.options
    const problem = readings.find((reading) => reading.problem !== undefined)?.problem
    if (problem !== undefined) {
      readability.failed(table, began, problem)
      return
    }
    if (readings.some((reading) => reading.state === 'unread')) return
    try {
      const texts = readings.map((reading) => reading.text)
      if (this.follower) {
        await this.follower.tell(texts, this.ending.signal)
        readability.read(table, began, this.follower.leftOut)
        return
      }
      const absent = readings.every((reading) => reading.state === 'absent')
      const rows = absent ? [] : table.parse(texts)
      emit(table, rows.slice(0, most))
      readability.read(table, began, Math.max(0, rows.length - most))
    } catch (error) {
      this.failed(table, began, error)
    }
  }

  private failed(table: Table, began: number, error: unknown): void {
    // What was given of a followed table is not known any more: it is read again at the next period.
    if (this.follower) for (const reading of this.readings.values()) reading.state = 'unread'
    this.options.reporter.warn(`table ${table.name} keeps its last rows: ${sentenceOf(error)}`)
    this.options.readability.failed(table, began, sentenceOf(error))
  }

  /** Whether a reading is due of what the rows of a followed table are made with. */
  private get isMadeAnew(): boolean {
    return [...this.readings.values()].some(({ isDue, source }) => isDue && !source.lists)
  }

  private followWaiting(hasWaited = false): void {
    if (this.waiting.length === 0 || this.isMadeAnew) return
    if (this.running || this.ending.signal.aborted) return
    if (!hasWaited)
      this.held ??= this.options.succession.turnOf(this.tables[0]!).then(() => {
        this.held = undefined
        this.followWaiting(true)
      })
    if (!this.held) this.apply(this.waiting.splice(0))
  }

  private apply(news: readonly News[]): void {
    const [table, follower] = [this.tables[0]!, this.follower!]
    if (this.ending.signal.aborted) return
    try {
      const unclear = follower.follow(news)
      this.options.readability.leaves(table, follower.leftOut)
      if (unclear.size > 0) this.missed(new Set([...unclear].map((kind) => triggerOf[kind])))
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
        .flatMap((table) => table.sources.map((source) => programKey(source.argv))),
    )
    for (const [name, reading] of this.readings) if (!shared.has(name)) reading.text = undefined
  }
}
