import type { HistoryGap } from '../../model/queries/store-reader.ts'
import type { LimitOverrides } from '../../model/settings/limits.ts'
import { Database } from './sqlite.ts'

/** How far the past is known, and of which line of the log. */
export interface Marks {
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
export interface Damage extends Pick<HistoryGap, 'from' | 'until'> {
  readonly host: string
  readonly table: string
}

/** The end of the damage of a newest piece, until the past has begun again with the rows of now. */
export const OPEN = Number.MAX_SAFE_INTEGER
/** A file keeps so many at most. */
export const MOST_DAMAGES = 1000

/** What the file of the past says of itself: of which time it knows what. Times in ms since the epoch. */
export class Ledger extends Database {
  marks(): Marks | undefined {
    const cursor = this.mark('cursor')
    if (cursor === undefined) return undefined
    const store = this.mark('store')
    return {
      cursor,
      replid: this.mark('replid') ?? '',
      restored: this.mark('restored') ?? '',
      tables: this.mark('tables') ?? '',
      until: Number(this.mark('until') ?? 0),
      ...(store === undefined ? {} : { store }),
    }
  }

  setMarks(marks: Marks): void {
    for (const [name, value] of Object.entries(marks)) this.setMark(name, String(value))
  }

  /** Since when there is a past at all. */
  begin(): number | undefined {
    return this.numberOf('begin')
  }

  setBegin(ms: number): void {
    this.setMark('begin', String(ms))
  }

  /** How much of it is to be kept, as of the last look. */
  limits(): LimitOverrides {
    return JSON.parse(this.mark('limits') ?? '{}') as LimitOverrides
  }

  setLimits(limits: LimitOverrides): void {
    this.setMark('limits', JSON.stringify(limits))
  }

  /** The tables of which less is kept than of others, and since when that is there. */
  tablesSince(): { readonly table: string; readonly since: number }[] {
    const rows = this.all("select substr(name, 7) as tbl, value from mark where name glob 'table:*'")
    return rows.map(({ tbl, value }) => ({ table: String(tbl), since: Number(value) }))
  }

  setTableSince(table: string, ms: number): void {
    this.setMark(`table:${table}`, String(ms))
  }

  /** Since when the rows of a host are kept, by table: what was before is forgotten, and not unchanged. */
  keptSince(host: string): (table: string) => number {
    const ofHost = this.numberOf(`since:${host}`) ?? 0
    const tables = new Map(this.tablesSince().map(({ table, since }) => [table, since]))
    return (table) => Math.max(ofHost, tables.get(table) ?? 0)
  }

  /** Of before this moment there may be entries in pieces, which are not taken back. */
  sealed(): number {
    return this.numberOf('sealed') ?? 0
  }

  protected setSealed(ms: number): void {
    this.setMark('sealed', String(ms))
  }

  /** Identifies this database in backups. Undefined until a release with history backups has opened it. */
  id(): string | undefined {
    return this.mark('id')
  }

  /** The end of the newest history that was imported from a backup. */
  restoredUntil(): number | undefined {
    return this.numberOf('restored-until')
  }

  setRestoredUntil(ms: number): void {
    this.setMark('restored-until', String(Math.max(ms, this.restoredUntil() ?? 0)))
  }

  /** What is being fetched from another server, as `Backfill` left it; undefined: nothing. */
  fetching(): string | undefined {
    return this.mark('fetching')
  }

  setFetching(text: string | undefined): void {
    if (text === undefined) this.run("delete from mark where name = 'fetching'")
    else this.setMark('fetching', text)
  }

  gaps(): HistoryGap[] {
    const rows = this.all('select ms, until, why from gap order by ms')
    return rows.map(({ ms, until, why }) => ({ from: Number(ms), until: Number(until), why: String(why) }))
  }

  addGap({ from, until, why }: HistoryGap): void {
    this.run('insert or replace into gap values (?, ?, ?)', from, until, why)
  }

  dropGap({ from }: Pick<HistoryGap, 'from'>): void {
    this.run('delete from gap where ms = ?', from)
  }

  damages(): Damage[] {
    return JSON.parse(this.mark('damages') ?? '[]') as Damage[]
  }

  setDamages(all: readonly Damage[]): void {
    this.setMark('damages', JSON.stringify(all))
  }

  /** Of which whiles something is not known: of all rows, or of one table of one host. */
  unknown(): HistoryGap[] {
    const end = this.marks()?.until ?? 0
    const damaged = this.damages().map(({ host, table, from, until }) => {
      const why = `what it kept of the table ${table} of ${host} was damaged`
      return { from, until: Math.min(until, Math.max(from, end)), why }
    })
    return [...this.gaps(), ...damaged]
  }

  /** As `keptSince`, and since when nothing of it is damaged, up to a moment. */
  wholeSince(host: string, to: number): (table: string) => number {
    const keptSince = this.keptSince(host)
    const damages = this.damages().filter((one) => one.host === host && one.from < to)
    const ends = (table: string) =>
      damages.flatMap((one) => (one.table === table ? Math.min(one.until, to) : []))
    return (table) => Math.max(keptSince(table), ...ends(table))
  }

  /** The hosts whose past was made shorter than that of the others, and since when it is there. */
  shortened(): { readonly host: string; readonly since: number }[] {
    const rows = this.all("select substr(name, 7) as host, value from mark where name glob 'since:*'")
    return rows.map(({ host, value }) => ({ host: String(host), since: Number(value) }))
  }

  /** Never earlier than it was: what is forgotten does not come back. */
  setShortened(host: string, since: number): void {
    const name = `since:${host}`
    this.setMark(name, String(Math.max(since, this.numberOf(name) ?? 0)))
  }

  private mark(name: string): string | undefined {
    const [found] = this.all('select value from mark where name = ?', name)
    return found && String(found.value)
  }

  private numberOf(name: string): number | undefined {
    const value = this.mark(name)
    return value === undefined ? undefined : Number(value)
  }

  private setMark(name: string, value: string): void {
    this.run('insert or replace into mark values (?, ?)', name, value)
  }
}
