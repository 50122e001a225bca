import { isDeepStrictEqual } from 'node:util'
import type { HistoryGap } from '../../model/queries/store-reader.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { KNOWN } from '../ingest/compactor.ts'
import { forgetBefore } from '../maintenance/size-retention.ts'
import { DamagedPiece, type Piece, packed, unpacked } from '../storage/chunk.ts'
import type { HistoryFile, PackedPiece } from '../storage/history-db.ts'
import { type Damage, OPEN } from '../storage/metadata.ts'
import { type Excerpt, isIn, type PartsAsked, type Span, since } from './export.ts'

const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000]
/** How long to wait while nothing is missing, or nobody has it; milliseconds. */
export const BACKFILL_IDLE_MS = 10_000
/** The least between two portions, in milliseconds; one that took longer is followed by a rest as long. */
const REST_MS = 20
/** A server that failed so often is not asked for a while, in milliseconds: another may have the same. */
const TRIES = 5
const AVOIDED_MS = 600_000

/** The other servers of the cluster. All reject with a sentence if one cannot be asked. */
export interface Others {
  servers(): Promise<readonly string[]>
  span(server: string): Promise<Span>
  excerpt(server: string, asked: PartsAsked): Promise<Excerpt>
}

type Range = Pick<HistoryGap, 'from' | 'until'>

/** A gap; with `only`, one of a single table of one host. */
interface Lack extends HistoryGap {
  readonly only?: Pick<Damage, 'host' | 'table'>
}

/** What is being had of another server, and how far that is. */
interface Fetching extends Range {
  readonly server: string
  /** In which gap it is. */
  readonly gap: Lack
  readonly after?: PartsAsked['after']
}

/**
 * Fills the gaps in the past of this server from those of the others: after it was away for longer than the
 * log reaches back, after it lost its disk or a part of it, and where it takes the place of another one. Only
 * what is settled is given out: the last quarter of an hour before a server came is there as much later.
 * A gap stays one until all of it is here, whatever dies meanwhile.
 */
export class Backfill {
  private readonly others: Others
  private readonly log: Log
  private failures = 0
  /** Until when each is not asked, as performance.now() has it. */
  private readonly avoided = new Map<string, number>()

  constructor(others: Others, log: Log) {
    this.others = others
    this.log = log
  }

  /**
   * Takes the next portion. @returns the milliseconds until the next step; rejects with a sentence if a
   * server stopped giving
   * @param oldest of before this moment nothing is kept; ms since the epoch
   */
  async step(file: HistoryFile, oldest: number): Promise<number> {
    const fetching = fetchingIn(file) ?? (await this.choose(file, oldest))
    if (!fetching) return BACKFILL_IDLE_MS
    const { server, from, until, after } = fetching
    const { only } = fetching.gap
    const begun = performance.now()
    try {
      const asked = {
        what: 'parts',
        from,
        // What changed as a damage ends is in the next piece here, and would be there twice.
        until: only && until === fetching.gap.until ? until - 1 : until,
        ...(after ? { after } : {}),
        ...(only ? { only } : {}),
      } as const
      const { parts, damages, next } = await this.others.excerpt(server, asked)
      if (only && (damages.length > 0 || parts.some(({ bytes }) => bytes.length === 0)))
        throw new Error('that is damaged there, too, or too large')
      file.atomically(() => {
        const own = file.damages()
        file.setDamages([
          ...own,
          ...damages.filter((one) => !own.some((other) => isDeepStrictEqual(one, other))),
        ])
        for (const part of parts.filter((one) => isIn(only, one)))
          take(file, part, { from, until: fetching.gap.until })
        file.setFetching(next && JSON.stringify({ ...fetching, after: next }))
        if (next) return
        clearRest(file, { from, until: fetching.gap.until }, only)
        known(file, fetching)
      })
      this.failures = 0
      const what = only ? ` of the table ${only.table} of ${only.host}` : ''
      if (!next)
        this.log.info(
          `${server} gave the past${what} from ${formatIsoSeconds(from)} to ${formatIsoSeconds(until)}`,
        )
    } catch (error) {
      // One of this server's own is no fault of the other.
      if (error instanceof DamagedPiece && error.id !== undefined) throw error
      if (++this.failures >= TRIES) {
        this.avoided.set(server, performance.now() + AVOIDED_MS)
        file.setFetching(undefined)
        this.failures = 0
      }
      throw new Error(`${server} does not give what it has: ${errorMessage(error)}`)
    }
    return Math.max(REST_MS, performance.now() - begun)
  }

