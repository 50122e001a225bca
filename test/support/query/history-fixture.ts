import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { recordHostMembership } from '../../../src/history/ingest/agent-status-recorder.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import type { QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import type { StoreReader } from '../../../src/protocol/read-model.ts'
import type { SerializedQueryResult } from '../../../src/query/core/handler.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import { formatRowKey, type Row } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { FakeReader, NOW, show } from './fake-reader.ts'

/** A temporary history file that a test fills with changes and then queries. */
export class HistoryFixture {
  readonly file: HistoryDb
  readonly history: LocalHistory
  readonly path: string
  private readonly directory: string
  private entryCount = 0

  /** @param begin start of the history, in ms since the epoch */
  constructor(begin: number) {
    this.directory = mkdtempSync(join(tmpdir(), 'past-'))
    this.path = join(this.directory, 'history.db')
    this.file = new HistoryDb(this.path)
    this.history = new LocalHistory(this.path, 'ts01')
    this.file.metadata.setStartTime(begin)
    this.advance(NOW)
  }

  /** Marks the history as complete up to this time. */
  advance(until: number): void {
    this.file.metadata.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until })
  }

  close(): void {
    this.history.close()
    this.file.close()
    rmSync(this.directory, { recursive: true })
  }

  /** @param rows the new rows by table; a string is the key of a row to delete */
  add(at: number, host: string, rows: Readonly<Record<string, string | Row | readonly Row[]>>): void {
    const lines = Object.entries(rows).flatMap(([name, value]) =>
      typeof value === 'string'
        ? batchLineEncoders.delete(name, value)
        : [value]
            .flat()
            .map((row) =>
              batchLineEncoders.put(name, formatRowKey(findTable(name)!, row), JSON.stringify(row)),
            ),
    )
    this.write(at, host, 1, lines.join('\n'))
  }

  /** Records a server's observation of an agent or of the cluster. An undefined row is a deletion. */
  observe(at: number, table: 'agent' | 'cluster', host: string, key: string, row: Row | undefined): void {
    this.write(
      at,
      host,
      0,
      row ? batchLineEncoders.put(table, key, JSON.stringify(row)) : batchLineEncoders.delete(table, key),
    )
  }

  /** Appends a raw log entry. `seq` is 0 for entries that the servers write. */
  write(at: number, host: string, seq: number, text: string): void {
    const entry = { id: `${at}-${this.entryCount++}`, host, seq, changed: at, text }
    this.file.appendEntry(entry)
    recordHostMembership(this.file, [entry])
  }

  query(
    request: QueryRequest,
    store: StoreReader = new FakeReader([]),
    at = NOW,
  ): Promise<SerializedQueryResult> {
    return show(request, store, at, this.history)
  }
}
