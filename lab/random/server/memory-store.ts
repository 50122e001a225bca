import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { VERSION } from '../../../src/base/version.ts'
import { recordAgentStatuses } from '../../../src/history/ingest/agent-status-recorder.ts'
import { RECORDED_TABLE_LIST } from '../../../src/history/ingest/compactor.ts'
import { pruneBefore } from '../../../src/history/maintenance/time-retention.ts'
import { encodeChunk } from '../../../src/history/storage/chunk.ts'
import { getNextPosition } from '../../../src/history/storage/entry-position.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import {
  BASELINE_REVISION_KEY,
  BASELINE_SERIES,
  type BaselineEdit,
  type BaselineRows,
} from '../../../src/protocol/checks/baseline.ts'
import {
  batchLineEncoders,
  type ChangeLogEntry,
  parseBatchLine,
  type StoredRowText,
} from '../../../src/protocol/core/batch.ts'
import { PROTOCOL_VERSION } from '../../../src/protocol/core/version.ts'
import type {
  AgentRecord,
  AlertOverview,
  MissingRowsCallback,
  RowPage,
  ScanOptions,
  StoreHealth,
  StoreReader,
} from '../../../src/protocol/read-model.ts'
import { toRowPages } from '../../../src/store/read/row-pages.ts'
import type { StoredRow } from '../../../src/tables/core/table.ts'
import type { AgentReport } from '../recording.ts'

/** The agents and their first rows are this old, so that none counts as a recent change. */
const AGE_MS = 3_600_000

/** A fake of Redis: the rows and the change log in memory. It writes a real history. */
export class MemoryStore implements StoreReader {
  /** The simulated clock, in epoch milliseconds. */
  now: number
  alertOverview: AlertOverview = { alerts: [] }
  /** Table names, by hostname. */
  readonly notProvided = new Map<string, readonly string[]>()
  readonly log: ChangeLogEntry[] = []
  readonly historyPath: string
  private readonly folder = mkdtempSync(join(tmpdir(), 'h-'))
  private readonly history: HistoryDb
  private readonly startedAt: number
  private readonly tables = new Map<string, Map<string, StoredRowText>>()
  private readonly unreadable = new Map<string, AgentReport['unreadable']>()
  private baselineRows: BaselineRows = new Map()

  /** @param reports the first of each agent */
  constructor(now: number, reports: Readonly<Record<string, AgentReport>>) {
    this.now = now - AGE_MS
    this.startedAt = this.now
    this.historyPath = join(this.folder, 'history.db')
    this.history = new HistoryDb(this.historyPath)
    this.history.sql.run('pragma synchronous = off')
    for (const [host, { lines, unreadable }] of Object.entries(reports)) {
      this.unreadable.set(host, unreadable)
      for (const line of lines) this.applyLine(host, line)
    }
    this.restartHistory()
  }

  /** Keeps only the present rows in the history. A long simulation calls it in place of the retention. */
  restartHistory(): void {
    this.history.sql.writeTransaction(() => {
      this.history.deleteEntriesAfter('0-0')
      for (const [name, base] of this.tables) {
        const [host = '', table = ''] = name.split(' ')
        this.history.addChunk({ host, table, ms: this.now, bytes: encodeChunk({ base, changes: [] }) })
      }
      pruneBefore(this.history, this.now)
      this.history.metadata.setStartTime(this.now)
    })
  }

  get hostnames(): string[] {
    return [...this.unreadable.keys()]
  }

  getTable(host: string, table: string): ReadonlyMap<string, StoredRowText> {
    return this.tables.get(`${host} ${table}`) ?? new Map()
  }

  async push(host: string, { lines, unreadable }: AgentReport): Promise<void> {
    this.unreadable.set(host, unreadable)
    if (lines.length > 0) this.append(host, this.log.length + 1, lines)
    await this.recordAgents()
  }

  decommission(host: string): void {
    this.unreadable.delete(host)
    for (const name of this.tables.keys()) if (name.startsWith(`${host} `)) this.tables.delete(name)
    this.append(host, 0, ['X\tdecommissioned'])
  }

