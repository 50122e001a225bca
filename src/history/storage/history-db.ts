import type { ChangeLogEntry } from '../../protocol/core/batch.ts'
import { AgentStatusHistory } from './agent-status-history.ts'
import { installChangeJournal } from './backup-change-journal.ts'
import { ChunkDecoder, CorruptChunkError, type HistoryChunk, type RowKeyFilter } from './chunk.ts'
import { type GapRange, HistoryMetadata, type HostTableSeries } from './coverage-metadata.ts'
import { SqliteDatabase } from './sqlite.ts'
import { TableEnds } from './table-ends.ts'

/**
 * `entry` holds the newest log entries verbatim. `piece` holds everything older as chunks (chunk.ts). `agent`
 * holds agent status records, `gap` the time ranges without history, and `mark` key-value metadata.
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

/** SQLite searches an entry once for each table. For more tables, it is faster to parse every entry. */
const MAX_SEARCHED_TABLES = 12

/** A log entry, stored verbatim until no failover can discard it. */
export type StoredLogEntry = Pick<ChangeLogEntry, 'id' | 'host' | 'seq' | 'changed' | 'text'>

/** A compressed chunk. `ms` is its start time. */
export interface EncodedChunk extends HostTableSeries {
  readonly ms: number
  readonly bytes: Uint8Array
}

export interface StoredChunk extends EncodedChunk {
  readonly id: number
}

/**
 * A server's history database, with one writer process and many readers. Its own methods access log entries
 * and chunks. All its parts share one connection, so a transaction on `sql` covers them all.
 */
export class HistoryDb {
  readonly sql: SqliteDatabase
  readonly metadata: HistoryMetadata
  readonly agents: AgentStatusHistory
  readonly tableEnds: TableEnds

  /** Throws if the file cannot be opened or is not a history database. */
  constructor(path: string, readOnly = false) {
    this.sql = new SqliteDatabase(path, readOnly, SCHEMA)
    this.metadata = new HistoryMetadata(this.sql)
    this.agents = new AgentStatusHistory(this.sql)
    try {
      this.tableEnds = new TableEnds(this.sql)
      if (readOnly) return
      installChangeJournal(this.sql)
      this.tableEnds.install()
    } catch (error) {
      this.close()
      throw error
    }
  }

  close(): void {
    this.sql.close()
  }

  /** The file size. */
  bytes(): number {
    return this.sql.pragma('page_count') * this.sql.pragma('page_size')
  }

  appendEntry({ id, host, seq, changed, text }: StoredLogEntry): void {
    const [ms = 0, n = 0] = id.split('-').map(Number)
    const query = 'insert into entry (ms, n, host, seq, changed, text) values (?, ?, ?, ?, ?, ?)'
    this.sql.run(query, ms, n, host, seq, changed, text)
  }

  /** Newest first. */
  readNewestEntries(count: number, offset = 0): StoredLogEntry[] {
    return this.sql.all('select * from entry order by id desc limit ? offset ?', count, offset).map(toEntry)
  }

  deleteEntriesAfter(id: string): void {
    const [ms = 0, n = 0] = id.split('-').map(Number)
    this.sql.run('delete from entry where (ms, n) > (?, ?)', ms, n)
  }

  /** Returns a host's entries up to `until` that may affect some tables, in log order. */
  readTableEntries(host: string, tables: readonly string[], until: number): StoredLogEntry[] {
    if (tables.length === 0) return []
    if (tables.length > MAX_SEARCHED_TABLES) return this.readHostEntries(host, until)
    const searches = tables.map(() => 'instr(text, ?) > 0').join(' or ')
    const rows = this.sql.all(
      `select * from entry where host = ? and ms <= ? and (${searches} or text glob 'X*') order by id`,
      ...[host, until, ...tables.map((table) => `\t${table}\t`)],
    )
    return rows.map(toEntry)
  }

  /** True if a host has an uncompacted entry in (from, to]. */
  hasEntryBetween(host: string, from: number, to: number): boolean {
    // The plus signs keep SQLite from using the index on time, which covers all hosts.
    const query = 'select 1 from entry where host = ? and +ms > ? and +ms <= ? limit 1'
    return this.sql.all(query, host, from, to).length > 0
  }

