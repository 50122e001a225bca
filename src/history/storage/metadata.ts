import type { HistoryGap } from '../../model/queries/store-reader.ts'
import type { LimitOverrides } from '../../model/settings/limits.ts'
import { SqliteDatabase } from './sqlite.ts'

/** How far the past is known, and of which line of the log. */
export interface HistoryCheckpoint {
  /** The id of the newest entry that was taken. */
  readonly cursor: string
  readonly replid: string
  /** What the store says of the last restore, '' if there was none. */
  readonly restored: string
  /** The tables of which rows are kept. */
  readonly tables: string
  /** Everything up to this moment is here; ms since the epoch. */
  readonly until: number
  /** Of which store it is; undefined: nobody has said it yet. */
  readonly store?: string
}

/** A while of one table of one host of which nothing is known, as its piece was damaged (scrub.ts). */
export interface CorruptRange extends Pick<HistoryGap, 'from' | 'until'> {
  readonly host: string
  readonly table: string
}

/** The end of the damage of a newest piece, until the past has begun again with the rows of now. */
export const OPEN_END = Number.MAX_SAFE_INTEGER
/** A file keeps so many at most. */
export const MAX_CORRUPT_RANGES = 1000

/** What the file of the past says of itself: of which time it knows what. Times in ms since the epoch. */
export class HistoryMetadata extends SqliteDatabase {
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

  /** Since when there is a past at all. */
  readStartTime(): number | undefined {
    return this.readNumber('begin')
  }

  setStartTime(ms: number): void {
    this.setValue('begin', String(ms))
  }

  /** How much of it is to be kept, as of the last look. */
  readLimits(): LimitOverrides {
    return JSON.parse(this.readValue('limits') ?? '{}') as LimitOverrides
  }

  setLimits(limits: LimitOverrides): void {
    this.setValue('limits', JSON.stringify(limits))
  }

  /** The tables of which less is kept than of others, and since when that is there. */
  readTableCutoffs(): { readonly table: string; readonly since: number }[] {
    const rows = this.all("select substr(name, 7) as tbl, value from mark where name glob 'table:*'")
    return rows.map(({ tbl, value }) => ({ table: String(tbl), since: Number(value) }))
  }

  setTableCutoff(table: string, ms: number): void {
    this.setValue(`table:${table}`, String(ms))
  }

  /** Since when the rows of a host are kept, by table: what was before is forgotten, and not unchanged. */
  readRetentionStart(host: string): (table: string) => number {
    const hostCutoff = this.readNumber(`since:${host}`) ?? 0
    const tables = new Map(this.readTableCutoffs().map(({ table, since }) => [table, since]))
    return (table) => Math.max(hostCutoff, tables.get(table) ?? 0)
  }

  /** Of before this moment there may be entries in pieces, which are not taken back. */
  readCompactedUntil(): number {
    return this.readNumber('sealed') ?? 0
  }

  protected setCompactedUntil(ms: number): void {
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

  /** What is being fetched from another server, as `Backfill` left it; undefined: nothing. */
  readTransfer(): string | undefined {
    return this.readValue('fetching')
  }

  setTransfer(text: string | undefined): void {
    if (text === undefined) this.run("delete from mark where name = 'fetching'")
    else this.setValue('fetching', text)
  }

  readGaps(): HistoryGap[] {
    const rows = this.all('select ms, until, why from gap order by ms')
    return rows.map(({ ms, until, why }) => ({ from: Number(ms), until: Number(until), why: String(why) }))
  }

  addGap({ from, until, why }: HistoryGap): void {
    this.run('insert or replace into gap values (?, ?, ?)', from, until, why)
  }

  deleteGap({ from }: Pick<HistoryGap, 'from'>): void {
    this.run('delete from gap where ms = ?', from)
  }

  readCorruptRanges(): CorruptRange[] {
    return JSON.parse(this.readValue('damages') ?? '[]') as CorruptRange[]
  }

  setCorruptRanges(ranges: readonly CorruptRange[]): void {
    this.setValue('damages', JSON.stringify(ranges))
  }

  /** Of which whiles something is not known: of all rows, or of one table of one host. */
  readUnknownRanges(): HistoryGap[] {
    const end = this.readCheckpoint()?.until ?? 0
    const corrupt = this.readCorruptRanges().map(({ host, table, from, until }) => {
      const why = `the history of table ${table} of ${host} is corrupt`
      return { from, until: Math.min(until, Math.max(from, end)), why }
    })
    return [...this.readGaps(), ...corrupt]
  }

  /** As `keptSince`, and since when nothing of it is damaged, up to a moment. */
  readIntactStart(host: string, to: number): (table: string) => number {
    const retentionStart = this.readRetentionStart(host)
    const corruptRanges = this.readCorruptRanges().filter((range) => range.host === host && range.from < to)
    const ends = (table: string) =>
      corruptRanges.flatMap((range) => (range.table === table ? Math.min(range.until, to) : []))
    return (table) => Math.max(retentionStart(table), ...ends(table))
  }

  /** The hosts whose past was made shorter than that of the others, and since when it is there. */
  readHostCutoffs(): { readonly host: string; readonly since: number }[] {
    const rows = this.all("select substr(name, 7) as host, value from mark where name glob 'since:*'")
    return rows.map(({ host, value }) => ({ host: String(host), since: Number(value) }))
  }

  /** Never earlier than it was: what is forgotten does not come back. */
  setHostCutoff(host: string, since: number): void {
    const name = `since:${host}`
    this.setValue(name, String(Math.max(since, this.readNumber(name) ?? 0)))
  }

  private readValue(name: string): string | undefined {
    const [row] = this.all('select value from mark where name = ?', name)
    return row && String(row.value)
  }

  private readNumber(name: string): number | undefined {
    const value = this.readValue(name)
    return value === undefined ? undefined : Number(value)
  }

  private setValue(name: string, value: string): void {
    this.run('insert or replace into mark values (?, ?)', name, value)
  }
}
