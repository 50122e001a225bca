import type { LogEntry } from '../../model/protocol/batch.ts'
import type { HistoryGap } from '../../model/queries/store-reader.ts'
import { installJournal } from '../backup/journal.ts'
import { AgentRecords } from './agent-records.ts'
import { type Chunk, decodeChunk } from './chunk.ts'

/**
 * `entry` is the newest part of the log as it came. `piece` is all before that: one row for a while of one
 * table of one host (chunk.ts). `agent` is what was known of each agent itself, where that changed; the host
 * '' is the cluster. `gap` is when nobody here knows what happened.
 */
const SCHEMA = `
create table entry (id integer primary key, ms integer not null, n integer not null, host text not null,
  seq integer not null, changed integer not null, text text not null);
create unique index entry_at on entry (ms, n);
create index entry_of on entry (host, id);
create table piece (id integer primary key, host text not null, tbl text not null, ms integer not null,
  bytes blob not null);
create index piece_of on piece (host, tbl, ms, id);
create table agent (host text not null, ms integer not null, record text not null, primary key (host, ms))
  without rowid;
create table gap (ms integer primary key, until integer not null, why text not null);
create table mark (name text primary key, value text not null) without rowid;
`

/** An entry of the log, as it is kept until it is older than any change of master can take back. */
export type StoredLogEntry = Pick<LogEntry, 'id' | 'host' | 'seq' | 'changed' | 'text'>

/** A piece as it is written; `ms` is when it begins. */
export interface EncodedChunk {
  readonly host: string
  readonly table: string
  readonly ms: number
  readonly bytes: Uint8Array
}

/** The same with its number in the file. */
export interface StoredChunk extends EncodedChunk {
  readonly id: number
}

/**
 * The file in which a server keeps the past: one process writes, others read. All in it is SQL with one
 * meaning each; what they mean together is in compactor.ts and snapshot-reader.ts.
 */
export class HistoryDb extends AgentRecords {
  /** Throws if it cannot be opened, or is no such file. */
  constructor(path: string, readOnly = false) {
    super(path, { readOnly, schema: SCHEMA })
    if (readOnly) return
    try {
      installJournal(this)
    } catch (error) {
      this.close()
      throw error
    }
  }

  /** What it takes of the disk. */
  bytes(): number {
    return this.pragma('page_count') * this.pragma('page_size')
  }

  appendEntry({ id, host, seq, changed, text }: StoredLogEntry): void {
    const [ms = 0, n = 0] = id.split('-').map(Number)
    this.run(
      'insert into entry (ms, n, host, seq, changed, text) values (?, ?, ?, ?, ?, ?)',
      ...[ms, n, host, seq, changed, text],
    )
  }

  /** The newest entries, the last first. */
  readNewestEntries(count: number, offset = 0): StoredLogEntry[] {
    return this.all('select * from entry order by id desc limit ? offset ?', count, offset).map(toLogEntry)
  }

  /** Forgets every entry after this one; undefined: all. */
  deleteEntriesAfter(id: string | undefined): void {
    const [ms = -1, n = -1] = id?.split('-').map(Number) ?? []
    this.run('delete from entry where (ms, n) > (?, ?)', ms, n)
  }

  /** The entries of a host up to a moment that name a table, or all tables; in order. */
  readTableEntries(host: string, table: string, until: number): StoredLogEntry[] {
    const rows = this.all(
      "select * from entry where host = ? and ms <= ? and (instr(text, ?) > 0 or text glob 'X*') order by id",
      ...[host, until, `\t${table}\t`],
    )
    return rows.map(toLogEntry)
  }

  /** The first entries of a host, up to a moment, until they have so many bytes. */
  readHostEntries(host: string, until: number, bytes = Number.POSITIVE_INFINITY): StoredLogEntry[] {
    const rows = this.iterate('select * from entry where host = ? and ms <= ? order by id', host, until)
    return takeUpToBytes(rows, toLogEntry, ({ text }) => text.length, bytes)
  }

  /** Forgets the entries of a host up to this one: they are in pieces now. */
  deleteCompactedEntries(host: string, upTo: string): void {
    const [ms = 0, n = 0] = upTo.split('-').map(Number)
    this.run('delete from entry where host = ? and (ms, n) <= (?, ?)', host, ms, n)
    this.setCompactedUntil(Math.max(ms, this.readCompactedUntil()))
  }

  /** The hosts with entries of before a moment: since when, and how many bytes. */
  listUncompactedHosts(
    ms: number,
  ): { readonly host: string; readonly bytes: number; readonly first: number }[] {
    const rows = this.all(
      `select host, sum(octet_length(text)) as bytes, min(ms) as first from entry where ms < ?
         group by host`,
      ms,
    )
    return rows.map(({ host, bytes, first }) => ({
      host: String(host),
      bytes: Number(bytes),
      first: Number(first),
    }))
  }

  /** The piece that a moment is in; undefined: there was no row of this table yet. */
  readChunkAt(host: string, table: string, at: number): Chunk | undefined {
    const [row] = this.all(
      'select id, bytes from piece where host = ? and tbl = ? and ms <= ? order by ms desc, id desc limit 1',
      ...[host, table, at],
    )
    return row ? decodeChunk(row.bytes as Uint8Array, Number(row.id)) : undefined
  }

  /** The pieces that begin after one moment, up to another, in order. They may not all fit in memory. */
  *readChunksBetween(
    host: string,
    table: string,
    from: number,
    to: number,
  ): Generator<{ ms: number; piece: Chunk }> {
    for (const { id, ms, bytes } of this.readStoredChunksBetween(host, table, from, to))
      yield { ms, piece: decodeChunk(bytes, id) }
  }

