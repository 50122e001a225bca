import type { HistoryPeerRequest } from '../../model/protocol/peer.ts'
import { KNOWN, SETTLED_MS } from '../ingest/compactor.ts'
import { AT_ONCE_MS, stateIn } from '../read/snapshot-reader.ts'
import { type Piece, packed, type Turn, unpacked } from '../storage/chunk.ts'
import type { HistoryFile, PackedPiece } from '../storage/history-db.ts'
import { type Damage, MOST_DAMAGES } from '../storage/metadata.ts'
import { turnsByTable } from '../storage/row-changes.ts'

/** Parts in one answer, and their bytes: it ends with the first that goes beyond. */
const PARTS = 2000
const BYTES = 2 ** 20
/** A part of more bytes is left out: one host must not keep the past of the others from being had. */
const LARGEST = 40 * 2 ** 20
/** Gaps that are named; what is before them counts as unknown. */
const GAPS = 1000
/** Records of an agent in one part. */
const RECORDS = 500

export type PartsAsked = Extract<HistoryPeerRequest, { readonly what: 'parts' }>
/** Where a portion ends: the next begins after this table of this host, or in it, with what is of `ms`. */
type Place = NonNullable<PartsAsked['after']>

/** Of which time a server can tell another. Times in ms since the epoch. */
export interface Span {
  readonly begin: number
  /** What is younger can still be taken back by a change of master, and is not given out. */
  readonly settled: number
  /** History up to this time came from a backup. It is final, however recent or short it is. */
  readonly restoredUntil?: number
  readonly gaps: readonly { readonly from: number; readonly until: number }[]
  readonly shortened: readonly { readonly host: string; readonly since: number }[]
  /** Tables of which it keeps less. */
  readonly tables: readonly { readonly table: string; readonly since: number }[]
  readonly damages: readonly Damage[]
}

export function spanOf(file: HistoryFile): Span {
  const [gaps, begin, marks] = [file.gaps(), file.begin(), file.marks()]
  if (begin === undefined || !marks)
    return { begin: 0, settled: 0, gaps: [], shortened: [], tables: [], damages: [] }
  const damages = damagesIn(file, { from: 0, until: marks.until }).sort((a, b) => a.until - b.until)
  const restoredUntil = file.restoredUntil()
  return {
    begin: Math.max(begin, gaps.at(-GAPS - 1)?.until ?? 0, damages.at(-MOST_DAMAGES - 1)?.until ?? 0),
    // By how far the log was followed, not by the clock: a lost master that is back after an hour still has
    // what it gave out last.
    settled: Math.max(
      marks.until - SETTLED_MS,
      Math.min(marks.until, restoredUntil ?? Number.NEGATIVE_INFINITY),
    ),
    ...(restoredUntil === undefined ? {} : { restoredUntil }),
    gaps: gaps.slice(-GAPS).map(({ from, until }) => ({ from, until })),
    shortened: file.shortened(),
    tables: file.tablesSince(),
    damages: damages.slice(-MOST_DAMAGES),
  }
}

/** Whether something is of the one table that is asked for, or all are. */
export const isIn = (only: PartsAsked['only'], { host, table }: Pick<Damage, 'host' | 'table'>) =>
  !only || (only.host === host && only.table === table)

/** As far as they lie in a while. */
function damagesIn(
  file: HistoryFile,
  { from, until, only }: Pick<PartsAsked, 'from' | 'until' | 'only'>,
): Damage[] {
  return file
    .damages()
    .map((one) => ({ ...one, from: Math.max(one.from, from), until: Math.min(one.until, until) }))
    .filter((one) => one.from < one.until && isIn(only, one))
}

/** Parts of the past of a while: host by host, table by table, each in the order of the log. */
export interface Excerpt {
  /**
   * The table '' is what was known of the agent itself. The first of each table begins with the while. One
   * without bytes was too large.
   */
  readonly parts: readonly PackedPiece[]
  /** What is missing in that while. With each portion: a piece may be cut out between two. */
  readonly damages: readonly Damage[]
  /** Absent: that is all. */
  readonly next?: Place
}

