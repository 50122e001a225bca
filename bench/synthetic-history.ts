import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { RecordedAgentStatus } from '../src/history/ingest/agent-status-recorder.ts'
import { COMPACTION_DELAY_MS, compactHostLog, RECORDED_TABLE_LIST } from '../src/history/ingest/compactor.ts'
import { encodeChunk } from '../src/history/storage/chunk.ts'
import { HistoryDb } from '../src/history/storage/history-db.ts'
import { batchLineEncoders, parseBatchLine } from '../src/protocol/core/batch.ts'
import { PROTOCOL_VERSION } from '../src/protocol/core/version.ts'
import { formatRowKey, type Row } from '../src/tables/core/table.ts'
import { findTable } from '../src/tables/index.ts'
import type { NodeTables } from './clos.ts'
import { OBJECTS, type ObjectTable, objectRow } from './synthetic-node.ts'

const DAY_MS = 86_400_000
export const DAYS = 30
const CHANGES_PER_ENTRY = 5
/** The tables that change, weighted toward routes. */
const CHANGING_TABLES: readonly ObjectTable[] = ['route', 'route', 'route', 'neighbor', 'mac', 'link']

/** Hosts with distinct history; the others are copies. */
const DISTINCT_HOSTS = 100

const agent = (begin: number): RecordedAgentStatus => ({
  skew: 0,
  initialized: begin,
  info: {
    version: '0.1.0',
    protocol: PROTOCOL_VERSION,
    systemStart: begin,
    agentStart: begin,
    spooledBatches: 0,
    spooledBytes: 0,
    heartbeatMs: 30_000,
  },
})

/**
 * Writes a month of history, compacted daily as netq-history does.
 * @param changes per host
 * @returns bytes per host
 */
export function writeMonth(path: string, hosts: number, changes: number, now: number): number {
  mkdirSync(dirname(path), { recursive: true })
  const file = new HistoryDb(path)
  const begin = now - DAYS * DAY_MS
  file.metadata.setStartTime(begin)
  let bytes = 0
  for (let n = 1; n <= hosts; n++) {
    const host = `leaf${n}`
    file.agents.add(host, begin, JSON.stringify(agent(begin)))
    if (n <= DISTINCT_HOSTS) {
      writeHost(file, host, changes, begin)
      // Measure before copying: copies pack more tightly than data that grows day by day.
      bytes = file.bytes() / n
    } else
      file.sql.run(
        'insert into piece (host, tbl, ms, bytes) select ?, tbl, ms, bytes from piece where host = ?',
        ...[host, `leaf${((n - 1) % DISTINCT_HOSTS) + 1}`],
      )
  }
  closeHistory(file, now)
  return bytes
}

export interface SeededChange {
  readonly at: number
  readonly table: string
  readonly row: Row
  readonly isDeleted?: boolean
}

/** Writes a history that starts with the given tables, as a baseline of netq-history does. */
export class HistorySeeder {
  private readonly file: HistoryDb
  private readonly begin: number
  private seq = 0

  constructor(path: string, begin: number) {
    mkdirSync(dirname(path), { recursive: true })
    this.file = new HistoryDb(path)
    this.begin = begin
    this.file.metadata.setStartTime(begin)
  }

  /** @param deletion additional rows that exist at the start and are deleted later */
  addHost(
    host: string,
    tables: NodeTables,
    deletion: { table: string; rows: readonly Row[]; at: number } = { table: '', rows: [], at: 0 },
  ): void {
    const { file, begin } = this
    file.agents.add(host, begin, JSON.stringify(agent(begin)))
    for (const [table, rows] of tables) {
      const deleted = table === deletion.table ? deletion.rows : []
      const toKey = formatRowKey.bind(undefined, findTable(table)!)
      const toStored = (row: Row) =>
        [toKey(row), { taken: begin, changed: begin, row: JSON.stringify(row) }] as const
      const base = new Map([...rows, ...deleted].map(toStored))
      const changes = deleted.map((row) => ({ at: deletion.at, changed: deletion.at, key: toKey(row) }))
      file.addChunk({ host, table, ms: begin, bytes: encodeChunk({ base, changes }) })
    }
  }

