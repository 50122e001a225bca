import { isDeepStrictEqual } from 'node:util'
import type { HistoryGap } from '../../model/queries/store-reader.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { RECORDED_TABLES } from '../ingest/compactor.ts'
import { pruneHostBefore } from '../maintenance/size-retention.ts'
import { type Chunk, CorruptChunkError, decodeChunk, encodeChunk } from '../storage/chunk.ts'
import type { EncodedChunk, HistoryDb } from '../storage/history-db.ts'
import { type CorruptRange, OPEN_END } from '../storage/metadata.ts'
import {
  type ExportPage,
  type ExportRequest,
  type HistoryAvailability,
  matchesSeries,
  sliceChunkFrom,
} from './export.ts'

const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000]
/** How long to wait while nothing is missing, or nobody has it; milliseconds. */
export const BACKFILL_IDLE_MS = 10_000
/** The least between two portions, in milliseconds; one that took longer is followed by a rest as long. */
const MIN_PAUSE_MS = 20
/** A server that failed so often is not asked for a while, in milliseconds: another may have the same. */
const MAX_FAILURES = 5
const PEER_BACKOFF_MS = 600_000

/** The other servers of the cluster. All reject with a sentence if one cannot be asked. */
export interface HistoryPeers {
  listServers(): Promise<readonly string[]>
  fetchAvailability(server: string): Promise<HistoryAvailability>
  fetchPage(server: string, request: ExportRequest): Promise<ExportPage>
}

type Range = Pick<HistoryGap, 'from' | 'until'>

/** A gap; with `only`, one of a single table of one host. */
interface MissingRange extends HistoryGap {
  readonly only?: Pick<CorruptRange, 'host' | 'table'>
}

/** What is being had of another server, and how far that is. */
interface Transfer extends Range {
  readonly server: string
  /** In which gap it is. */
  readonly gap: MissingRange
  readonly after?: ExportRequest['after']
}

/**
 * Fills the gaps in the past of this server from those of the others: after it was away for longer than the
 * log reaches back, after it lost its disk or a part of it, and where it takes the place of another one. Only
 * what is settled is given out: the last quarter of an hour before a server came is there as much later.
 * A gap stays one until all of it is here, whatever dies meanwhile.
 */
export class HistoryBackfill {
  private readonly peers: HistoryPeers
  private readonly log: Log
  private failures = 0
  /** Until when each is not asked, as performance.now() has it. */
  private readonly backoffUntil = new Map<string, number>()

  constructor(peers: HistoryPeers, log: Log) {
    this.peers = peers
    this.log = log
  }

  /**
   * Takes the next portion. @returns the milliseconds until the next step; rejects with a sentence if a
   * server stopped giving
   * @param oldest of before this moment nothing is kept; ms since the epoch
   */
  async step(db: HistoryDb, oldest: number): Promise<number> {
    const transfer = readPendingTransfer(db) ?? (await this.chooseTransfer(db, oldest))
    if (!transfer) return BACKFILL_IDLE_MS
    const { server, from, until, after } = transfer
    const { only } = transfer.gap
    const startedMs = performance.now()
    try {
      const request = {
        what: 'parts',
        from,
        // What changed as a damage ends is in the next piece here, and would be there twice.
        until: only && until === transfer.gap.until ? until - 1 : until,
        ...(after ? { after } : {}),
        ...(only ? { only } : {}),
      } as const
      const { parts, damages, next } = await this.peers.fetchPage(server, request)
      if (only && (damages.length > 0 || parts.some(({ bytes }) => bytes.length === 0)))
        throw new Error('its copy of the chunk is also corrupt, or too large to transfer')
      db.writeTransaction(() => {
        const local = db.readCorruptRanges()
        db.setCorruptRanges([
          ...local,
          ...damages.filter((range) => !local.some((other) => isDeepStrictEqual(range, other))),
        ])
        for (const part of parts.filter((range) => matchesSeries(only, range)))
          importChunk(db, part, { from, until: transfer.gap.until })
        db.setTransfer(next && JSON.stringify({ ...transfer, after: next }))
        if (next) return
        clearUnreceived(db, { from, until: transfer.gap.until }, only)
        markFilled(db, transfer)
      })
      this.failures = 0
      const scope = only ? ` of table ${only.table} of ${only.host}` : ''
      if (!next)
        this.log.info(
          `${server} gave the past${scope} from ${formatIsoSeconds(from)} to ${formatIsoSeconds(until)}`,
        )
    } catch (error) {
      // One of this server's own is no fault of the other.
      if (error instanceof CorruptChunkError && error.id !== undefined) throw error
      if (++this.failures >= MAX_FAILURES) {
        this.backoffUntil.set(server, performance.now() + PEER_BACKOFF_MS)
        db.setTransfer(undefined)
        this.failures = 0
      }
      throw new Error(`backfill from ${server} failed: ${errorMessage(error)}`)
    }
    return Math.max(MIN_PAUSE_MS, performance.now() - startedMs)
  }

