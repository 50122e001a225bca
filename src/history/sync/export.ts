import type { HistoryPeerRequest } from '../../protocol/cluster/peer.ts'
import { COMPACTION_DELAY_MS, RECORDED_TABLES } from '../ingest/compactor.ts'
import { SCAN_YIELD_INTERVAL_MS } from '../read/change-scan.ts'
import { decodeChunk, encodeChunk, type RowChange, trimChunkStart } from '../storage/chunk.ts'
import { type CorruptRange, type HostTableSeries, MAX_CORRUPT_RANGES } from '../storage/coverage-metadata.ts'
import type { EncodedChunk, HistoryDb } from '../storage/history-db.ts'
import { indexChangesByTable } from '../storage/row-changes.ts'

/** A page ends with the first chunk that reaches either limit. */
const MAX_PAGE_CHUNKS = 2000
const MAX_PAGE_BYTES = 2 ** 20
/** Larger chunks are omitted, so that one host cannot block the backfill of the others. */
const MAX_CHUNK_BYTES = 40 * 2 ** 20
/** Only the newest gaps are listed. History before them is reported as unavailable. */
const MAX_GAPS = 1000
const MAX_RECORDS_PER_CHUNK = 500

export type ExportRequest = Extract<HistoryPeerRequest, { readonly what: 'parts' }>
/** The next page starts after this table of this host or, with `ms`, at that time within it. */
type PageCursor = NonNullable<ExportRequest['after']>

/** The time ranges that a server can export. Sent to peers; times are in ms since the epoch. */
export interface HistoryAvailability {
  readonly begin: number
  /** Newer history could still be discarded by a failover and is not exported. */
  readonly settled: number
  /** History up to this time came from a backup. It is final, however recent or short it is. */
  readonly restoredUntil?: number
  readonly gaps: readonly { readonly from: number; readonly until: number }[]
  readonly shortened: readonly { readonly host: string; readonly since: number }[]
  /** Tables with a shorter retention. */
  readonly tables: readonly { readonly table: string; readonly since: number }[]
  readonly damages: readonly CorruptRange[]
}

export function readExportableRanges(db: HistoryDb): HistoryAvailability {
  const { metadata } = db
  const gaps = metadata.readGaps()
  const begin = metadata.readStartTime()
  const checkpoint = metadata.readCheckpoint()
  if (begin === undefined || !checkpoint)
    return { begin: 0, settled: 0, gaps: [], shortened: [], tables: [], damages: [] }
  const { until } = checkpoint
  const corrupt = readCorruptRangesWithin(db, { from: 0, until }).sort((a, b) => a.until - b.until)
  const restoredUntil = metadata.readRestoredUntil()
  const unlisted = [gaps.at(-MAX_GAPS - 1), corrupt.at(-MAX_CORRUPT_RANGES - 1)]
  return {
    begin: Math.max(begin, ...unlisted.map((range) => range?.until ?? 0)),
    // Use the log position, not the clock: a failed master that returns an hour later still has its last,
    // unreplicated writes.
    settled: Math.max(
      until - COMPACTION_DELAY_MS,
      Math.min(until, restoredUntil ?? Number.NEGATIVE_INFINITY),
    ),
    ...(restoredUntil === undefined ? {} : { restoredUntil }),
    gaps: gaps.slice(-MAX_GAPS).map(({ from, until }) => ({ from, until })),
    shortened: metadata.readHostCutoffs(),
    tables: metadata.readTableCutoffs(),
    damages: corrupt.slice(-MAX_CORRUPT_RANGES),
  }
}

/** Without `only`, everything matches. */
export const matchesSeriesFilter = (only: HostTableSeries | undefined, { host, table }: HostTableSeries) =>
  !only || (only.host === host && only.table === table)

/** Returns the corrupt ranges, clipped to the requested range. */
function readCorruptRangesWithin(db: HistoryDb, { from, until, only }: Omit<ExportRequest, 'what'>) {
  return db.metadata
    .readCorruptRanges()
    .map((range) => ({ ...range, from: Math.max(range.from, from), until: Math.min(range.until, until) }))
    .filter((range) => range.from < range.until && matchesSeriesFilter(only, range))
}

