import { batchLineEncoders, parseStoredRowText } from '../src/protocol/core/batch.ts'
import { formatRowKey, type Row } from '../src/tables/core/table.ts'
import { findTable } from '../src/tables/index.ts'
import type { connectToStore } from './clusters.ts'

/** Adds, replaces or deletes a row. If both sides are rows, they have the same key. */
export interface RowChange {
  readonly hostname: string
  readonly table: string
  readonly healthy: Row | undefined
  readonly broken: Row | undefined
}

/** Changes rows and logs the changes as the store does for an agent. The seeded hosts have no agents. */
export class RowWriter {
  readonly store: Awaited<ReturnType<typeof connectToStore>>
  private readonly sequences = new Map<string, number>()

  constructor(store: RowWriter['store']) {
    this.store = store
  }

  /** @param fields the key fields */
  async find(host: string, table: string, fields: Row): Promise<Row> {
    const { redis, keys } = this.store
    const text = await redis.hget(keys.state(table, host), formatRowKey(findTable(table)!, fields))
    return JSON.parse(parseStoredRowText(text!).row) as Row
  }

  /** Adds, replaces or deletes a row. */
  async write(host: string, table: string, old: Row | undefined, row: Row | undefined): Promise<void> {
    const { redis, keys } = this.store
    const key = formatRowKey(findTable(table)!, (old ?? row)!)
    const json = JSON.stringify(row)
    const now = Date.now()
    const seq = (this.sequences.get(host) ?? 1) + 1
    this.sequences.set(host, seq)
    const line = row ? batchLineEncoders.put(table, key, json) : batchLineEncoders.delete(table, key)
    const transaction = redis.multi()
    if (row) transaction.hset(keys.state(table, host), key, `${now} ${now} ${json}`)
    else transaction.hdel(keys.state(table, host), key)
    await transaction
      .xadd(
        keys.log,
        '*',
        'h',
        host,
        'p',
        seq - 1,
        'q',
        seq,
        't',
        now,
        'd',
        line,
        'o',
        JSON.stringify(old) ?? '',
      )
      .exec()
  }

  close(): void {
    this.store.redis.disconnect()
  }
}
