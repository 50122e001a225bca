import { forEachTransition, type HistoryRange } from '../../history/read/change-scan.ts'
import type { HistoryAccess } from '../../history/read/history-access.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'
import { ApiError } from '../../protocol/messages/errors.ts'
import { hasOnlyNodes, mayIncludeNode, toNodeList } from '../../protocol/outages/node-list.ts'
import {
  type Boundary,
  GAP_KEY_PREFIX,
  MIN_OUTAGE_MS,
  OUTAGE_KEY_PREFIX,
  OUTAGE_SERIES,
  type Outage,
  type RecordingGap,
} from '../../protocol/outages/outage.ts'
import { parseOutageRows } from '../../protocol/outages/outage-rows.ts'
import type { QueryDataSources } from '../core/handler.ts'

/** What happened during a gap is noticed within this time of its end. */
const NOTICE_MS = 3000
/** The store still has every row that ended this recently, unless there were over a hundred. */
const HISTORY_LAG_MS = 60_000
/** A new cluster starts to record outages within this time of the start of its history. */
const FIRST_RECORD_MS = 600_000

export interface OutageReport {
  /** Those that overlap the range, newest first. */
  readonly outages: readonly Outage[]
  /** Cut to the range, newest first. One without an end goes on. */
  readonly gaps: readonly RecordingGap[]
  /** Usually a few seconds ago. An outage that began later may be missing. */
  readonly recordedUntil: number | undefined
  /** When the record began, if netq was installed within the range. `gaps` has the time before it. */
  readonly recordedSince: number | undefined
}

export async function readOutages(
  sources: Pick<QueryDataSources, 'history' | 'outages'>,
  { from, to }: HistoryRange,
  now: number,
): Promise<OutageReport> {
  const recent = await sources.outages()
  const { recordedUntil } = recent
  const past = readHistory(sources.history, from, now)
  const stored = parseOutageRows(past.rows)
  // For stored rows: a master of release 0.2.0 deleted them without ending them.
  const getDeletion = (key: string) => past.deletions.get(key) ?? now
  const gaps: RecordingGap[] = [...past.gaps, ...recent.gaps.values()]
  for (const [id, gap] of stored.gaps)
    if (!recent.gaps.has(id)) gaps.push({ end: getDeletion(GAP_KEY_PREFIX + id), ...gap })
  if (now - (recordedUntil ?? 0) > STALE_MS) gaps.push({ start: recordedUntil ?? 0, reason: 'not-recorded' })
  const outages = [...recent.outages.values()]
  for (const [id, outage] of stored.outages)
    if (!recent.outages.has(id))
      outages.push({ end: { time: getDeletion(OUTAGE_KEY_PREFIX + id) }, ...outage })
  const widen = createBoundaryWidener(gaps, past.writes)
  // A repair is seen at once, also if it ends the doubt about other paths.
  const widenEnd = createBoundaryWidener(
    gaps.filter(({ reason }) => reason !== 'unverified'),
    past.writes,
  )
  return {
    outages: outages
      .filter(({ start, end }) => !end || end.time - start.time >= MIN_OUTAGE_MS)
      .filter(({ start, timeoutMs = 0, end }) => start.time - timeoutMs <= to && (end?.time ?? to) >= from)
      .map((outage) => ({
        ...outage,
        start: backdateStart(outage, widen(outage.start, outage.id)),
        ...(outage.end && { end: widenEnd(outage.end, outage.id) }),
      }))
      .sort((a, b) => b.start.time - a.start.time),
    gaps: selectGaps(gaps, { from, to }, now),
    recordedUntil,
    recordedSince: findInstallation(gaps, { from, to }),
  }
}

/**
 * The first record ends a gap that starts at 0. It is no new installation if the history is much older, as
 * after a restore or an upgrade from a release that recorded no outages.
 */
function findInstallation(gaps: readonly RecordingGap[], { from, to }: HistoryRange): number | undefined {
  const findEnd = (reason: RecordingGap['reason']) =>
    gaps.find((gap) => gap.reason === reason && gap.start === 0)?.end
  const firstRecord = findEnd('not-recorded')
  const historyStart = findEnd('no-history') ?? 0
  if (firstRecord === undefined || firstRecord <= from || historyStart <= from) return undefined
  if (historyStart < firstRecord - FIRST_RECORD_MS || historyStart > firstRecord + HISTORY_LAG_MS)
    return undefined
  const start = Math.max(firstRecord, historyStart)
  return start < to ? start : undefined
}