  /** Logs the changes, and compacts those that netq-history would have by `now`. */
  addChanges(host: string, changes: readonly SeededChange[], now: number): void {
    const toLine = ({ table, row, isDeleted }: SeededChange) => {
      const key = formatRowKey(findTable(table)!, row)
      return isDeleted
        ? batchLineEncoders.delete(table, key)
        : batchLineEncoders.put(table, key, JSON.stringify(row))
    }
    const batches = [...Map.groupBy(changes, ({ at }) => at)].sort(([a], [b]) => a - b)
    this.file.sql.writeTransaction(() => {
      for (const [at, batch] of batches) {
        const seq = ++this.seq
        this.file.appendEntry({
          id: `${at}-${seq}`,
          host,
          seq,
          changed: at,
          text: batch.map(toLine).join('\n'),
        })
      }
    })
    compactHostLog(this.file, host, now - COMPACTION_DELAY_MS)
  }

  addRestart(host: string, at: number): void {
    this.file.agents.add(host, at, JSON.stringify(agent(at)))
  }

  finish(until: number): void {
    closeHistory(this.file, until)
  }
}

function closeHistory(file: HistoryDb, until: number): void {
  file.metadata.setCheckpoint({
    cursor: `${until}-0`,
    replid: '',
    restored: '',
    tables: RECORDED_TABLE_LIST,
    until,
  })
  file.close()
}

function writeHost(file: HistoryDb, host: string, changes: number, begin: number): void {
  const n = Number(host.slice('leaf'.length))
  let seq = 0
  const append = (time: number, lines: readonly string[]) => {
    const ms = Math.round(time)
    file.appendEntry({ id: `${ms}-${n}`, host, seq: ++seq, changed: ms, text: lines.join('\n') })
  }
  append(
    begin,
    (Object.keys(OBJECTS) as ObjectTable[]).flatMap((name) =>
      Array.from({ length: OBJECTS[name] }, (_, i) => put(name, i, 9216)),
    ),
  )
  for (let day = 0; day < DAYS; day++) {
    const entries = changes / DAYS / CHANGES_PER_ENTRY
    file.sql.writeTransaction(() => {
      for (let i = 1; i <= entries; i++)
        append(
          begin + (day + i / (entries + 1)) * DAY_MS,
          Array.from({ length: CHANGES_PER_ENTRY }, () => generateChange()),
        )
    })
    compactHostLog(file, host, begin + (day + 1) * DAY_MS)
  }
}

/** Baseline: writes the same kind of changes into an indexed plain table. @returns bytes per change */
export function measurePlainTable(changes: number): number {
  const plain = new DatabaseSync(':memory:')
  plain.exec(
    `create table change (host text, tbl text, key text, ms integer, row text);
     create index change_of on change (host, tbl, key, ms); begin`,
  )
  const insert = plain.prepare('insert into change values (?, ?, ?, ?, ?)')
  for (let i = 0; i < changes; i++) {
    const change = parseBatchLine(generateChange())
    if (change?.op === 'P')
      insert.run(`leaf${i % DISTINCT_HOSTS}`, change.table, change.key, i * 1000, change.row)
  }
  plain.exec('commit')
  const readPragma = (what: string) => Number(Object.values(plain.prepare(`pragma ${what}`).get()!)[0])
  const bytes = readPragma('page_count') * readPragma('page_size')
  plain.close()
  return bytes / changes
}

/** Returns a random change. A few objects change often and most rarely. */
export function generateChange(): string {
  const name = CHANGING_TABLES[Math.floor(Math.random() * CHANGING_TABLES.length)]!
  return put(name, Math.floor(OBJECTS[name] * Math.random() ** 3), Math.floor(Math.random() * 8))
}

function put(name: ObjectTable, i: number, round: number): string {
  const row = objectRow(name, i, round)
  return batchLineEncoders.put(name, formatRowKey(findTable(name)!, row), JSON.stringify(row))
}
