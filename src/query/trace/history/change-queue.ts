import { forEachHost, forEachTransition, type RowTransition } from '../../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../../history/read/history-access.ts'
import { parseStoredRow } from '../../../store/read/stored-row.ts'
import { findTable } from '../../../tables/index.ts'
import type { LoadedChange, LoadedRows } from '../snapshot-loader.ts'
import type { BlindSpots } from './blind-spots.ts'

/** A change within the range may arrive after it. An agent that spools for longer is recorded as silent. */
const HINDSIGHT_MS = 15 * 60_000

/** `at` is when the master applied it, in epoch ms. */
export type ReplayedChange = LoadedChange & { readonly at: number }

/** What happened in one millisecond. */
interface Moment {
  readonly changes: ReplayedChange[]
  /** The hosts whose agent may have another status. */
  readonly hosts: Set<string>
}

interface QueuedEvent {
  readonly at: number
  readonly hostname?: string
  readonly transition?: RowTransition
  readonly source?: LoadedRows
}

/** The coming changes to the rows that a trace has loaded, and to the status of agents, in log order. */
export class ChangeQueue {
  /** The queue is complete before this time. */
  horizon = Number.POSITIVE_INFINITY
  private readonly range: AvailableHistoryRange
  private readonly blindSpots: BlindSpots
  private readonly maxEvents: number
  private events: QueuedEvent[]
  private position = 0
  /** The latest load of each `<table> <host>`. */
  private readonly sources = new Map<string, LoadedRows>()
  private unread: LoadedRows[] = []

  /** @param stops further times at which a moment is wanted */
  constructor(
    range: AvailableHistoryRange,
    blindSpots: BlindSpots,
    stops: readonly number[],
    maxEvents: number,
  ) {
    this.range = range
    this.blindSpots = blindSpots
    this.maxEvents = maxEvents
    this.events = stops.map((at) => ({ at }))
    for (const hostname of range.hosts) this.addStatusTimes(hostname)
    this.sort(range.from)
  }

  /** Notes rows whose changes the next `read` must queue. */
  follow(rows: LoadedRows): void {
    this.unread.push(rows)
    if (rows.matches) return
    for (const hostname of rows.hostnames ?? this.range.hosts)
      for (const { name } of rows.tables) this.sources.set(`${name} ${hostname}`, rows)
  }

  /**
   * Queues the changes after `from` to the newly followed rows.
   * @param deadline on the performance.now() clock
   * @returns the hosts whose blind spots the changes have altered
   */
  async read(from: number, deadline: number): Promise<ReadonlySet<string>> {
    const altered = new Set<string>()
    if (this.unread.length === 0) return altered
    const { file, hosts, to } = this.range
    for (const source of this.unread.splice(0)) {
      const add = (transition: RowTransition) => {
        const { at, hostname } = transition
        if (source.matches && !isMatch(parseChange(transition, source), source.matches)) return
        if (this.blindSpots.noteChange(transition)) altered.add(hostname)
        if (at < this.horizon) this.events.push({ at, transition, source })
        if (this.events.length > 2 * this.maxEvents) this.sort(from)
      }
      const isInTime = await forEachHost(source.hostnames ?? hosts, deadline, (host) => {
        const tables = source.tables
          .map(({ name }) => name)
          .filter((name) => this.isCurrent(source, name, host))
        const selection = {
          from,
          to: Math.min(to, this.horizon) + HINDSIGHT_MS,
          isKeyWanted: source.isWanted,
        }
        if (tables.length > 0) forEachTransition(file, host, tables, selection, add)
      })
      if (!isInTime) this.horizon = from
    }
    for (const hostname of altered) this.addStatusTimes(hostname)
    this.sort(from)
    return altered
  }

  /** Infinity if the queue is empty. */
  get nextTime(): number {
    return this.events[this.position]?.at ?? Number.POSITIVE_INFINITY
  }

  /** Returns the next moment without removing it. */
  peek(): Moment {
    const moment: Moment = { changes: [], hosts: new Set() }
    for (let i = this.position; this.events[i]?.at === this.nextTime; i++) {
      const { hostname, transition, source } = this.events[i]!
      if (transition) moment.changes.push(parseChange(transition, source!))
      else if (hostname !== undefined) moment.hosts.add(hostname)
    }
    return { ...moment, changes: moment.changes.filter(({ before, after }) => before ?? after) }
  }

  shift(): void {
    for (const at = this.nextTime; this.events[this.position]?.at === at; ) this.position++
  }

  private addStatusTimes(hostname: string): void {
    for (const at of this.blindSpots.listTimes(hostname)) this.events.push({ at, hostname })
  }

  private isCurrent(source: LoadedRows, table: string, hostname: string): boolean {
    return source.matches !== undefined || this.sources.get(`${table} ${hostname}`) === source
  }

  /** Also drops the events that are past, superseded or beyond the limit. */
  private sort(now: number): void {
    const events = this.events
      .filter(({ at }) => at > now && at < this.range.to)
      .filter(
        ({ transition, source }) =>
          !transition || this.isCurrent(source!, transition.table, transition.hostname),
      )
      .sort((a, b) => a.at - b.at)
    this.horizon = Math.min(this.horizon, events[this.maxEvents]?.at ?? Number.POSITIVE_INFINITY)
    this.events = events.filter(({ at }) => at < this.horizon)
    this.position = 0
  }
}

const isMatch = ({ before, after }: ReplayedChange, matches: NonNullable<LoadedRows['matches']>) =>
  [before, after].some((stored) => stored && matches(stored))

/** A malformed row counts as absent, as it does when a table is loaded. */
function parseChange(transition: RowTransition, { matches }: LoadedRows): ReplayedChange {
  const { hostname, table, key, at, changed } = transition
  const parse = (row: string | undefined) =>
    row === undefined ? undefined : parseStoredRow(hostname, { taken: at, changed, row })
  const before = parse(transition.before)
  const after = parse(transition.after)
  return {
    hostname,
    table: findTable(table)!,
    key,
    at,
    changed,
    before,
    after,
    isSearched: matches !== undefined,
  }
}