  /** Returns a host's oldest entries up to `until`, stopping once they reach `bytes`. */
  readHostEntries(host: string, until: number, bytes = Number.POSITIVE_INFINITY): StoredLogEntry[] {
    const rows = this.sql.iterate('select * from entry where host = ? and ms <= ? order by id', host, until)
    return takeUpToBytes(rows, toEntry, ({ text }) => text.length, bytes)
  }

  /** Deletes a host's entries up to and including this ID, and advances the compaction time. */
  deleteCompactedEntries(host: string, upTo: string): void {
    const [ms = 0, n = 0] = upTo.split('-').map(Number)
    this.sql.run('delete from entry where host = ? and (ms, n) <= (?, ?)', host, ms, n)
    this.metadata.setCompactedUntil(Math.max(ms, this.metadata.readCompactedUntil()))
  }

  /** Returns the hosts with entries before `ms`, with the size and first timestamp of those entries. */
  listUncompactedHosts(ms: number): { host: string; bytes: number; first: number }[] {
    const query = `select host, sum(octet_length(text)) as bytes, min(ms) as first from entry where ms < ?
      group by host`
    const rows = this.sql.all(query, ms)
    return rows.map((row) => ({ host: String(row.host), bytes: Number(row.bytes), first: Number(row.first) }))
  }

  /** Returns the chunk that covers `at`; undefined if the table had no rows yet. */
  readChunkAt(host: string, table: string, at: number): HistoryChunk | undefined {
    return this.openChunkAt(host, table, at)?.decode()
  }

  /** Like `readChunkAt`, for callers that need only part of the chunk. */
  openChunkAt(host: string, table: string, at: number): ChunkDecoder | undefined {
    const [row] = this.sql.all(
      'select id, bytes from piece where host = ? and tbl = ? and ms <= ? order by ms desc, id desc limit 1',
      ...[host, table, at],
    )
    return row ? new ChunkDecoder(row.bytes as Uint8Array, Number(row.id)) : undefined
  }

  /** Yields the chunks that start in (from, to] one at a time, because they may not all fit in memory. */
  *readChunksBetween(host: string, table: string, from: number, to: number, isWanted?: RowKeyFilter) {
    for (const { id, ms, bytes } of this.readStoredChunksBetween(host, table, from, to))
      yield { ms, chunk: new ChunkDecoder(bytes, id).decode(isWanted) }
  }

  /** Like `readChunksBetween`, without decoding. */
  *readStoredChunksBetween(host: string, table: string, from: number, to: number): Generator<StoredChunk> {
    const rows = this.sql.iterate(
      'select * from piece where host = ? and tbl = ? and ms > ? and ms <= ? order by ms, id',
      ...[host, table, from, to],
    )
    for (const row of rows) yield toStoredChunk(row)
  }

  /** Returns the chunks of all hosts in ID order, stopping once they reach `bytes`. */
  readChunksAfterId(id: number, bytes: number): StoredChunk[] {
    const rows = this.sql.iterate('select * from piece where id > ? order by id', id)
    return takeUpToBytes(rows, toStoredChunk, (chunk) => chunk.bytes.length, bytes)
  }

  /** Returns the start of the table's next chunk; undefined for the newest. */
  readChunkEnd({ id, host, table, ms }: StoredChunk): number | undefined {
    const query = 'select min(ms) as ms from piece where host = ? and tbl = ? and (ms, id) > (?, ?)'
    const [{ ms: end } = {}] = this.sql.all(query, host, table, ms, id)
    return typeof end === 'number' ? end : undefined
  }

  deleteChunk(id: number): void {
    this.sql.run('delete from piece where id = ?', id)
  }

  addChunk({ host, table, ms, bytes }: EncodedChunk): void {
    this.sql.run('insert into piece (host, tbl, ms, bytes) values (?, ?, ?, ?)', host, table, ms, bytes)
    this.recordTableEnd(host, table)
  }

  /** Replaces the contents of the chunk that covers `ms`. Its start time is unchanged. */
  replaceChunk({ host, table, ms, bytes }: EncodedChunk): void {
    this.sql.run(
      `update piece set bytes = ? where id = (select id from piece where host = ? and tbl = ? and ms <= ?
         order by ms desc, id desc limit 1)`,
      ...[bytes, host, table, ms],
    )
    this.recordTableEnd(host, table)
  }