/** A loss that a timer revealed began while the timer ran, and most likely with its cause. */
function backdateStart({ timeoutMs, cause }: Outage, start: Boundary): Boundary {
  if (timeoutMs === undefined || start.uncertaintyMs === undefined) return start
  const earliest = start.time - start.uncertaintyMs - timeoutMs
  const latest = start.time + start.uncertaintyMs
  const time = cause && cause.time >= earliest ? Math.min(cause.time, start.time) : start.time
  return { time, uncertaintyMs: Math.max(time - earliest, latest - time) }
}

/** Returns true if every lost path begins or ends at one of these nodes. */
export const isConfinedTo = ({ paths }: Outage, matches: (hostname: string) => boolean): boolean =>
  paths.every(({ from, to }) => hasOnlyNodes(from, matches) || hasOnlyNodes(to, matches))

/** Returns true if the fault or its cause is on a matching node, or one may have lost a path. */
export function involvesNode(outage: Outage, matches: (hostname: string) => boolean): boolean {
  const { hostname, cause, paths } = outage
  const ends = paths.flatMap(({ from, to }) => [from, to])
  return (
    [hostname, cause?.hostname ?? hostname].some(matches) ||
    ends.some((list) => mayIncludeNode(list, matches))
  )
}

/** Reads on to the present, because a row is complete only when it leaves the store. */
function readHistory(history: HistoryAccess, from: number, now: number) {
  const rows = new Map<string, string>()
  const deletions = new Map<string, number>()
  const writes = new Map<string, number>()
  const toGap = (start: number, end: number): RecordingGap => ({ start, end, reason: 'no-history' })
  const { host, table } = OUTAGE_SERIES
  try {
    const range = history.openRange({ from, to: now }, now)
    forEachTransition(range.file, host, [table], range, ({ key, at, before, after }) => {
      rows.set(key, (after ?? before)!)
      if (after === undefined) deletions.set(key, at)
      else writes.set(key, at)
    })
    const { metadata } = range.file
    const corrupt = metadata.readCorruptRanges().filter((one) => one.host === host)
    const until = metadata.readCheckpoint()?.until ?? 0
    const gaps = [
      toGap(0, Math.max(range.from, metadata.readRetentionStart(host)(table))),
      ...[...metadata.readGaps(), ...corrupt].map((gap) => toGap(gap.from, Math.min(gap.until, now))),
      ...(now - until > HISTORY_LAG_MS ? [toGap(until, now - HISTORY_LAG_MS)] : []),
      ...range.losses.map(
        ({ hostname, from, until }): RecordingGap => ({
          start: from,
          ...(until <= now && { end: until }),
          reason: 'lost-changes',
          nodes: toNodeList([hostname]),
        }),
      ),
    ]
    return { rows, deletions, writes, gaps }
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    return { rows, deletions, writes, gaps: [toGap(0, now - HISTORY_LAG_MS)] }
  }
}

/**
 * What was noticed at the end of a gap may have happened at any time within it.
 * @param writes when each row was last written
 */
function createBoundaryWidener(
  gaps: readonly RecordingGap[],
  writes: ReadonlyMap<string, number>,
): (boundary: Boundary, outageId: string) => Boundary {
  // Late changes carry their own times.
  const blind = gaps.filter(
    ({ reason, end }) => end !== undefined && reason !== 'no-history' && reason !== 'late-data',
  )
  return (boundary, outageId) => {
    const { time, uncertaintyMs = 0 } = boundary
    let earliest = time
    // An outage from before this cluster's first record was restored, and another cluster has timed it.
    const writtenAt = writes.get(OUTAGE_KEY_PREFIX + outageId) ?? Number.POSITIVE_INFINITY
    for (const { start, end, nodes } of blind.filter((gap) => gap.start > 0 || writtenAt >= gap.end!))
      if (time >= (nodes ? end! - NOTICE_MS : start) && time <= end! + NOTICE_MS)
        earliest = Math.min(earliest, start)
    if (earliest === time) return boundary
    return earliest === 0 ? { time } : { time, uncertaintyMs: Math.max(uncertaintyMs, time - earliest) }
  }
}

/** Cuts the gaps to a range, and drops those that lie within one of the whole network. */
export function selectGaps(
  gaps: readonly RecordingGap[],
  { from, to }: HistoryRange,
  now: number,
): RecordingGap[] {
  const getEnd = ({ end }: RecordingGap) => end ?? Number.MAX_SAFE_INTEGER
  let coveredUntil = 0
  return gaps
    .filter(({ start, end = to }) => start < to && end > from)
    .map((gap) => ({ ...gap, start: Math.max(gap.start, from), ...((gap.end ?? now) > to && { end: to }) }))
    .sort((a, b) => a.start - b.start || getEnd(b) - getEnd(a))
    .filter((gap) => {
      if (getEnd(gap) <= coveredUntil) return false
      if (!gap.nodes) coveredUntil = getEnd(gap)
      return true
    })
    .reverse()
}
