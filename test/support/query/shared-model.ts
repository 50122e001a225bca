import { LiveModel } from '../../../src/checks/monitor/live-model.ts'
import { ModelLease, ModelTurns } from '../../../src/checks/monitor/model-turns.ts'
import { findPaths } from '../../../src/network/graph/path-model.ts'
import { batchLineEncoders, type ChangeLogEntry } from '../../../src/protocol/core/batch.ts'
import { loadReachability } from '../../../src/query/checks/baseline-handler.ts'
import type { QueryDataSources } from '../../../src/query/core/handler.ts'
import { formatRowKey, type Row } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import type { FakeNetwork } from './fake-network.ts'
import { HOUR, NOW } from './fake-reader.ts'

/** A row to store in place of the one with its key, or to delete. */
export type RowChange = readonly [table: string, hostname: string, row: Row, isDeleted?: boolean]

export function applyChange(network: FakeNetwork, [table, hostname, row, isDeleted]: RowChange): void {
  const toKey = (one: Row) => formatRowKey(findTable(table)!, one)
  network.drop(table, (one) => one.hostname === hostname && toKey(one.row) === toKey(row))
  if (!isDeleted) network.put(table, hostname, row)
}

export function toLogEntry([table, host, row, isDeleted]: RowChange): ChangeLogEntry {
  const key = formatRowKey(findTable(table)!, row)
  const text = isDeleted
    ? batchLineEncoders.delete(table, key)
    : batchLineEncoders.put(table, key, JSON.stringify(row))
  return { id: `${NOW}-0`, host, prev: 1, seq: 2, changed: NOW - HOUR, text, resent: false, before: [] }
}

/** The live model of a fake network, with a fake change log. A query gives way after every step. */
export class SharedModel {
  private readonly network: FakeNetwork
  private readonly entries: ChangeLogEntry[] = []
  private readonly turns = new ModelTurns(0)
  private readonly live = new LiveModel(async (onEntry) => {
    for (const entry of this.entries.splice(0)) onEntry(entry)
    return true
  })

  constructor(network: FakeNetwork) {
    this.network = network
  }

  /** Runs a task as the executor does. */
  async run<T>(task: (sources: QueryDataSources) => Promise<T>): Promise<T> {
    const lease = new ModelLease(this.turns)
    const model = () => lease.take().then(() => this.live.update())
    const sources = {
      store: this.network.reader(),
      acceptances: async () => [],
      intent: async () => [],
      model,
      lease,
    }
    try {
      return await task(sources as unknown as QueryDataSources)
    } finally {
      lease.close()
    }
  }

  /** Changes the network, and logs that for the next task. */
  write(changes: readonly RowChange[]): void {
    for (const change of changes) applyChange(this.network, change)
    this.entries.push(...changes.map(toLogEntry))
  }

  /** A fake poll: it brings the model and its graph up to date with a table of these hosts. */
  poll(table: string, ...hosts: string[]) {
    for (const host of hosts) {
      // The model reads a host's table again after a change with a key that it does not hold.
      const text = `D\t${table}\tunknown`
      this.entries.push({ id: '1-0', host, prev: 1, seq: 2, changed: NOW, text, resent: false, before: [] })
    }
    return this.run(async (sources) => void findPaths(await loadReachability(sources, NOW)))
  }
}