  /** The longest while that another server knows and this one does not. */
  private async choose(file: HistoryFile, oldest: number): Promise<Fetching | undefined> {
    const gaps = missing(file, oldest)
    if (gaps.length === 0) return undefined
    const offers: (Fetching & { readonly span: Span })[] = []
    for (const server of await this.others.servers()) {
      if ((this.avoided.get(server) ?? 0) > performance.now()) continue
      try {
        const span = await this.others.span(server)
        for (const gap of gaps) {
          const range = offered(gap, gap.only ? spanOfTable(span, gap.only) : span, oldest)
          if (range) offers.push({ server, gap, span, ...range })
        }
      } catch (error) {
        // Who is away is said elsewhere, and can be asked later.
        this.log.debug(`${server} cannot be asked for its past: ${errorMessage(error)}`)
      }
    }
    const [best] = offers.sort((a, b) => b.until - b.from - (a.until - a.from))
    if (!best) return undefined
    const { span, ...fetching } = best
    file.atomically(() => {
      file.setFetching(JSON.stringify(fetching))
      if (!fetching.gap.only) lackAlike(file, span, fetching)
    })
    return fetching
  }
}

/** What the other server lacks of single hosts and tables, this one will lack, too. */
function lackAlike(file: HistoryFile, span: Span, { from, gap }: Fetching): void {
  for (const { host, since } of span.shortened)
    if (since > from) file.setShortened(host, Math.min(since, gap.until))
  const known = new Map(file.tablesSince().map(({ table, since }) => [table, since]))
  for (const { table, since } of span.tables)
    if (since > Math.max(from, known.get(table) ?? 0)) file.setTableSince(table, Math.min(since, gap.until))
}

/** Of which time a server knows one table of one host. */
function spanOfTable(span: Span, only: NonNullable<Lack['only']>): Span {
  const shorter = [
    ...span.shortened.filter(({ host }) => host === only.host),
    ...span.tables.filter(({ table }) => table === only.table),
  ]
  return {
    ...span,
    begin: Math.max(span.begin, ...shorter.map(({ since }) => since)),
    gaps: [...span.gaps, ...span.damages.filter((one) => isIn(only, one))].sort((a, b) => a.from - b.from),
  }
}

function fetchingIn(file: HistoryFile): Fetching | undefined {
  const text = file.fetching()
  if (text === undefined) return undefined
  const fetching = JSON.parse(text) as Fetching
  // It may be forgotten meanwhile, as too old.
  const { until, only } = fetching.gap
  return missing(file, 0).some((one) => one.until === until && isDeepStrictEqual(one.only, only))
    ? fetching
    : undefined
}

/** Of which time this server knows nothing. The time before its past begins is a gap from 0 on. */
function missing(file: HistoryFile, oldest: number): Lack[] {
  const begin = file.begin()
  if (begin === undefined) return []
  const damaged = file
    .damages()
    .flatMap(({ from, until, ...only }) => (until === OPEN ? [] : { from, until, why: '', only }))
  return [{ from: 0, until: begin, why: 'this server was not there yet' }, ...file.gaps(), ...damaged].filter(
    ({ until }) => until > oldest,
  )
}

/**
 * The longest part of a gap that another server knows, if it is worth its rows: each while brings all of
 * them, as they were at its beginning.
 */
