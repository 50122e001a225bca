import { statSync } from 'node:fs'
import { formatServiceCommand, isInContainer } from '../../base/platform/daemon/container.ts'
import { FORMAT_VERSIONS, NewerFormatError } from '../../base/platform/storage-format.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { findRangeReference, formatIsoSeconds, readTime, shareQueryZone } from '../../base/text/parse/time.ts'
import { readSizeLimit, readUsedBytes } from '../../history/maintenance/size-retention.ts'
import type { HistoryRange } from '../../history/read/change-scan.ts'
import type {
  AvailableHistoryRange,
  HistoryAccess,
  HistoryDiskUsage,
} from '../../history/read/history-access.ts'
import { PointInTimeReader, readPrunedHistory } from '../../history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../history/storage/history-db.ts'
import { readLosses } from '../../history/storage/lost-changes.ts'
import { OlderFormatError } from '../../history/storage/sqlite.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import { resolveLimits } from '../../protocol/values/limits.ts'
import { buildLossWarnings } from '../../store/read/replica-staleness.ts'
import type { QueryParams } from './handler.ts'

/** Parses `around <text-time>` to ms since the epoch. Returns undefined for a live query. */
export function parseAroundTime({ args }: QueryParams, now: number): number | undefined {
  if (args.around !== true) return undefined
  return requireTime(shareQueryZone(args, now)['text-time'], now)
}

/** Parses `against <text-endtime>` to epoch ms. Throws an API error unless it is before `at`. */
export function parseAgainstTime({ args }: QueryParams, at: number): number {
  const earlier = requireTime(shareQueryZone(args, at)['text-endtime'], at)
  if (earlier < at) return earlier
  throw new ApiError(
    apiErrors.create('not-earlier', { time: formatIsoSeconds(earlier), at: formatIsoSeconds(at) }),
  )
}

function requireTime(input: unknown, now: number): number {
  const { ms, problem } = readTime(String(input), now) ?? {}
  if (ms !== undefined) return ms
  const word = toPrintable(String(input))
  throw new ApiError(apiErrors.create('no-time', { word, ...(problem && { problem }) }))
}

/**
 * Parses `between <text-time> and <text-endtime>`, in either order, to ms since the epoch. Returns undefined
 * if no range is given, as with `around`. Throws an API error if the range is invalid, empty or entirely in
 * the future.
 */
export function parseTimeRange({ args }: QueryParams, now: number): HistoryRange | undefined {
  const zoned = shareQueryZone(args, now)
  const inputs = [zoned['text-time'], zoned['text-endtime']]
  if (args.around === true || inputs.every((input) => input === undefined)) return undefined
  const reference = findRangeReference(inputs.map(String), now)
  const times = inputs.map((input) => requireTime(input, reference))
  const from = Math.min(...times)
  const to = Math.max(...times)
  if (from > now) throw new ApiError(apiErrors.create('times-to-come', { now: formatIsoSeconds(now) }))
  if (from === to) throw new ApiError(apiErrors.create('same-times'))
  return { from, to }
}

/** Read-only access to the history file that netq-history maintains on this server. */
export class LocalHistory implements HistoryAccess {
  private readonly path: string
  private readonly server: string
  private file: HistoryDb | undefined
  /** Detects that netq-history has replaced a corrupt file. */
  private inode = 0

  /** @param server address or name that results cite as their source */
  constructor(path: string, server: string) {
    this.path = path
    this.server = server
  }

  openAt(at: number, now: number): StoreReader {
    this.requireCovered(at, now)
    return new PointInTimeReader(this.openFile(), at, this.server)
  }

  readUsage(now: number): HistoryDiskUsage {
    const begin = this.requireCovered(now, now)
    const file = this.openFile()
    const retentionDays = resolveLimits(file.metadata.readLimits())['past-days']
    return {
      file,
      begin,
      retentionDays,
      bytes: readUsedBytes(file),
      maxBytes: readSizeLimit(file, this.path),
    }
  }

  openRange({ from, to }: HistoryRange, now: number): AvailableHistoryRange {
    const begin = this.requireCovered(to, now)
    const file = this.openFile()
    const since = Math.max(from, begin)
    const gaps = file.metadata.readUnknownRanges().filter((gap) => gap.from < to && gap.until > since)
    const losses = readLosses(file, since, to)
    return {
      from: since,
      to,
      file,
      server: this.server,
      store: new PointInTimeReader(file, to, this.server),
      hosts: file.agents.listHostsBetween(since, to),
      losses,
      warnings: [
        ...(from < begin ? [queryWarnings.create('past-begins', { time: toIsoString(begin) })] : []),
        ...gaps.map(({ from, until, why }) =>
          queryWarnings.create('changes-unknown', {
            from: toIsoString(from),
            until: toIsoString(until),
            why,
          }),
        ),
        ...buildLossWarnings(losses),
      ],
    }
  }

  /** Returns the start of the history. Throws an API error if the history does not cover `at`. */
  private requireCovered(at: number, now: number): number {
    if (at > now) throw new ApiError(apiErrors.create('time-to-come', { time: toIsoString(at) }))
    const begin = this.openFile().metadata.readStartTime()
    if (begin !== undefined && at >= begin) return begin
    const since = begin === undefined ? {} : { since: toIsoString(begin) }
    throw new ApiError(apiErrors.create('before-the-past', { time: toIsoString(at), ...since }))
  }

  /** Returns a string that changes when a corrupt chunk is dropped, or when data at this time is pruned. */
  readLossSignature(at: number): string {
    const file = this.openFile()
    const { tables, hosts } = readPrunedHistory(file, at)
    const isExpired = at < (file.metadata.readStartTime() ?? 0)
    return JSON.stringify([
      file.metadata.readCorruptRanges(),
      [...tables.keys()],
      [...hosts.keys()],
      isExpired,
    ])
  }

  close(): void {
    this.file?.close()
    this.file = undefined
  }

  private openFile(): HistoryDb {
    const inode = statSync(this.path, { throwIfNoEntry: false })?.ino
    if (inode !== this.inode) this.close()
    if (inode === undefined) throw createNoHistoryError()
    try {
      // A newer netq-history may migrate the file in place while this connection is open.
      this.file?.sql.requireCurrentFormat()
      this.file ??= new HistoryDb(this.path, true)
    } catch (error) {
      this.close()
      throw toFormatError(error) ?? error
    }
    this.inode = inode
    return this.file
  }
}

function createNoHistoryError(): ApiError {
  const hint = isInContainer() ? { command: formatServiceCommand('start', 'netq-history') } : {}
  return new ApiError(apiErrors.create('no-past', hint))
}

function toFormatError(error: unknown): ApiError | undefined {
  if (!(error instanceof NewerFormatError || error instanceof OlderFormatError)) return undefined
  if (error.found === 0) return createNoHistoryError()
  const code = error instanceof NewerFormatError ? 'history-format-newer' : 'history-not-migrated'
  return new ApiError(apiErrors.create(code, { found: error.found, supported: FORMAT_VERSIONS.history }))
}

const toIsoString = (ms: number) => new Date(ms).toISOString()