  /** The longest while that another server knows and this one does not. */
  private async chooseTransfer(db: HistoryDb, oldest: number): Promise<Transfer | undefined> {
    const gaps = readMissingRanges(db, oldest)
    if (gaps.length === 0) return undefined
    const offers: (Transfer & { readonly span: HistoryAvailability })[] = []
    for (const server of await this.peers.listServers()) {
      if ((this.backoffUntil.get(server) ?? 0) > performance.now()) continue
      try {
        const span = await this.peers.fetchAvailability(server)
        for (const gap of gaps) {
          const range = findBackfillRange(gap, gap.only ? narrowToSeries(span, gap.only) : span, oldest)
          if (range) offers.push({ server, gap, span, ...range })
        }
      } catch (error) {
        // Who is away is said elsewhere, and can be asked later.
        this.log.debug(`cannot query the available history of ${server}: ${errorMessage(error)}`)
      }
    }
    const [best] = offers.sort((a, b) => b.until - b.from - (a.until - a.from))
    if (!best) return undefined
    const { span, ...transfer } = best
    db.writeTransaction(() => {
      db.setTransfer(JSON.stringify(transfer))
      if (!transfer.gap.only) adoptCutoffs(db, span, transfer)
    })
    return transfer
  }
}

/** What the other server lacks of single hosts and tables, this one will lack, too. */
function adoptCutoffs(db: HistoryDb, span: HistoryAvailability, { from, gap }: Transfer): void {
  for (const { host, since } of span.shortened)
    if (since > from) db.setHostCutoff(host, Math.min(since, gap.until))
  const tableCutoffs = new Map(db.readTableCutoffs().map(({ table, since }) => [table, since]))
  for (const { table, since } of span.tables)
    if (since > Math.max(from, tableCutoffs.get(table) ?? 0))
      db.setTableCutoff(table, Math.min(since, gap.until))
}

/** Of which time a server knows one table of one host. */
function narrowToSeries(
  span: HistoryAvailability,
  only: NonNullable<MissingRange['only']>,
): HistoryAvailability {
  const cutoffs = [
    ...span.shortened.filter(({ host }) => host === only.host),
    ...span.tables.filter(({ table }) => table === only.table),
  ]
  return {
    ...span,
    begin: Math.max(span.begin, ...cutoffs.map(({ since }) => since)),
    gaps: [...span.gaps, ...span.damages.filter((range) => matchesSeries(only, range))].sort(
      (a, b) => a.from - b.from,
    ),
  }
}

function readPendingTransfer(db: HistoryDb): Transfer | undefined {
  const text = db.readTransfer()
  if (text === undefined) return undefined
  const transfer = JSON.parse(text) as Transfer
  // It may be forgotten meanwhile, as too old.
  const { until, only } = transfer.gap
  return readMissingRanges(db, 0).some(
    (range) => range.until === until && isDeepStrictEqual(range.only, only),
  )
    ? transfer
    : undefined
}

/** Of which time this server knows nothing. The time before its past begins is a gap from 0 on. */
function readMissingRanges(db: HistoryDb, oldest: number): MissingRange[] {
  const begin = db.readStartTime()
  if (begin === undefined) return []
  const corrupt = db
    .readCorruptRanges()
    .flatMap(({ from, until, ...only }) => (until === OPEN_END ? [] : { from, until, why: '', only }))
  return [
    { from: 0, until: begin, why: 'this server was not recording yet' },
    ...db.readGaps(),
    ...corrupt,
  ].filter(({ until }) => until > oldest)
}

/**
 * The longest part of a gap that another server knows, if it is worth its rows: each while brings all of
 * them, as they were at its beginning.
 */
