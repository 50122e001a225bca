import { isDeepStrictEqual } from 'node:util'
import { describeError, errorMessage, type Logger } from '../../base/platform/log.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import type { HistoryGap } from '../../protocol/read-model.ts'
import { isClockGap } from '../ingest/clock-step.ts'
import { RECORDED_TABLES } from '../ingest/compactor.ts'
import { pruneHostBefore } from '../maintenance/size-retention.ts'
import {
  CorruptChunkError,
  createEmptyChunk,
  decodeChunk,
  encodeChunk,
  type HistoryChunk,
  trimChunkStart,
} from '../storage/chunk.ts'
import { type GapRange, type HostTableSeries, OPEN_RANGE_END } from '../storage/coverage-metadata.ts'
import type { EncodedChunk, HistoryDb } from '../storage/history-db.ts'
import {
  type ExportPage,
  type ExportRequest,
  type HistoryAvailability,
  matchesSeriesFilter,
} from './export.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000
/** The wait while nothing is missing, or no peer has what is missing. */
export const BACKFILL_IDLE_MS = 10_000
/** Minimum pause between pages. A slower page is followed by a pause as long as it took. */
const MIN_PAUSE_MS = 20
/** After this many consecutive failures a peer is skipped for a while, so that another can take over. */
const MAX_FAILURES = 5
const PEER_BACKOFF_MS = 600_000

/** The other servers of the cluster, as sources of history. */
export interface HistoryPeers {
  listServers(): Promise<readonly string[]>
  fetchAvailability(server: string): Promise<HistoryAvailability>
  fetchPage(server: string, request: ExportRequest): Promise<ExportPage>
}

/** A gap in the history. With `only`, it affects a single table of one host. */
interface MissingRange extends HistoryGap {
  readonly only?: HostTableSeries
}

/** A transfer in progress. Stored as JSON, so that it resumes after a restart. */
interface Transfer extends GapRange {
  readonly server: string
  /** The gap that this transfer fills, wholly or in part. */
  readonly gap: MissingRange
  readonly after?: ExportRequest['after']
}

/**
 * Fills gaps in the local history from peers: after an outage longer than the change log covers, after disk
 * loss or corruption, and on a replacement server. Peers export only final history, so the last 15 minutes
 * before a server joined arrive 15 minutes late. A gap stays recorded until its transfer completes, which
 * makes a crash at any point safe.
 */
export class HistoryBackfill {
  private readonly peers: HistoryPeers
  private readonly log: Logger
  private failures = 0
  /** When each failed peer may be tried again, on the performance.now() clock. */
  private readonly backoffUntil = new Map<string, number>()

  constructor(peers: HistoryPeers, log: Logger) {
    this.peers = peers
    this.log = log
  }

  /**
   * Fetches and stores the next page.
   * @param oldest the retention cutoff, in ms since the epoch
   * @returns the milliseconds until the next step
   */
  async step(db: HistoryDb, oldest: number): Promise<number> {
    const transfer = readPendingTransfer(db) ?? (await this.chooseTransfer(db, oldest))
    if (!transfer) return BACKFILL_IDLE_MS
    const startedMs = performance.now()
    try {
      await this.transferPage(db, transfer)
      this.failures = 0
    } catch (cause) {
      // A corrupt local chunk is not the peer's fault.
      if (cause instanceof CorruptChunkError && cause.id !== undefined) throw cause
      if (++this.failures >= MAX_FAILURES) {
        this.backoffUntil.set(transfer.server, performance.now() + PEER_BACKOFF_MS)
        db.metadata.setTransfer(undefined)
        this.failures = 0
      }
      throw new Error(`backfill from ${transfer.server} failed: ${describeError(cause)}`, { cause })
    }
    return Math.max(MIN_PAUSE_MS, performance.now() - startedMs)
  }

  private async transferPage(db: HistoryDb, transfer: Transfer): Promise<void> {
    const { server, from, until, after, gap } = transfer
    const { only } = gap
    // A change at the very end of a corrupt range is already in the next local chunk.
    const end = only && until === gap.until ? until - 1 : until
    const request = { from, until: end, ...(after && { after }), ...(only && { only }) }
    const { parts, damages, next } = await this.peers.fetchPage(server, { what: 'parts', ...request })
    if (only && (damages.length > 0 || parts.some(({ bytes }) => bytes.length === 0)))
      throw new Error('its copy of the chunk is also corrupt, or too large to transfer')
    db.sql.writeTransaction(() => {
      const local = db.metadata.readCorruptRanges()
      const added = damages.filter((range) => !local.some((other) => isDeepStrictEqual(range, other)))
      db.metadata.setCorruptRanges([...local, ...added])
      for (const part of parts)
        if (matchesSeriesFilter(only, part)) importChunk(db, part, { from, until: gap.until })
      db.metadata.setTransfer(next && JSON.stringify({ ...transfer, after: next }))
      if (next) return
      clearUnreceived(db, { from, until: gap.until }, only)
      markFilled(db, transfer)
    })
    const subject = only ? `history of table ${only.table} of ${only.host}` : 'history'
    const range = `${formatIsoSeconds(from)} to ${formatIsoSeconds(until)}`
    if (!next) this.log.info(`backfilled ${subject} from ${server}: ${range}`)
  }

