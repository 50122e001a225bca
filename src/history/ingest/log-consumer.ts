import type { LogEntry, RawStreamEntry } from '../../model/protocol/batch.ts'
import { parseLogEntry } from '../../model/protocol/batch.ts'
import { isEntryBefore, parseEntryTime } from '../../model/protocol/entry-id.ts'
import type { Log } from '../../platform/log.ts'
import { computeStoreDigest, requireSupportedStore } from '../../store/client/keys.ts'
import type { LocalRedisConnection, StoreHandle } from '../../store/client/local-connection.ts'
import { AdaptivePageSize } from '../../store/client/page-size.ts'
import { type RedisStreamPage, readStreamPage } from '../../store/client/stream.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { formatAge } from '../../text/format/duration.ts'
import { OtherStore } from '../maintenance/recover.ts'
import type { HistoryFile, HotEntry } from '../storage/history-db.ts'
import { type Marks, OPEN } from '../storage/metadata.ts'
import { agentRecords, hostsOf } from './agent-snapshots.ts'
import { baseOf } from './baseline.ts'
import { LogClock } from './clock-step.ts'
import { SETTLED_MS, seal, sealSome, TABLES } from './compactor.ts'

/** Entries read and written at once. */
const ENTRIES = 500
/** The same on the way back after a change of master, which is a short one. */
const BACK = 50
/** How long to wait once all of the log is here, in milliseconds. */
const IDLE_MS = 500
/** What is known of the agents themselves is looked at this often, in milliseconds. */
const AGENTS_MS = 15_000
/** The same for what is old enough to be packed. */
const SEAL_MS = 10_000
/** A host's entries are packed once the first of them is so old, in milliseconds. */
const SEAL_AFTER_MS = 2 * SETTLED_MS
/**
 * Those of a host that sends more than so many bytes do not wait for that, but so long: who looks into the
 * past reads all that is not packed. Where a lost master takes back more than that, the past has a gap.
 */
const SEAL_BYTES = 8 * 2 ** 20
const SEAL_NOISY_MS = 20_000

/**
 * Follows the log in this server's own copy, and keeps it. Each step asks the file how far it got, so that
 * whatever dies, nothing is missing and nothing is there twice.
 */
export class Follower {
  private readonly own: Pick<LocalRedisConnection, 'get'>
  private readonly file: HistoryFile
  private readonly log: Log
  private lookedAtAgents = Number.NEGATIVE_INFINITY
  private sealed = Number.NEGATIVE_INFINITY
  /** Whose entries are to be packed, and up to when. */
  private due: { readonly host: string; readonly until: number }[] = []
  private readonly portion = new AdaptivePageSize(ENTRIES)
  private readonly clock = new LogClock()

  constructor(own: Pick<LocalRedisConnection, 'get'>, file: HistoryFile, log: Log) {
    this.own = own
    this.file = file
    this.log = log
  }

  /** @returns the milliseconds until the next step; rejects with a sentence if Redis does not answer */
  async step(): Promise<number> {
    const opened = await this.own.get()
    const { redis, keys } = opened
    // Read first: every entry up to this moment is then among those that are read after it.
    const [time, restored, format] = await redis.hmget(keys.cluster, 'marker-time', 'restored', 'format')
    requireSupportedStore(format)
    const marks = this.file.marks()
    const now = Number(time ?? 0)
    // A new server has no mark yet, and so no time at which anything is known.
    if (now === 0) return IDLE_MS
    if (!marks) return this.begin(opened, restored ?? '')
    const store = computeStoreDigest(opened.keys)
    if (marks.store !== undefined && marks.store !== store)
      throw new OtherStore('it is of the cluster in which this server was before')
    if (marks.restored !== (restored ?? ''))
      return this.begin(opened, restored ?? '', 'a backup was restored')
    if (marks.tables !== TABLES) return this.begin(opened, marks.restored, 'netq was upgraded')
    const timeless = this.clock.look(now, parseEntryTime(marks.cursor))
    if (timeless) {
      this.file.addGap(timeless)
      this.log.warning(
        `what happened in ${formatAge(timeless.until - timeless.from)} has no times: ${timeless.why}`,
      )
    }
    const { part, isAll } = await this.read(opened, marks.cursor)
    const found = following(part, this.file.newest(1)[0], marks.cursor)
    if (found === 'gap') return this.begin(opened, marks.restored, 'the log reached no further back')
    if (found === 'fork') return this.goBack(opened, marks)
    this.take(found, {
      ...{ ...marks, store },
      replid: part.replid,
      until: isAll ? Math.max(marks.until, now) : marks.until,
    })
    if (!isAll) return 0
    // Not before all of the log is here: the other tables would lose what is left of it.
    if (this.file.damages().some(({ until }) => until === OPEN))
      return this.begin(opened, marks.restored, 'a part of its past was damaged')
    if (performance.now() - this.lookedAtAgents > AGENTS_MS) {
      // A master's clock may be set back; what is known last stays the last.
      await agentRecords(new LocalStoreReader(this.own), this.file, Math.max(marks.until, now))
      this.lookedAtAgents = performance.now()
    }
    return this.sealNext(now) ? 0 : IDLE_MS
  }

