import { statSync } from 'node:fs'
import { readSizeLimit, readUsedBytes } from '../../history/maintenance/size-retention.ts'
import type { HistoryRange } from '../../history/read/change-scan.ts'
import { SnapshotReader } from '../../history/read/snapshot-reader.ts'
import { HistoryDb } from '../../history/storage/history-db.ts'
import { OlderFormatError } from '../../history/storage/sqlite.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { queryWarnings } from '../../model/messages/warnings.ts'
import type { StoreReader } from '../../model/queries/store-reader.ts'
import { resolveLimits } from '../../model/settings/limits.ts'
import { FORMAT_VERSIONS, NewerFormatError } from '../../platform/storage-format.ts'
import { toPrintable } from '../../text/format/table.ts'
import { formatIsoSeconds, parseTime } from '../../text/parse/time.ts'
import type { AvailableRange, HistoryAccess, HistoryUsage, QueryParams } from './handler.ts'

/** The moment of `around <text-time>`, ms since the epoch; undefined: it is asked of now. */
export function parseAroundTime({ args }: QueryParams, now: number): number | undefined {
  if (args.around !== true) return undefined
  return requireTime(args['text-time'], now)
}

/** The earlier moment of `against <text-endtime>`, ms since the epoch. Throws Declined if it is none. */
export function parseAgainstTime({ args }: QueryParams, at: number): number {
  const earlier = requireTime(args['text-endtime'], at)
  if (earlier < at) return earlier
  throw new ApiError(
    apiErrors.create('not-earlier', { time: formatIsoSeconds(earlier), at: formatIsoSeconds(at) }),
  )
}

function requireTime(input: unknown, now: number): number {
  const time = parseTime(String(input), now)
  if (time !== undefined) return time
  throw new ApiError(apiErrors.create('no-time', { word: toPrintable(String(input)) }))
}

/**
 * The range of `between <text-time> and <text-endtime>`, in either order, in ms since the epoch; undefined:
 * none is asked for, as with `around <text-time>`. Throws Declined if it is none, or all of it is still to
 * come.
 */
export function parseTimeRange(
  { args }: Pick<QueryParams, 'args'>,
  now: number,
): { from: number; to: number } | undefined {
  const inputs = [args['text-time'], args['text-endtime']]
  if (args.around === true || inputs.every((input) => input === undefined)) return undefined
  const times = inputs.map((input) => requireTime(input, now))
  const [from, to] = [Math.min(...times), Math.max(...times)]
  if (from > now) throw new ApiError(apiErrors.create('times-to-come', { now: formatIsoSeconds(now) }))
  if (from === to) throw new ApiError(apiErrors.create('same-times'))
  return { from, to }
}

/** The past of this telemetry server, as its netq-history keeps it. */
export class LocalHistory implements HistoryAccess {
  private readonly path: string
  private readonly server: string
  private file: HistoryDb | undefined
  /** Which file that is: netq-history puts one aside that is damaged. */
  private inode = 0

  /** @param server its address or name, by which answers say whose past they are of */
  constructor(path: string, server: string) {
    this.path = path
    this.server = server
  }

  openAt(at: number, now: number): StoreReader {
    this.requireCovered(at, now)
    return new SnapshotReader(this.openFile(), at, this.server)
  }

  readUsage(now: number): HistoryUsage {
    const begin = this.requireCovered(now, now)
    const file = this.openFile()
    const days = resolveLimits(file.readLimits())['past-days']
    return {
      file,
      begin,
      retentionDays: days,
      bytes: readUsedBytes(file),
      maxBytes: readSizeLimit(file, this.path),
    }
  }

  openRange({ from, to }: HistoryRange, now: number): AvailableRange {
    const begin = this.requireCovered(to, now)
    const file = this.openFile()
    const since = Math.max(from, begin)
    const gaps = file.readUnknownRanges().filter((gap) => gap.from < to && gap.until > since)
    return {
      from: since,
      to,
      file,
      server: this.server,
      store: new SnapshotReader(file, to, this.server),
      hosts: file.listHostsBetween(since, to),
      warnings: [
        ...(from < begin ? [queryWarnings.create('past-begins', { time: toIsoString(begin) })] : []),
        ...gaps.map((gap) =>
          queryWarnings.create('changes-unknown', {
            from: toIsoString(gap.from),
            until: toIsoString(gap.until),
            why: gap.why,
          }),
        ),
      ],
    }
  }

  /** Since when there is a past; throws Declined if it has not this moment. */
  private requireCovered(at: number, now: number): number {
    if (at > now) throw new ApiError(apiErrors.create('time-to-come', { time: toIsoString(at) }))
    const begin = this.openFile().readStartTime()
    if (begin !== undefined && at >= begin) return begin
    const since = begin === undefined ? {} : { since: toIsoString(begin) }
    throw new ApiError(apiErrors.create('before-the-past', { time: toIsoString(at), ...since }))
  }

  /** What is damaged of it, as a text to compare; nothing while nobody has asked it. */
  getCorruptionSignature(): string {
    return JSON.stringify(this.file?.readCorruptRanges() ?? [])
  }

  close(): void {
    this.file?.close()
    this.file = undefined
  }

  private openFile(): HistoryDb {
    const inode = statSync(this.path, { throwIfNoEntry: false })?.ino
    if (inode !== this.inode) this.close()
    if (inode === undefined) throw new ApiError(apiErrors.create('no-past'))
    try {
      // A later release of netq-history migrates the file in place, while this connection stays open.
      this.file?.requireCurrentFormat()
      this.file ??= new HistoryDb(this.path, true)
    } catch (error) {
      this.close()
      throw toFormatError(error) ?? error
    }
    this.inode = inode
    return this.file
  }
}

function toFormatError(error: unknown): ApiError | undefined {
  if (!(error instanceof NewerFormatError || error instanceof OlderFormatError)) return undefined
  if (error.found === 0) return new ApiError(apiErrors.create('no-past'))
  const code = error instanceof NewerFormatError ? 'history-format-newer' : 'history-not-migrated'
  return new ApiError(apiErrors.create(code, { found: error.found, supported: FORMAT_VERSIONS.history }))
}

const toIsoString = (ms: number) => new Date(ms).toISOString()