  /** Starts a transfer of the longest missing range that any peer has. */
  private async chooseTransfer(db: HistoryDb, oldest: number): Promise<Transfer | undefined> {
    const gaps = readMissingRanges(db, oldest)
    if (gaps.length === 0) return undefined
    const offers: (Transfer & { readonly availability: HistoryAvailability })[] = []
    for (const server of await this.peers.listServers()) {
      if ((this.backoffUntil.get(server) ?? 0) > performance.now()) continue
      try {
        const availability = await this.peers.fetchAvailability(server)
        for (const gap of gaps) {
          const range = findBackfillRange(gap, narrowToSeries(availability, gap.only), oldest)
          if (range) offers.push({ server, gap, availability, ...range })
        }
      } catch (error) {
        // Unreachable peers are reported elsewhere, and the next step retries.
        this.log.debug(`cannot query the available history of ${server}: ${errorMessage(error)}`)
      }
    }
    const [best] = offers.sort((a, b) => b.until - b.from - (a.until - a.from))
    if (!best) return undefined
    const { availability, ...transfer } = best
    db.sql.writeTransaction(() => {
      db.metadata.setTransfer(JSON.stringify(transfer))
      if (!transfer.gap.only) adoptCutoffs(db, availability, transfer)
    })
    return transfer
  }
}

/** Copies the peer's per-host and per-table cutoffs: what it pruned will be missing here too. */
function adoptCutoffs(db: HistoryDb, availability: HistoryAvailability, { from, gap }: Transfer): void {
  for (const { host, since } of availability.shortened)
    if (since > from) db.metadata.setHostCutoff(host, Math.min(since, gap.until))
  const tableCutoffs = new Map(db.metadata.readTableCutoffs().map(({ table, since }) => [table, since]))
  for (const { table, since } of availability.tables)
    if (since > Math.max(from, tableCutoffs.get(table) ?? 0))
      db.metadata.setTableCutoff(table, Math.min(since, gap.until))
}

/** Narrows a peer's availability to one table of one host. */
function narrowToSeries(availability: HistoryAvailability, only?: HostTableSeries): HistoryAvailability {
  if (!only) return availability
  const cutoffs = [
    ...availability.shortened.filter(({ host }) => host === only.host),
    ...availability.tables.filter(({ table }) => table === only.table),
  ]
  const begin = Math.max(availability.begin, ...cutoffs.map(({ since }) => since))
  const gaps = [
    ...availability.gaps,
    ...availability.damages.filter((range) => matchesSeriesFilter(only, range)),
  ]
  return { ...availability, begin, gaps: gaps.sort((a, b) => a.from - b.from) }
}

function readPendingTransfer(db: HistoryDb): Transfer | undefined {
  const text = db.metadata.readTransfer()
  if (text === undefined) return undefined
  const transfer = JSON.parse(text) as Transfer
  // Retention may have pruned the gap in the meantime.
  const { until, only } = transfer.gap
  const isSameGap = (range: MissingRange) => range.until === until && isDeepStrictEqual(range.only, only)
  return readMissingRanges(db, 0).some(isSameGap) ? transfer : undefined
}

/**
 * Returns the ranges to fill. The time before the history starts counts as a gap from 0. Each range ends in a
 * snapshot, before which all entries were compacted, so an imported chunk hides none. That is not true of a
 * clock's gap, which also holds changes that a peer may have put at other times.
 */
function readMissingRanges(db: HistoryDb, oldest: number): MissingRange[] {
  const begin = db.metadata.readStartTime()
  if (begin === undefined) return []
  const corrupt = db.metadata
    .readCorruptRanges()
    .flatMap(({ from, until, ...only }) => (until === OPEN_RANGE_END ? [] : { from, until, why: '', only }))
  const beforeStart = { from: 0, until: begin, why: 'this server was not recording yet' }
  const unrecorded = db.metadata.readGaps().filter((gap) => !isClockGap(gap))
  return [beforeStart, ...unrecorded, ...corrupt].filter(({ until }) => until > oldest)
}

/**
 * Returns the longest part of a gap that a peer has. Short parts are skipped, because every transfer starts
 * with a full snapshot of all rows.
 */