  /** The same as they are kept. */
  *readStoredChunksBetween(host: string, table: string, from: number, to: number): Generator<StoredChunk> {
    const rows = this.iterate(
      'select * from piece where host = ? and tbl = ? and ms > ? and ms <= ? order by ms, id',
      ...[host, table, from, to],
    )
    for (const row of rows) yield toStoredChunk(row)
  }

  /** Those of all hosts whose numbers follow this one, until they have so many bytes. */
  readChunksAfterId(id: number, bytes: number): StoredChunk[] {
    const rows = this.iterate('select * from piece where id > ? order by id', id)
    return takeUpToBytes(rows, toStoredChunk, (chunk) => chunk.bytes.length, bytes)
  }

  /** When the next piece of its table begins; undefined: it is the newest. */
  readChunkEnd({ id, host, table, ms }: StoredChunk): number | undefined {
    const sql = 'select min(ms) as ms from piece where host = ? and tbl = ? and (ms, id) > (?, ?)'
    const [{ ms: end } = {}] = this.all(sql, host, table, ms, id)
    return typeof end === 'number' ? end : undefined
  }

  deleteChunk(id: number): void {
    this.run('delete from piece where id = ?', id)
  }

  /** @param bytes as `packed` makes them */
  addChunk({ host, table, ms, bytes }: EncodedChunk): void {
    this.run('insert into piece (host, tbl, ms, bytes) values (?, ?, ?, ?)', host, table, ms, bytes)
  }

  /** Puts other bytes into the piece that a moment is in; it begins when it did. */
  replaceChunk({ host, table, ms, bytes }: EncodedChunk): void {
    this.run(
      `update piece set bytes = ? where id = (select id from piece where host = ? and tbl = ? and ms <= ?
         order by ms desc, id desc limit 1)`,
      ...[bytes, host, table, ms],
    )
  }

  /** Forgets the pieces of a table that begin in a while. */
  deleteChunks(host: string, table: string, { from, until }: Pick<HistoryGap, 'from' | 'until'>): void {
    this.run('delete from piece where host = ? and tbl = ? and ms >= ? and ms < ?', host, table, from, until)
  }

  /** Whether a piece of this table begins after a moment, up to another. */
  hasChunkAfter(host: string, table: string, at: number, to = Number.MAX_SAFE_INTEGER): boolean {
    const sql = 'select 1 from piece where host = ? and tbl = ? and ms > ? and ms <= ? limit 1'
    return this.all(sql, host, table, at, to).length > 0
  }

  /** How many bytes the pieces of these tables have, the newest first. */
  *readChunkSizes(tables: readonly string[]): Generator<{ readonly ms: number; readonly bytes: number }> {
    const sql = `select ms, length(bytes) as size from piece where tbl in (select value from json_each(?))
      order by ms desc`
    for (const { ms, size } of this.iterate(sql, JSON.stringify(tables)))
      yield { ms: Number(ms), bytes: Number(size) }
  }

  /** How many bytes those of each table have together. */
  readTableSizes(): { readonly table: string; readonly bytes: number }[] {
    const rows = this.all('select tbl, sum(length(bytes)) as size from piece group by tbl')
    return rows.map(({ tbl, size }) => ({ table: String(tbl), bytes: Number(size) }))
  }

  /** The tables of which a host has, or had, rows in pieces. */
  listTables(host: string): string[] {
    return this.all('select distinct tbl from piece where host = ?', host).map(({ tbl }) => String(tbl))
  }

  /** The hosts and tables that have a past. */
  listSeries(): { readonly host: string; readonly table: string }[] {
    const rows = this.all('select distinct host, tbl from piece')
    return rows.map(({ host, tbl }) => ({ host: String(host), table: String(tbl) }))
  }

  /** The first name after this one under which there is anything; undefined: there is none. */
  findNextHost(after: string): string | undefined {
    const first = (table: string) => `select min(host) as host from ${table} where host > ?`
    const sql = `select min(host) as host from (${['agent', 'piece', 'entry'].map(first).join(' union all ')})`
    const [{ host } = {}] = this.all(sql, after, after, after)
    return typeof host === 'string' ? host : undefined
  }

  /** Under which names there is something of the servers themselves, that is of no agent. */
  listServerNames(): string[] {
    // From name to name by the index: there may be millions of entries.
    const rows = this.all(
      `with recursive known(host) as (select min(host) from entry union all
         select (select min(host) from entry where host > known.host) from known where known.host is not null)
       select host from known where host is not null
         and not exists (select 1 from agent where agent.host = known.host)
       union select host from piece where tbl = 'cluster'`,
    )
    return rows.map(({ host }) => String(host))
  }
}

/** What is made of the first rows, until that has so many bytes. */
function takeUpToBytes<T>(
  rows: Iterable<Record<string, unknown>>,
  convert: (row: Record<string, unknown>) => T,
  measure: (item: T) => number,
  bytes: number,
): T[] {
  const items: T[] = []
  let size = 0
  for (const row of rows) {
    const item = convert(row)
    items.push(item)
    size += measure(item)
    if (size >= bytes) break
  }
  return items
}

function toStoredChunk({ id, host, tbl, ms, bytes }: Record<string, unknown>): StoredChunk {
  return {
    id: Number(id),
    host: String(host),
    table: String(tbl),
    ms: Number(ms),
    bytes: bytes as Uint8Array,
  }
}

function toLogEntry({ ms, n, host, seq, changed, text }: Record<string, unknown>): StoredLogEntry {
  return {
    id: `${ms}-${n}`,
    host: String(host),
    seq: Number(seq),
    changed: Number(changed),
    text: String(text),
  }
}
