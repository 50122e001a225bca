import { type ChangeLogEntry, parseStoredRowText, splitPayloadLines } from '../../protocol/core/batch.ts'
import type { RowGroup } from '../../protocol/read-model.ts'
import type { IndexedTable } from '../../tables/core/table.ts'
import { indexedTables } from '../../tables/index.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { scanHashPages } from '../client/paging.ts'
import { LogFollower } from './log-follower.ts'
import { createCachingParser, type EntryParser, TableIndex } from './table-index.ts'
import { runPipelined } from './table-scan.ts'
import { hashValue } from './value-set.ts'

/** A query indexes a table from this many rows. Smaller ones are read faster than they are indexed. */
const MIN_QUERIED_ROWS = 100
/** A lookup indexes about this many rows. Listing the keys of the other tables is ten times as fast. */
const MAX_ROWS_INDEXED_PER_LOOKUP = 10_000
/** Tables of this size are indexed before a query needs them. */
const MIN_PREPARED_ROWS = 1000
/** A table that changes during every attempt to verify its index is scanned instead. */
const VERIFY_ATTEMPTS = 3
/** Following the log is abandoned once it costs more than reindexing, and at least this many changes. */
const MIN_BACKLOG_CHANGES = 100_000
/** Background work runs for this long, and then pauses four times as long. */
const WORK_SLICE_MS = 100
const IDLE_TO_WORK_RATIO = 4
/** Leaves the thread to the lookup that found the index missing. */
const HURRY_DELAY_MS = 3000
/** The background work follows the log in batches of this long, and looks as often for a load's end. */
export const INDEX_BATCH_MS = 2000
/** A table that exceeded the limits of an index is tried again after this time. */
const RETRY_UNUSABLE_MS = 600_000

interface IndexEntry {
  readonly index: TableIndex
  readonly built: Promise<void>
  /** During the initial scan: the keys that the log has changed, for which the scan may be outdated. */
  changedKeys: Set<string> | undefined
  /** In performance.now() time. */
  readonly createdAt: number
}

interface SizedIndexedTable {
  readonly table: IndexedTable
  readonly hostname: string
  readonly rows: number
}

/** What to find in one table: the rows with these canonical values or, without any, the groups. */
export interface IndexRequest {
  readonly table: string
  readonly hostnames: readonly string[]
  readonly lookup: readonly string[] | undefined
}

/**
 * By hostname: the keys of the rows to read, and the groups of the others. A `deferred` table has yet to be
 * indexed. One that is missing needs a scan.
 */
export type IndexSelection = ReadonlyMap<
  string,
  { readonly rowKeys: readonly string[]; readonly groups: readonly RowGroup[] } | 'deferred'
>

/** The index, or in a worker thread its proxy. */
export interface IndexSource {
  select(handle: StoreHandle, request: IndexRequest): Promise<IndexSelection>
}

/**
 * Keeps the indexes of the large tables in netqd's memory, so that they add nothing to the store or to
 * writes. Each is built by one scan and then follows the change log. A query first reads the log to its end
 * and compares each index with the row count in Redis, so an index is never staler than a scan.
 */
export class KeyIndex implements IndexSource {
  private readonly minQueriedRows: number
  /** By table name, then by hostname. */
  private readonly entries = new Map(indexedTables.map(({ name }) => [name, new Map<string, IndexEntry>()]))
  private follower: Promise<LogFollower> | undefined
  private lastRead: Promise<unknown> = Promise.resolve()
  private unprepared: SizedIndexedTable[] = []
  /** From this performance.now() time, the background work does not pause, because lookups need it. */
  private hurriedFrom = Infinity
  private previousRowCount = 0
  private isLoading = false
  /** Shared by the builds of one table. The background work drops it when it has nothing to build. */
  private parser: (EntryParser & { readonly table: IndexedTable }) | undefined

  constructor(minQueriedRows = MIN_QUERIED_ROWS) {
    this.minQueriedRows = minQueriedRows
  }