/** @param most bytes with which a portion ends */
export function excerptOf(file: HistoryFile, asked: PartsAsked, most = BYTES): Excerpt {
  return file.atOnce(() => {
    const end = performance.now() + 5 * AT_ONCE_MS
    const parts: PackedPiece[] = []
    const damages = damagesIn(file, asked)
    let bytes = 0
    for (const { part, after } of partsAfter(file, asked)) {
      parts.push(part.bytes.length > LARGEST ? { ...part, bytes: new Uint8Array() } : part)
      bytes += part.bytes.length
      if (after && (bytes >= most || parts.length >= PARTS || performance.now() > end))
        return { parts, damages, next: after }
    }
    return { parts, damages }
  })
}

function* partsAfter(
  file: HistoryFile,
  { from, until, after, only }: PartsAsked,
): Generator<{ readonly part: PackedPiece; readonly after: Place | undefined }> {
  for (const host of only ? [only.host] : hostsFrom(file, after?.host ?? '')) {
    const recent = turnsByTable(file.firstEntriesOf(host, until))
    for (const table of only ? [only.table] : ['', ...[...KNOWN].sort()]) {
      const isLast = host === after?.host && table === after.table
      if (host === after?.host && (table < after.table || (isLast && after.ms === undefined))) continue
      const place = { host, table, from, until, ...(isLast ? { next: after.ms! } : {}) }
      let held: PackedPiece | undefined
      for (const part of table === '' ? recordsOf(file, place) : piecesOf(file, place, recent(table))) {
        // Of one moment there may be several: then no portion ends between them.
        if (held) yield { part: held, after: held.ms < part.ms ? { host, table, ms: part.ms } : undefined }
        held = part
      }
      if (held) yield { part: held, after: { host, table } }
    }
  }
}

function* hostsFrom(file: HistoryFile, first: string): Generator<string> {
  for (let host: string | undefined = first; host !== undefined; host = file.nextHost(host)) yield host
}

interface While {
  readonly host: string
  readonly table: string
  readonly from: number
  readonly until: number
  /** What was before this was given out. */
  readonly next?: number
}

function* piecesOf(
  file: HistoryFile,
  { host, table, from, until, next }: While,
  recent: readonly Turn[],
): Generator<PackedPiece> {
  const waiting = file.hasPieceAfter(host, table, until) ? [] : recent
  const first = next === undefined ? file.pieceAt(host, table, from) : undefined
  let held: (PackedPiece & { readonly id?: number }) | undefined
  if (next === undefined && (first || waiting.length > 0 || file.hasPieceAfter(host, table, from)))
    held = {
      host,
      table,
      ms: from,
      bytes: packed(first ? since(first, from) : { base: new Map(), turns: [] }),
    }
  for (const piece of file.packedBetween(host, table, (next ?? from + 1) - 1, until)) {
    if (held) yield held
    held = piece
  }
  if (!held) return
  const { base, turns } = unpacked(held.bytes, held.id)
  const last = { base, turns: [...turns, ...waiting].filter(({ at }) => at <= until) }
  yield { ...held, bytes: packed(held.ms === from ? since(last, from) : last) }
}

/** A piece as it is from a moment on. */
export function since(piece: Piece, ms: number): Piece {
  return { base: stateIn(piece, [], ms), turns: piece.turns.filter(({ at }) => at > ms) }
}

/** What was known of an agent, as the only row of a table. */
function* recordsOf(file: HistoryFile, { host, table, from, until, next }: While): Generator<PackedPiece> {
  let ms: number | undefined = next ?? from
  while (ms !== undefined) {
    const records = file.agentBetween(host, ms, until, RECORDS)
    if (records.length === 0) return
    const turns = records.map(({ ms: at, record }): Turn => {
      return { at, changed: at, key: '', ...(record === '' ? {} : { row: record }) }
    })
    yield { host, table, ms, bytes: packed(since({ base: new Map(), turns }, ms)) }
    ms = records.length === RECORDS ? records.at(-1)!.ms : undefined
  }
}