export function findBackfillRange(
  gap: HistoryGap,
  { begin, settled, gaps, restoredUntil }: HistoryAvailability,
  oldest: number,
): GapRange | undefined {
  const from = Math.max(gap.from, begin, oldest)
  const until = Math.min(gap.until, settled)
  const peerGaps = gaps.filter((range) => range.until > from && range.from < until)
  const ends = [...peerGaps.map((range) => range.from), until]
  // The peer's gaps may be nested.
  let start = from
  const ranges = ends.map((end, i) => {
    start = Math.max(start, peerGaps[i - 1]?.until ?? 0)
    return { from: start, until: end }
  })
  const [longest] = ranges.sort((a, b) => b.until - b.from - (a.until - a.from))
  const length = longest!.until - longest!.from
  const coversGap = longest!.from === gap.from && longest!.until === gap.until
  const isRestored = restoredUntil !== undefined && longest!.until <= restoredUntil
  // If the peer's history is not final yet, wait: the rest of the gap is available soon.
  const minLengthMs = settled < gap.until ? HOUR_MS : MINUTE_MS
  return length > 0 && (coversGap || isRestored || length >= minLengthMs) ? longest : undefined
}

/** Records a completed transfer. Any part of the gap outside it remains a gap. */
function markFilled(db: HistoryDb, { gap, from, until }: Transfer): void {
  const { only } = gap
  if (only) {
    const unaffected = db.metadata
      .readCorruptRanges()
      .filter(
        (range) => !matchesSeriesFilter(only, range) || range.from !== gap.from || range.until !== gap.until,
      )
    const remainders = [
      { ...only, from: gap.from, until: from },
      { ...only, from: until, until: gap.until },
    ]
    db.metadata.setCorruptRanges([...unaffected, ...remainders.filter((range) => range.from < range.until)])
    return
  }
  if (gap.from === 0) db.metadata.setStartTime(from)
  else {
    db.metadata.deleteGap(gap)
    if (gap.from < from) db.metadata.addGap({ ...gap, until: from })
  }
  if (until < gap.until) db.metadata.addGap({ ...gap, from: until })
}

/** @param within from the start of the transfer to the end of the gap, where local history resumes */
function importChunk(db: HistoryDb, part: EncodedChunk, within: GapRange): void {
  const { host, table, ms, bytes } = part
  if (bytes.length === 0) pruneHostBefore(db, host, within.until)
  else {
    // Decoding also verifies the checksum.
    const chunk = decodeChunk(bytes)
    if (table === '') importAgentRecords(db, host, ms, chunk, within)
    if (!RECORDED_TABLES.has(table) || ms < within.from || ms >= within.until) return
    if (ms === within.from) clearSeries(db, part, within)
    db.addChunk(part)
  }
}

/**
 * Deletes the local chunks of a table inside a gap, which may hold writes that were lost in a failover. The
 * state at the end of the gap is preserved.
 */
function clearSeries(db: HistoryDb, { host, table }: HostTableSeries, { from, until }: GapRange): void {
  const after = db.readChunkAt(host, table, until)
  if (!db.hasChunkAfter(host, table, until - 1, until))
    db.addChunk({ host, table, ms: until, bytes: encodeChunk(trimChunkStart(after, until)) })
  db.deleteChunks(host, table, { from, until })
  const before = db.readChunkAt(host, table, from)
  if (!before?.changes.some(({ at }) => at > from)) return
  const changes = before.changes.filter(({ at }) => at <= from)
  db.replaceChunk({ host, table, ms: from, bytes: encodeChunk({ base: before.base, changes }) })
}

/** Clears the tables and agents for which the peer sent nothing: only a failed master ever saw them. */
function clearUnreceived(db: HistoryDb, within: GapRange, only: MissingRange['only']): void {
  const { from } = within
  for (const series of only ? [only] : db.listSeries())
    if (!db.hasChunkAfter(series.host, series.table, from - 1, from)) clearSeries(db, series, within)
  for (const host of only ? [] : db.agents.listFirstSeen(within))
    importAgentRecords(db, host, from, createEmptyChunk(), within)
}

/** Replaces an agent's records inside a gap with those of the chunk. */
function importAgentRecords(
  db: HistoryDb,
  host: string,
  ms: number,
  chunk: HistoryChunk,
  gap: GapRange,
): void {
  const { from, until } = gap
  if (ms === from) {
    const [after] = db.agents.readBetween(host, until, until, 1)
    db.agents.deleteBetween(host, { from, until })
    db.agents.add(host, from, chunk.base.get('')?.row ?? '')
    db.agents.add(host, until, after?.record ?? '')
  }
  for (const { at, row } of chunk.changes) if (at > from && at < until) db.agents.add(host, at, row ?? '')
}