  async select(
    handle: StoreHandle,
    { table: name, hostnames, lookup }: IndexRequest,
  ): Promise<IndexSelection> {
    const table = indexedTables.find((one) => one.name === name)!
    const entries = this.entries.get(name)!
    const results = new Map<string, NonNullable<ReturnType<IndexSelection['get']>>>()
    await this.catchUp(handle)
    let allowedRows = lookup ? MAX_ROWS_INDEXED_PER_LOOKUP : Infinity
    for (const sized of await countRows(handle, table, hostnames)) {
      const isNew = !entries.has(sized.hostname)
      if (isNew && sized.rows < this.minQueriedRows) continue
      if (isNew && allowedRows <= 0) results.set(sized.hostname, 'deferred')
      else await this.build(handle, sized)
      if (isNew) allowedRows -= sized.rows
    }
    if (results.size > 0) this.hurriedFrom = Math.min(this.hurriedFrom, performance.now() + HURRY_DELAY_MS)
    const values = new Map(lookup?.map((value) => [value, hashValue(value)]))
    for (let attempt = 0; attempt < VERIFY_ATTEMPTS; attempt++) {
      const isPending = (hostname: string) => !results.has(hostname) && entries.get(hostname)?.index.isUsable
      const pending = hostnames.filter(isPending)
      if (pending.length === 0) break
      const before = pending.map((hostname) => entries.get(hostname)!)
      const versions = before.map(({ index, changedKeys }) => (changedKeys ? undefined : index.version))
      const counts = await countRows(handle, table, pending)
      await this.catchUp(handle)
      for (const [i, { hostname, rows }] of counts.entries()) {
        const { index } = before[i]!
        if (entries.get(hostname) !== before[i] || index.version !== versions[i] || !index.isUsable) continue
        if (index.size !== rows) entries.delete(hostname)
        else
          results.set(hostname, { rowKeys: index.listKeys(values), groups: lookup ? [] : index.listGroups() })
      }
    }
    return results
  }

  /** Does a slice of background work: follows the log, and indexes large tables. Returns the pause in ms. */
  async maintain(handle: StoreHandle): Promise<number> {
    const startedAt = performance.now()
    const deadline = startedAt + WORK_SLICE_MS
    const isCurrent = await this.catchUp(handle, deadline)
    if (isCurrent && this.unprepared.length === 0) this.unprepared = await this.listUnprepared(handle)
    while (isCurrent && this.unprepared.length > 0 && performance.now() < deadline) {
      await this.build(handle, this.unprepared.shift()!)
      if (this.unprepared.length === 0) this.hurriedFrom = Infinity
    }
    if (this.unprepared.length === 0) this.parser = undefined
    const pauseMs = startedAt > this.hurriedFrom ? 0 : IDLE_TO_WORK_RATIO * (performance.now() - startedAt)
    if (!isCurrent || this.unprepared.length > 0) return pauseMs
    return this.isLoading ? Math.max(pauseMs, INDEX_BATCH_MS) : Infinity
  }

  /** Lists the large tables without an index, but none during a bulk load, which needs the CPU more. */
  private async listUnprepared(handle: StoreHandle): Promise<SizedIndexedTable[]> {
    const retryBefore = performance.now() - RETRY_UNUSABLE_MS
    for (const entries of this.entries.values())
      for (const [hostname, { index, createdAt }] of entries)
        if (!index.isUsable && createdAt < retryBefore) entries.delete(hostname)
    const hostnames = await handle.redis.smembers(handle.keys.hosts)
    const unindexed: SizedIndexedTable[] = []
    for (const table of indexedTables) {
      const missing = hostnames.filter((hostname) => !this.entries.get(table.name)!.has(hostname))
      unindexed.push(...(await countRows(handle, table, missing)))
    }
    const rowCount = unindexed.reduce((sum, { rows }) => sum + rows, 0)
    this.isLoading = rowCount > 1.01 * this.previousRowCount
    this.previousRowCount = rowCount
    return this.isLoading ? [] : unindexed.filter(({ rows }) => rows >= MIN_PREPARED_ROWS)
  }