export function findBackfillRange(
  gap: HistoryGap,
  { begin, settled, gaps, restoredUntil }: HistoryAvailability,
  oldest: number,
): Range | undefined {
  const [from, until] = [Math.max(gap.from, begin, oldest), Math.min(gap.until, settled)]
  const peerGaps = gaps.filter((range) => range.until > from && range.from < until)
  const ends = [...peerGaps.map((range) => range.from), until]
  // One may lie within another.
  let start = from
  const ranges = ends.map((end, i) => {
    start = Math.max(start, peerGaps[i - 1]?.until ?? 0)
    return { from: start, until: end }
  })
  const [longest] = ranges.sort((a, b) => b.until - b.from - (a.until - a.from))
  const length = longest!.until - longest!.from
  const coversGap = longest!.from === gap.from && longest!.until === gap.until
  const isRestored = restoredUntil !== undefined && longest!.until <= restoredUntil
  // What is not settled yet comes soon, and with it the rest.
  const minLengthMs = settled < gap.until ? HOUR_MS : MINUTE_MS
  return length > 0 && (coversGap || isRestored || length >= minLengthMs) ? longest : undefined
}

/** All of it is here now. What is left of the gap stays one. */
function markFilled(db: HistoryDb, { gap, from, until }: Transfer): void {
  const { only } = gap
  if (only) {
    const unaffected = db
      .readCorruptRanges()
      .filter((range) => !matchesSeries(only, range) || range.from !== gap.from || range.until !== gap.until)
    const remainders = [
      { ...only, from: gap.from, until: from },
      { ...only, from: until, until: gap.until },
    ]
    db.setCorruptRanges([...unaffected, ...remainders.filter((range) => range.from < range.until)])
    return
  }
  if (gap.from === 0) db.setStartTime(from)
  else {
    db.deleteGap(gap)
    if (gap.from < from) db.addGap({ ...gap, until: from })
  }
  if (until < gap.until) db.addGap({ ...gap, from: until })
}

/** @param within from where on the part is of use, and the end of the gap: from there on this server knows */
function importChunk(db: HistoryDb, part: EncodedChunk, within: Range): void {
  const { host, table, ms, bytes } = part
  if (bytes.length === 0) pruneHostBefore(db, host, within.until)
  else {
    // Also to see that it is whole.
    const chunk = decodeChunk(bytes)
    if (table === '') importAgentRecords(db, part, chunk, within)
    if (!RECORDED_TABLES.has(table) || ms < within.from || ms >= within.until) return
    if (ms === within.from) clearSeries(db, part, within)
    db.addChunk(part)
  }
}

/**
 * Forgets what is here of a table in a gap: a lost master may have given it out. How it was at the end of the
 * gap stays as this server has it.
 */
function clearSeries(
  db: HistoryDb,
  { host, table }: Pick<EncodedChunk, 'host' | 'table'>,
  { from, until }: Range,
): void {
  const after = db.readChunkAt(host, table, until)
  if ([...db.readStoredChunksBetween(host, table, until - 1, until)].length === 0) {
    const chunk = after ? sliceChunkFrom(after, until) : { base: new Map(), changes: [] }
    db.addChunk({ host, table, ms: until, bytes: encodeChunk(chunk) })
  }
  db.deleteChunks(host, table, { from, until })
  const before = db.readChunkAt(host, table, from)
  if (!before?.changes.some(({ at }) => at > from)) return
  const changes = before.changes.filter(({ at }) => at <= from)
  db.replaceChunk({ host, table, ms: from, bytes: encodeChunk({ base: before.base, changes }) })
}

/** Does the same where the other server knows nothing of a table or an agent: a lost master alone did. */
function clearUnreceived(db: HistoryDb, within: Range, only: MissingRange['only']): void {
  const { from } = within
  for (const series of only ? [only] : db.listSeries())
    if ([...db.readStoredChunksBetween(series.host, series.table, from - 1, from)].length === 0)
      clearSeries(db, series, within)
  for (const host of only ? [] : db.listAgentsFirstSeen(within))
    importAgentRecords(db, { host, ms: from }, { base: new Map(), changes: [] }, within)
}

/** The same for what was known of an agent itself. */
function importAgentRecords(
  db: HistoryDb,
  { host, ms }: Pick<EncodedChunk, 'host' | 'ms'>,
  { base, changes }: Chunk,
  { from, until }: Range,
): void {
  if (ms === from) {
    const [after] = db.readAgentBetween(host, until, until, 1)
    db.deleteAgent(host, { from, until })
    db.addAgent(host, from, base.get('')?.row ?? '')
    db.addAgent(host, until, after?.record ?? '')
  }
  for (const { at, row } of changes) if (at > from && at < until) db.addAgent(host, at, row ?? '')
}