/** One page of exported chunks, ordered by host, table and time. */
export interface ExportPage {
  /**
   * The table '' holds the agent's status records. Each table's first chunk starts at the requested time. A
   * chunk without bytes was too large to send.
   */
  readonly parts: readonly EncodedChunk[]
  /** Corrupt ranges. Sent with every page, because the scrub may find more in between. */
  readonly damages: readonly CorruptRange[]
  /** Absent on the last page. */
  readonly next?: PageCursor
}

export function readExportPage(db: HistoryDb, request: ExportRequest, maxBytes = MAX_PAGE_BYTES): ExportPage {
  return db.sql.readTransaction(() => {
    const deadline = performance.now() + 5 * SCAN_YIELD_INTERVAL_MS
    const parts: EncodedChunk[] = []
    const damages = readCorruptRangesWithin(db, request)
    let bytes = 0
    for (const { part, after } of exportChunks(db, request)) {
      parts.push(part.bytes.length > MAX_CHUNK_BYTES ? { ...part, bytes: new Uint8Array() } : part)
      bytes += part.bytes.length
      if (after && (bytes >= maxBytes || parts.length >= MAX_PAGE_CHUNKS || performance.now() > deadline))
        return { parts, damages, next: after }
    }
    return { parts, damages }
  })
}

function* exportChunks(db: HistoryDb, { from, until, after, only }: ExportRequest) {
  for (const host of only ? [only.host] : listHostsFrom(db, after?.host ?? '')) {
    const getTail = indexChangesByTable(db.readHostEntries(host, until))
    for (const table of only ? [only.table] : ['', ...[...RECORDED_TABLES].sort()]) {
      const isResumed = host === after?.host && table === after.table
      if (host === after?.host && (table < after.table || (isResumed && after.ms === undefined))) continue
      const range = { host, table, from, until, ...(isResumed ? { next: after.ms! } : {}) }
      const parts =
        table === '' ? exportAgentRecords(db, range) : exportTableChunks(db, range, getTail(table))
      let pending: EncodedChunk | undefined
      for (const part of parts) {
        // A page must not end between two chunks with the same start time.
        if (pending)
          yield { part: pending, after: pending.ms < part.ms ? { host, table, ms: part.ms } : undefined }
        pending = part
      }
      if (pending) yield { part: pending, after: { host, table } }
    }
  }
}

function* listHostsFrom(db: HistoryDb, first: string): Generator<string> {
  for (let host: string | undefined = first; host !== undefined; host = db.findNextHost(host)) yield host
}

interface SeriesRange extends HostTableSeries {
  readonly from: number
  readonly until: number
  /** Chunks before this time were sent in earlier pages. */
  readonly next?: number
}

function* exportTableChunks(db: HistoryDb, range: SeriesRange, uncompacted: readonly RowChange[]) {
  const { host, table, from, until, next } = range
  const tail = db.hasChunkAfter(host, table, until) ? [] : uncompacted
  const first = next === undefined ? db.readChunkAt(host, table, from) : undefined
  let pending: (EncodedChunk & { readonly id?: number }) | undefined
  if (next === undefined && (first || tail.length > 0 || db.hasChunkAfter(host, table, from)))
    pending = { host, table, ms: from, bytes: encodeChunk(trimChunkStart(first, from)) }
  for (const chunk of db.readStoredChunksBetween(host, table, (next ?? from + 1) - 1, until)) {
    if (pending) yield pending
    pending = chunk
  }
  if (!pending) return
  const { base, changes } = decodeChunk(pending.bytes, pending.id)
  const last = { base, changes: [...changes, ...tail].filter(({ at }) => at <= until) }
  yield { ...pending, bytes: encodeChunk(pending.ms === from ? trimChunkStart(last, from) : last) }
}

/** Encodes an agent's status records as a table with a single row. */
function* exportAgentRecords(db: HistoryDb, { host, table, from, until, next }: SeriesRange) {
  let ms: number | undefined = next ?? from
  while (ms !== undefined) {
    const records = db.agents.readBetween(host, ms, until, MAX_RECORDS_PER_CHUNK)
    if (records.length === 0) return
    const changes = records.map(({ ms: at, record }): RowChange => {
      return { at, changed: at, key: '', ...(record === '' ? {} : { row: record }) }
    })
    yield { host, table, ms, bytes: encodeChunk(trimChunkStart({ base: new Map(), changes }, ms)) }
    ms = records.length === MAX_RECORDS_PER_CHUNK ? records.at(-1)!.ms : undefined
  }
}
