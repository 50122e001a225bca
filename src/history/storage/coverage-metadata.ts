import type { HistoryGap } from '../../protocol/read-model.ts'
import type { LimitOverrides } from '../../protocol/values/limits.ts'
import type { SqliteDatabase } from './sqlite.ts'

/** How far the log has been consumed. The property names are stored as keys of the `mark` table. */
export interface HistoryCheckpoint {
  /** The ID of the newest consumed entry. */
  readonly cursor: string
  readonly replid: string
  /** The store's record of its last restore; '' if there was none. */
  readonly restored: string
  /** The recorded tables, separated by spaces. */
  readonly tables: string
  /** The history is complete up to this time, in ms since the epoch. */
  readonly until: number
  /** Identifies the store that the history belongs to; absent until first recorded. */
  readonly store?: string
}

/** One table of one host. */
export interface HostTableSeries {
  readonly host: string
  readonly table: string
}

export type GapRange = Pick<HistoryGap, 'from' | 'until'>

/** A time range that was lost to a corrupt chunk (chunk-scrubber.ts). */
export interface CorruptRange extends HostTableSeries, GapRange {}

/** The `until` of a corrupt range in a table's newest chunk, until a new baseline closes it. */
export const OPEN_RANGE_END = Number.MAX_SAFE_INTEGER
export const MAX_CORRUPT_RANGES = 1000

/** The `mark` and `gap` tables: which time ranges the history covers. Times are in ms since the epoch. */
export class HistoryMetadata {
  private readonly sql: SqliteDatabase

  constructor(sql: SqliteDatabase) {
    this.sql = sql
  }

  readCheckpoint(): HistoryCheckpoint | undefined {
    const cursor = this.readValue('cursor')
    if (cursor === undefined) return undefined
    const store = this.readValue('store')
    return {
      cursor,
      replid: this.readValue('replid') ?? '',
      restored: this.readValue('restored') ?? '',
      tables: this.readValue('tables') ?? '',
      until: Number(this.readValue('until') ?? 0),
      ...(store === undefined ? {} : { store }),
    }
  }

  setCheckpoint(checkpoint: HistoryCheckpoint): void {
    for (const [name, value] of Object.entries(checkpoint)) this.setValue(name, String(value))
  }

  readStartTime(): number | undefined {
    return this.readNumber('begin')
  }

  setStartTime(ms: number): void {
    this.setValue('begin', String(ms))
  }

  /** Returns the retention limits as last copied from the store. */
  readLimits(): LimitOverrides {
    return JSON.parse(this.readValue('limits') ?? '{}') as LimitOverrides
  }

  setLimits(limits: LimitOverrides): void {
    this.setValue('limits', JSON.stringify(limits))
  }

  /** Returns the tables with a shorter retention than the rest, and where their history starts. */
  readTableCutoffs(): { readonly table: string; readonly since: number }[] {
    const rows = this.sql.all("select substr(name, 7) as tbl, value from mark where name glob 'table:*'")
    return rows.map(({ tbl, value }) => ({ table: String(tbl), since: Number(value) }))
  }

  setTableCutoff(table: string, ms: number): void {
    this.setValue(`table:${table}`, String(ms))
  }

  /** Returns where a host's history starts, per table. Earlier state is unknown, not unchanged. */
  readRetentionStart(host: string): (table: string) => number {
    const hostCutoff = this.readNumber(`since:${host}`) ?? 0
    const tables = new Map(this.readTableCutoffs().map(({ table, since }) => [table, since]))
    return (table) => Math.max(hostCutoff, tables.get(table) ?? 0)
  }

  /** Entries before this time may be in chunks and can no longer be discarded. */
  readCompactedUntil(): number {
    return this.readNumber('sealed') ?? 0
  }

  setCompactedUntil(ms: number): void {
    this.setValue('sealed', String(ms))
  }

  /** Identifies this database in backups. Undefined until a release with history backups has opened it. */
  readId(): string | undefined {
    return this.readValue('id')
  }

  /** The end of the newest history that was imported from a backup. */
  readRestoredUntil(): number | undefined {
    return this.readNumber('restored-until')
  }