  /** Records when the newest chunk of a table ends, unless that is known or the chunk is corrupt. */
  recordTableEnd(host: string, table: string): void {
    if (this.tableEnds.has(host, table)) return
    const query = 'select ms, bytes from piece where host = ? and tbl = ? order by ms desc, id desc limit 1'
    const [newest] = this.sql.all(query, host, table)
    if (!newest) return
    try {
      const lastChange = new ChunkDecoder(newest.bytes as Uint8Array).findLastChangeTime()
      this.tableEnds.set(host, table, Math.max(Number(newest.ms), lastChange))
    } catch (error) {
      if (!(error instanceof CorruptChunkError)) throw error
    }
  }

  /** Deletes the chunks of a table that start in the range. */
  deleteChunks(host: string, table: string, { from, until }: GapRange): void {
    const query = 'delete from piece where host = ? and tbl = ? and ms >= ? and ms < ?'
    this.sql.run(query, host, table, from, until)
  }

  /** True if a chunk of the table starts in (at, to]. */
  hasChunkAfter(host: string, table: string, at: number, to = Number.MAX_SAFE_INTEGER): boolean {
    const query = 'select 1 from piece where host = ? and tbl = ? and ms > ? and ms <= ? limit 1'
    return this.sql.all(query, host, table, at, to).length > 0
  }

  /** Newest first. */
  *readChunkSizes(tables: readonly string[]): Generator<{ readonly ms: number; readonly bytes: number }> {
    const query = `select ms, length(bytes) as size from piece where tbl in (select value from json_each(?))
      order by ms desc`
    for (const { ms, size } of this.sql.iterate(query, JSON.stringify(tables)))
      yield { ms: Number(ms), bytes: Number(size) }
  }

  readTableSizes(): { readonly table: string; readonly bytes: number }[] {
    const rows = this.sql.all('select tbl, sum(length(bytes)) as size from piece group by tbl')
    return rows.map(({ tbl, size }) => ({ table: String(tbl), bytes: Number(size) }))
  }

  /** Returns the tables for which a host has chunks. */
  listTables(host: string): string[] {
    return this.sql.all('select distinct tbl from piece where host = ?', host).map(({ tbl }) => String(tbl))
  }

  /** Returns every host and table pair that has chunks. */
  listSeries(): HostTableSeries[] {
    const rows = this.sql.all('select distinct host, tbl from piece')
    return rows.map(({ host, tbl }) => ({ host: String(host), table: String(tbl) }))
  }

  /** Returns the next hostname, in sort order, that has any data. */
  findNextHost(after: string): string | undefined {
    const first = (table: string) => `select min(host) as host from ${table} where host > ?`
    const query = `select min(host) as host from (${['agent', 'piece', 'entry'].map(first).join(' union all ')})`
    const [{ host } = {}] = this.sql.all(query, after, after, after)
    return typeof host === 'string' ? host : undefined
  }

  /** Returns the names under which servers, rather than agents, have recorded data. */
  listServerNames(): string[] {
    // Skip-scan the index: there may be millions of entries.
    const rows = this.sql.all(
      `with recursive known(host) as (select min(host) from entry union all
         select (select min(host) from entry where host > known.host) from known where known.host is not null)
       select host from known where host is not null
         and not exists (select 1 from agent where agent.host = known.host)
       union select host from piece where tbl = 'cluster'`,
    )
    return rows.map(({ host }) => String(host))
  }
}

/** The database holds the history of a different cluster. */
export class ClusterMismatchError extends Error {}

/** So many chunks are corrupt that the file cannot be trusted. */
export class CorruptFileError extends Error {}

/** Converts rows until their total size reaches `bytes`. */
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
  return { id: Number(id), host: `${host}`, table: `${tbl}`, ms: Number(ms), bytes: bytes as Uint8Array }
}

function toEntry({ ms, n, host, seq, changed, text }: Record<string, unknown>): StoredLogEntry {
  return { id: `${ms}-${n}`, host: `${host}`, seq: Number(seq), changed: Number(changed), text: `${text}` }
}