  async recordAgents(): Promise<void> {
    await recordAgentStatuses(this, this.history, this.now)
  }

  applyBaselineEdit({ basedOn, rows }: BaselineEdit): void {
    if (basedOn !== (this.baselineRows.get(BASELINE_REVISION_KEY) ?? '')) return
    const { host, table } = BASELINE_SERIES
    const { put, delete: remove } = batchLineEncoders
    this.append(
      host,
      0,
      rows.map(([key, row]) => (row === '' ? remove(table, key) : put(table, key, row))),
    )
    this.baselineRows = new Map([...this.getTable(host, table)].map(([key, { row }]) => [key, row]))
  }

  /** Marks the history as complete up to the present. */
  checkpoint(): void {
    const position = { cursor: this.log.at(-1)?.id ?? '0-0', replid: '', restored: '' }
    this.history.metadata.setCheckpoint({ ...position, tables: RECORDED_TABLE_LIST, until: this.now })
  }

  close(): void {
    this.history.close()
    rmSync(this.folder, { recursive: true })
  }

  async agents(matches: (hostname: string) => boolean = () => true): Promise<AgentRecord[]> {
    const { startedAt, now } = this
    return this.hostnames.filter(matches).map((hostname) => {
      const unreadable = this.unreadable.get(hostname)
      const notProvided = this.notProvided.get(hostname)
      const info = {
        ...(notProvided && { notProvided }),
        ...{ version: VERSION, protocol: PROTOCOL_VERSION, systemStart: startedAt, agentStart: startedAt },
        ...{ spooledBatches: 0, spooledBytes: 0, heartbeatMs: 30_000, ...(unreadable && { unreadable }) },
      }
      return { hostname, mark: 1, seen: now, skew: 0, initialized: startedAt, info }
    })
  }

  async rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted?: (key: string) => boolean,
  ): Promise<StoredRow[][]> {
    const readTable = (table: string) => [...this.listPages([table], hostnames, { isWanted, onMissing })]
    return tables.map((table) => readTable(table).flatMap(({ rows }) => rows))
  }

  async *scan(
    tables: readonly string[],
    hostnames: readonly string[],
    options = {},
  ): AsyncGenerator<RowPage> {
    yield* this.listPages(tables, hostnames, options)
  }

  async health(): Promise<StoreHealth> {
    return { markerTime: this.now, writableSince: this.startedAt, isMaster: true, areProbesOff: true }
  }

  readonly alerts = async (): Promise<AlertOverview> => this.alertOverview
  readonly baseline = async (): Promise<BaselineRows> => this.baselineRows
  readonly asking = async () => []
  readonly notifications = async () => []
  readonly silences = async () => []
  readonly validations = async () => []
  readonly statsEnd = async () => undefined

  private *listPages(tables: readonly string[], hostnames: readonly string[], options: ScanOptions) {
    for (const host of hostnames)
      for (const table of tables) yield* toRowPages(host, table, this.getTable(host, table), options)
  }

  /** @param seq 0 for an entry of the servers */
  private append(host: string, seq: number, lines: readonly string[]): void {
    const id = getNextPosition(this.log.at(-1)?.id ?? '0-0', this.now)
    const before = lines.map((line) => this.applyLine(host, line))
    const entry = { id, host, seq, prev: Math.max(0, seq - 1), changed: this.now, text: lines.join('\n') }
    this.log.push({ ...entry, resent: false, before })
    this.history.appendEntry(entry)
  }

  /** Returns the previous row, or empty text. */
  private applyLine(host: string, text: string): string {
    const line = parseBatchLine(text)
    if (line?.op === 'X') return ''
    if (!line || !('key' in line)) throw new Error(`the recording has an invalid line: ${text}`)
    const name = `${host} ${line.table}`
    const rows = this.tables.get(name) ?? new Map<string, StoredRowText>()
    const before = rows.get(line.key)?.row ?? ''
    if (line.op === 'D') rows.delete(line.key)
    else rows.set(line.key, { taken: this.now, changed: this.now, row: line.row })
    this.tables.set(name, rows)
    return before
  }
}