  setRestoredUntil(ms: number): void {
    this.setValue('restored-until', String(Math.max(ms, this.readRestoredUntil() ?? 0)))
  }

  /** Returns the backfill transfer in progress, as JSON. */
  readTransfer(): string | undefined {
    return this.readValue('fetching')
  }

  setTransfer(text: string | undefined): void {
    if (text === undefined) this.sql.run("delete from mark where name = 'fetching'")
    else this.setValue('fetching', text)
  }

  /** Returns the recent steps of the master's clock, as JSON (ingest/clock-step.ts). */
  readClockState(): string | undefined {
    return this.readValue('clock')
  }

  setClockState(text: string): void {
    this.setValue('clock', text)
  }

  /** Replaces the start, the cutoffs and the other values that are times, except for the checkpoint. */
  moveTimes(move: (ms: number) => number): void {
    const rows = this.sql.all(
      `select name, value from mark
       where name in ('begin', 'sealed', 'restored-until') or name glob 'since:*' or name glob 'table:*'`,
    )
    for (const { name, value } of rows) this.setValue(String(name), String(move(Number(value))))
  }

  readGaps(): HistoryGap[] {
    const rows = this.sql.all('select ms, until, why from gap order by ms')
    return rows.map(({ ms, until, why }) => ({ from: Number(ms), until: Number(until), why: String(why) }))
  }

  addGap({ from, until, why }: HistoryGap): void {
    this.sql.run('insert or replace into gap values (?, ?, ?)', from, until, why)
  }

  deleteGap({ from }: Pick<HistoryGap, 'from'>): void {
    this.sql.run('delete from gap where ms = ?', from)
  }

  readCorruptRanges(): CorruptRange[] {
    return JSON.parse(this.readValue('damages') ?? '[]') as CorruptRange[]
  }

  readCorruptRangesAt(at: number): CorruptRange[] {
    return this.readCorruptRanges().filter(({ from, until }) => from <= at && at < until)
  }

  setCorruptRanges(ranges: readonly CorruptRange[]): void {
    this.setValue('damages', JSON.stringify(ranges))
  }

  /** Returns the gaps and the corrupt ranges. */
  readUnknownRanges(): HistoryGap[] {
    const end = this.readCheckpoint()?.until ?? 0
    const corrupt = this.readCorruptRanges().map(({ host, table, from, until }) => {
      const why = `the history of table ${table} of ${host} is corrupt`
      return { from, until: Math.min(until, Math.max(from, end)), why }
    })
    return [...this.readGaps(), ...corrupt]
  }

  /** Like `readRetentionStart`, but also starts after the last corrupt range before `to`. */
  readIntactStart(host: string, to: number): (table: string) => number {
    const retentionStart = this.readRetentionStart(host)
    const corruptRanges = this.readCorruptRanges().filter((range) => range.host === host && range.from < to)
    const ends = (table: string) =>
      corruptRanges.flatMap((range) => (range.table === table ? Math.min(range.until, to) : []))
    return (table) => Math.max(retentionStart(table), ...ends(table))
  }

  /** Returns the hosts pruned by the size limit, and where their history starts. */
  readHostCutoffs(): { readonly host: string; readonly since: number }[] {
    const rows = this.sql.all("select substr(name, 7) as host, value from mark where name glob 'since:*'")
    return rows.map(({ host, value }) => ({ host: String(host), since: Number(value) }))
  }

  /** A cutoff never moves back, because pruned data does not return. */
  setHostCutoff(host: string, since: number): void {
    const name = `since:${host}`
    this.setValue(name, String(Math.max(since, this.readNumber(name) ?? 0)))
  }

  private readValue(name: string): string | undefined {
    const [row] = this.sql.all('select value from mark where name = ?', name)
    return row && String(row.value)
  }

  private readNumber(name: string): number | undefined {
    const value = this.readValue(name)
    return value === undefined ? undefined : Number(value)
  }

  private setValue(name: string, value: string): void {
    this.sql.run('insert or replace into mark values (?, ?)', name, value)
  }
}