  /** What follows the entry that was taken last, and that one first. */
  private async read(
    opened: StoreHandle,
    cursor: string,
  ): Promise<{ part: RedisStreamPage; isAll: boolean }> {
    let part: RedisStreamPage | undefined
    const { isLastPage } = await this.portion.read(
      async (count) => {
        part = await readStreamPage(opened, opened.keys.log, cursor, count + 1)
        return part.entries.slice(1)
      },
      ([, fields]) => fields.join('').length,
    )
    return { part: part!, isAll: isLastPage }
  }

  private take(entries: readonly LogEntry[], marks: Marks): void {
    const last = entries.at(-1)
    this.file.atomically(() => {
      for (const entry of entries) this.file.append(entry)
      hostsOf(this.file, entries)
      this.file.setMarks(
        last ? { ...marks, cursor: last.id, until: Math.max(marks.until, parseEntryTime(last.id)) } : marks,
      )
    })
  }

  /**
   * What the lost master had given out last, the new one never had: agents send it again, and then it is
   * there under other numbers.
   */
  private async goBack({ redis, keys }: StoreHandle, marks: Marks): Promise<number> {
    for (let offset = 0; ; offset += BACK) {
      const ours = this.file.newest(BACK, offset)
      if (ours.length === 0) return this.begin(await this.own.get(), marks.restored, 'the log is another one')
      const theirs = (await redis.xrange(keys.log, ours.at(-1)!.id, ours[0]!.id)) as RawStreamEntry[]
      const byId = new Map(theirs.map((raw) => [raw[0], parseLogEntry(raw)]))
      const common = ours.findIndex((entry) => isSame(entry, byId.get(entry.id)))
      if (common === -1) continue
      const { id } = ours[common]!
      if (parseEntryTime(id) < this.file.sealed()) {
        this.file.setMarks({ ...marks, until: parseEntryTime(id) })
        return this.begin(await this.own.get(), marks.restored, 'the log is another one')
      }
      this.file.atomically(() => {
        this.file.cutAfter(id)
        this.file.setMarks({ ...marks, cursor: id })
      })
      this.log.info(`the log has another source now: its last ${offset + common} entries here are read again`)
      return 0
    }
  }

  /** Begins with the rows as they are now. @param why what was before is unknown; absent: nothing was */
  private async begin(opened: StoreHandle, restored: string, why?: string): Promise<number> {
    const { pieces, begin, newest, replid } = await baseOf(opened, this.file)
    const before = this.file.marks()
    await agentRecords(new LocalStoreReader(this.own), this.file, begin)
    // What came before it is not to be applied to what is now.
    for (const { host } of this.file.hostsBefore(Number.MAX_SAFE_INTEGER))
      seal(this.file, host, Number.MAX_SAFE_INTEGER)
    this.file.atomically(() => {
      for (const piece of pieces) this.file.addPiece(piece)
      if (newest) this.file.append(newest)
      if (before) this.file.addGap({ from: before.until, until: begin, why: why ?? '' })
      else this.file.setBegin(begin)
      this.file.setDamages(
        this.file.damages().map((one) => (one.until === OPEN ? { ...one, until: begin } : one)),
      )
      this.file.setMarks({
        ...{ cursor: newest?.id ?? '0-0', replid, restored, tables: TABLES, until: begin },
        store: computeStoreDigest(opened.keys),
      })
    })
    if (before)
      this.log.warning(`what happened in ${formatAge(begin - before.until)} is not known here: ${why}`)
    else this.log.info('the past is kept from now on')
    return 0
  }

  /** @returns whether there is more to do */
  private sealNext(now: number): boolean {
    if (this.due.length === 0) {
      if (performance.now() - this.sealed < SEAL_MS) return false
      this.due = this.hostsToSeal(now)
      this.sealed = performance.now()
    }
    const [first] = this.due
    if (first && !sealSome(this.file, first.host, first.until)) this.due.shift()
    return this.due.length > 0
  }

  private hostsToSeal(now: number) {
    // The newest stays: by it the next step knows whether the log goes on.
    const newest = parseEntryTime(this.file.newest(1)[0]?.id ?? '0-0') - 1
    return this.file.hostsBefore(Math.min(now - SEAL_NOISY_MS, newest)).flatMap(({ host, bytes, first }) => {
      if (bytes > SEAL_BYTES) return [{ host, until: Math.min(now - SEAL_NOISY_MS, newest) }]
      return first < now - SEAL_AFTER_MS ? [{ host, until: Math.min(now - SETTLED_MS, newest) }] : []
    })
  }
}

/** What follows the newest entry that is here; or that the log has forgotten it, or never had it. */
function following(
  { entries, oldestRetainedId }: RedisStreamPage,
  newest: HotEntry | undefined,
  cursor: string,
): LogEntry[] | 'gap' | 'fork' {
  const [first, ...more] = entries.map(parseLogEntry)
  if (!newest) return first ? [first, ...more] : []
  if (isSame(newest, first)) return more
  if (oldestRetainedId === undefined || isEntryBefore(oldestRetainedId, cursor)) return 'fork'
  return first || oldestRetainedId !== cursor ? 'gap' : []
}

/** The same id is given twice where two masters wrote in the same millisecond. */
function isSame(ours: HotEntry, theirs: LogEntry | undefined): boolean {
  return (
    theirs !== undefined &&
    theirs.id === ours.id &&
    theirs.host === ours.host &&
    theirs.seq === ours.seq &&
    theirs.text === ours.text
  )
}