  /** Resolves once the table has been scanned, by this call or an earlier one. */
  private build(handle: StoreHandle, { table, hostname, rows }: SizedIndexedTable): Promise<void> {
    const entries = this.entries.get(table.name)!
    const existing = entries.get(hostname)
    if (existing) return existing.built
    const index = new TableIndex(table, rows)
    const changedKeys = new Set<string>()
    if (this.parser?.table !== table) this.parser = { table, ...createCachingParser(table) }
    const { parser } = this
    const scan = async () => {
      // The position in the log must precede the scan.
      await this.startFollower(handle)
      for await (const page of scanHashPages(handle.redis, handle.keys.state(table.name, hostname), true)) {
        for (const [key, text] of page)
          if (changedKeys.size === 0 || !changedKeys.has(key))
            index.put(key, parseStoredRowText(text).row, parser)
        if (!index.isUsable) break
      }
      // The scan may include changes that the follower has not read, and it would miss a resync undoing them.
      await this.catchUp(handle)
      entry.changedKeys = undefined
    }
    const built = scan().catch((error: unknown) => {
      if (entries.get(hostname) === entry) entries.delete(hostname)
      throw error
    })
    const entry: IndexEntry = { index, built, changedKeys, createdAt: performance.now() }
    entries.set(hostname, entry)
    return built
  }

  private startFollower(handle: StoreHandle): Promise<LogFollower> {
    this.follower ??= LogFollower.start(handle).catch((error: unknown) => {
      this.reset()
      throw error
    })
    return this.follower
  }

  /**
   * Applies the log up to its end, or discards all indexes if that is impossible or slower than rebuilding.
   * @returns false if the deadline, in performance.now() time, passed first
   */
  private async catchUp(handle: StoreHandle, deadline = Number.POSITIVE_INFINITY): Promise<boolean> {
    let allowedChanges = MIN_BACKLOG_CHANGES
    for (const entries of this.entries.values())
      for (const { index } of entries.values()) allowedChanges += index.size
    const readPage = async (): Promise<boolean> => {
      const { follower } = this
      if (!follower) return true
      const page = await (await follower).read(handle)
      for (const entry of page?.entries ?? []) allowedChanges -= this.apply(entry)
      if (page && allowedChanges >= 0) return page.isLastPage
      this.reset()
      return true
    }
    do {
      // Concurrent callers take turns, so that entries are applied in order.
      const read = this.lastRead.then(readPage)
      this.lastRead = read.catch(() => {})
      if (await read) return true
    } while (performance.now() < deadline)
    return false
  }

  /** Returns the number of changes in the entry. */
  private apply({ host, seq, text }: ChangeLogEntry): number {
    if (seq === 0) {
      // The servers wrote this entry. `X` removes the host.
      if (text.startsWith('X\t')) for (const entries of this.entries.values()) entries.delete(host)
      return 1
    }
    const lines = splitPayloadLines(text)
    for (const line of lines) {
      // Not parseBatchLine: the stored row is the whole rest of the line, even if it contains tabs.
      const [op, table = '', key = '', ...row] = line.split('\t')
      const entry = this.entries.get(table)?.get(host)
      if (!entry || (op !== 'P' && op !== 'D')) continue
      entry.changedKeys?.add(key)
      if (op === 'P') entry.index.put(key, row.join('\t'))
      else entry.index.delete(key)
    }
    return lines.length
  }

  private reset(): void {
    for (const entries of this.entries.values()) entries.clear()
    this.follower = undefined
  }
}

async function countRows(
  { redis, keys }: StoreHandle,
  table: IndexedTable,
  hostnames: readonly string[],
): Promise<SizedIndexedTable[]> {
  const counts = await runPipelined<string, number>(redis, hostnames, (pipeline, hostname) =>
    pipeline.hlen(keys.state(table.name, hostname)),
  )
  return hostnames.map((hostname, i) => ({ table, hostname, rows: counts[i]! }))
}
