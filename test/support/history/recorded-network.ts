import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { RecordedAgentStatus } from '../../../src/history/ingest/agent-status-recorder.ts'
import { compactHostLog, RECORDED_TABLE_LIST } from '../../../src/history/ingest/compactor.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import type { QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import type { AgentReportedInfo } from '../../../src/protocol/read-model.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import { formatRowKey, type Row } from '../../../src/tables/core/table.ts'
import { findTable, tables } from '../../../src/tables/index.ts'
import type { FakeNetwork } from '../query/fake-network.ts'
import { agent, HOUR, NOW, show } from '../query/fake-reader.ts'

export const BEGIN = NOW - HOUR

/** A real history file that starts with the rows of a fake network. Changes must be added in order. */
export class RecordedNetwork {
  private readonly directory = mkdtempSync(join(tmpdir(), 'netq-recorded-'))
  readonly db = new HistoryDb(join(this.directory, 'history.db'))
  readonly history = new LocalHistory(join(this.directory, 'history.db'), 'ts01')
  readonly network: FakeNetwork
  private seq = 0

  constructor(network: FakeNetwork) {
    this.network = network
    this.db.sql.writeTransaction(() => {
      this.db.metadata.setStartTime(BEGIN)
      this.recordUntil(NOW)
      for (const host of network.agents.keys()) this.setStatus(BEGIN, host)
      for (const { name } of tables)
        for (const { hostname, row } of network.rows(name)) this.put(BEGIN, hostname, name, row)
    })
    this.compact(BEGIN)
  }

  recordUntil(until: number): void {
    this.db.metadata.setCheckpoint({
      cursor: '0-0',
      replid: '',
      restored: '',
      tables: RECORDED_TABLE_LIST,
      until,
    })
  }

  setStatus(
    at: number,
    host: string,
    status: Partial<RecordedAgentStatus> = {},
    reported: Partial<AgentReportedInfo> = {},
  ): void {
    const { initialized, info } = agent(host, {}, reported)
    this.db.agents.add(host, at, JSON.stringify({ skew: 0, initialized, info, ...status }))
  }

  /** @param changed when the agent saw it */
  put(at: number, host: string, table: string, row: Row, changed = at): void {
    this.append(
      at,
      host,
      batchLineEncoders.put(table, formatRowKey(findTable(table)!, row), JSON.stringify(row)),
      changed,
    )
  }

  remove(at: number, host: string, table: string, row: Row): void {
    this.append(at, host, batchLineEncoders.delete(table, formatRowKey(findTable(table)!, row)), at)
  }

  compact(until: number): void {
    for (const host of this.network.agents.keys()) compactHostLog(this.db, host, until)
  }

  query(request: QueryRequest, at = NOW) {
    return show(request, this.history.openAt(at, NOW), at, this.history)
  }

  close(): void {
    this.history.close()
    this.db.close()
    rmSync(this.directory, { recursive: true })
  }

  private append(at: number, host: string, text: string, changed: number): void {
    this.db.appendEntry({ id: `${at}-${++this.seq}`, host, seq: this.seq, changed, text })
  }
}