export function offered(
  gap: HistoryGap,
  { begin, settled, gaps, restoredUntil }: Span,
  oldest: number,
): Range | undefined {
  const [from, until] = [Math.max(gap.from, begin, oldest), Math.min(gap.until, settled)]
  const unknown = gaps.filter((one) => one.until > from && one.from < until)
  const ends = [...unknown.map((one) => one.from), until]
  // One may lie within another.
  let start = from
  const ranges = ends.map((end, i) => {
    start = Math.max(start, unknown[i - 1]?.until ?? 0)
    return { from: start, until: end }
  })
  const [longest] = ranges.sort((a, b) => b.until - b.from - (a.until - a.from))
  const length = longest!.until - longest!.from
  const isWhole = longest!.from === gap.from && longest!.until === gap.until
  const isRestored = restoredUntil !== undefined && longest!.until <= restoredUntil
  // What is not settled yet comes soon, and with it the rest.
  const least = settled < gap.until ? HOUR_MS : MINUTE_MS
  return length > 0 && (isWhole || isRestored || length >= least) ? longest : undefined
}

/** All of it is here now. What is left of the gap stays one. */
function known(file: HistoryFile, { gap, from, until }: Fetching): void {
  const { only } = gap
  if (only) {
    const others = file
      .damages()
      .filter((one) => !isIn(only, one) || one.from !== gap.from || one.until !== gap.until)
    const left = [
      { ...only, from: gap.from, until: from },
      { ...only, from: until, until: gap.until },
    ]
    file.setDamages([...others, ...left.filter((one) => one.from < one.until)])
    return
  }
  if (gap.from === 0) file.setBegin(from)
  else {
    file.dropGap(gap)
    if (gap.from < from) file.addGap({ ...gap, until: from })
  }
  if (until < gap.until) file.addGap({ ...gap, from: until })
}

/** @param within from where on the part is of use, and the end of the gap: from there on this server knows */
function take(file: HistoryFile, part: PackedPiece, within: Range): void {
  const { host, table, ms, bytes } = part
  if (bytes.length === 0) forgetBefore(file, host, within.until)
  else {
    // Also to see that it is whole.
    const piece = unpacked(bytes)
    if (table === '') takeRecords(file, part, piece, within)
    if (!KNOWN.has(table) || ms < within.from || ms >= within.until) return
    if (ms === within.from) clear(file, part, within)
    file.addPiece(part)
  }
}

/**
 * Forgets what is here of a table in a gap: a lost master may have given it out. How it was at the end of the
 * gap stays as this server has it.
 */
function clear(
  file: HistoryFile,
  { host, table }: Pick<PackedPiece, 'host' | 'table'>,
  { from, until }: Range,
): void {
  const after = file.pieceAt(host, table, until)
  if ([...file.packedBetween(host, table, until - 1, until)].length === 0) {
    const piece = after ? since(after, until) : { base: new Map(), turns: [] }
    file.addPiece({ host, table, ms: until, bytes: packed(piece) })
  }
  file.dropPieces(host, table, { from, until })
  const before = file.pieceAt(host, table, from)
  if (!before?.turns.some(({ at }) => at > from)) return
  const turns = before.turns.filter(({ at }) => at <= from)
  file.replacePiece({ host, table, ms: from, bytes: packed({ base: before.base, turns }) })
}

/** Does the same where the other server knows nothing of a table or an agent: a lost master alone did. */
function clearRest(file: HistoryFile, within: Range, only: Lack['only']): void {
  const { from } = within
  for (const of of only ? [only] : file.known())
    if ([...file.packedBetween(of.host, of.table, from - 1, from)].length === 0) clear(file, of, within)
  for (const host of only ? [] : file.agentsFirstSeen(within))
    takeRecords(file, { host, ms: from }, { base: new Map(), turns: [] }, within)
}

/** The same for what was known of an agent itself. */
function takeRecords(
  file: HistoryFile,
  { host, ms }: Pick<PackedPiece, 'host' | 'ms'>,
  { base, turns }: Piece,
  { from, until }: Range,
): void {
  if (ms === from) {
    const [after] = file.agentBetween(host, until, until, 1)
    file.dropAgent(host, { from, until })
    file.addAgent(host, from, base.get('')?.row ?? '')
    file.addAgent(host, until, after?.record ?? '')
  }
  for (const { at, row } of turns) if (at > from && at < until) file.addAgent(host, at, row ?? '')
}
