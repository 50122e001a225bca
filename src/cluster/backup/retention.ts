import { rmSync, statSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import type { BackupSettings } from '../../base/config/netq-yml.ts'
import { CLOCK_TOLERANCE_MS } from '../../base/platform/clock.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import type { BackupFile } from './files.ts'
import { hasClearTextSecrets } from './format-label.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const RECENT_COUNT = 12
const HOURLY_COUNT = 24
const DEFAULT_REACH_MS = 30 * DAY_MS
/** A backup that reveals secrets is never kept for the long term. */
const CLEAR_TEXT_RETENTION = { count: 48, maxAgeMs: 7 * DAY_MS }

/** Space left for other users of a file system: this fraction, and at least MIN_RESERVED_BYTES. */
const RESERVED_FRACTION = 0.05
const MIN_RESERVED_BYTES = 128 * 1024 * 1024

/** Returns the bytes that may be written under this directory; negative if the reserve is already in use. */
export async function readSpareDiskBytes(directory: string): Promise<number> {
  const { bavail, blocks, bsize } = await statfs(directory)
  return bavail * bsize - Math.max(MIN_RESERVED_BYTES, RESERVED_FRACTION * blocks * bsize)
}

type RetentionSettings = Pick<BackupSettings, 'keep' | 'maxAgeMs'>

/**
 * Returns the backups to delete. The newest is always kept.
 * @param files all backups, newest first
 * @param settledNow the time by which a backup's age is measured; see readSettledTime
 */
export function selectExpiredBackups(
  files: readonly BackupFile[],
  settings: RetentionSettings,
  settledNow: number,
): BackupFile[] {
  const { keep, maxAgeMs } = settings
  const [past, future] = splitAtNow(files)
  const ranked = [...past, ...future]
  const clearText = new Set(files.filter(hasClearTextSecrets))
  // Backups with clear-text secrets expire by their rank, so those ahead of them are not thinned out yet.
  const recentCount = keep ?? (clearText.size > 0 ? CLEAR_TEXT_RETENTION.count : RECENT_COUNT)
  const recent = new Set(ranked.slice(0, recentCount))
  const series = [past, future].map((backups) => backups.filter((file) => !clearText.has(file)))
  const longTerm = new Set(keep === undefined ? series.flatMap((backups) => thinOut(backups, maxAgeMs)) : [])
  const isTooOld = (file: BackupFile) =>
    settledNow - file.time > (maxAgeMs ?? (clearText.has(file) ? CLEAR_TEXT_RETENTION.maxAgeMs : Infinity))
  return ranked.slice(1).filter((file) => isTooOld(file) || !(recent.has(file) || longTerm.has(file)))
}

/** Separates the backups that are dated in the future, so that they do not displace the current ones. */
function splitAtNow(files: readonly BackupFile[]): [past: BackupFile[], future: BackupFile[]] {
  const isPast = ({ time }: BackupFile) => time <= Date.now() + CLOCK_TOLERANCE_MS
  return [files.filter(isPast), files.filter((file) => !isPast(file))]
}

/**
 * Returns the last backup of each recent hour and UTC day. Only periods that have a backup count, so neither
 * a downtime nor a jump of the clock expires any.
 */
function thinOut(newestFirst: readonly BackupFile[], maxAgeMs = DEFAULT_REACH_MS): BackupFile[] {
  const pickLast = (periodMs: number, count: number) => {
    const periods = Map.groupBy(newestFirst, ({ time }) => Math.floor(time / periodMs))
    return [...periods.values()].slice(0, count).map(([last]) => last!)
  }
  // The current hour and day are not over, and yesterday's last backup is less than a day old.
  return [...pickLast(HOUR_MS, HOURLY_COUNT + 1), ...pickLast(DAY_MS, Math.ceil(maxAgeMs / DAY_MS) + 2)]
}

/**
 * Orders all backups but the newest by how little their loss matters: first the one that leaves the smallest
 * gap for its age, and last the oldest. A small disk then holds fewer backups that reach back as far.
 */
function* orderByExpendability(files: readonly BackupFile[]): Generator<BackupFile> {
  const [past, future] = splitAtNow(files)
  // If the clock is behind, the newest of those in the future is the newest of all.
  yield* future.slice(1).reverse()
  while (past.length > 2) {
    const now = past[0]!.time + 1
    const gaps = past.slice(1, -1).map(({ time }, i) => (past[i]!.time - past[i + 2]!.time) / (now - time))
    yield* past.splice(gaps.indexOf(Math.min(...gaps)) + 1, 1)
  }
  yield* past.slice(1)
}

/** The bytes that a backup run writes under each directory. */
export type BackupSpaceRequirements = readonly { readonly directory: string; readonly bytes: number }[]

/**
 * Frees the required space by deleting backups, but never the newest. Rejects without deleting anything if
 * that would not be enough.
 * @param readSpare returns the bytes available under a directory
 * @returns the deleted backups
 */
export async function freeBackupSpace(
  needs: BackupSpaceRequirements,
  files: readonly BackupFile[],
  readSpare: (directory: string) => Promise<number> = readSpareDiskBytes,
): Promise<BackupFile[]> {
  const toDelete = new Set<BackupFile>()
  for (const [disk, onDisk] of Map.groupBy(needs, ({ directory }) => getDeviceId(directory))) {
    const [{ directory } = { directory: '' }] = onDisk
    const needed = onDisk.reduce((sum, { bytes }) => sum + bytes, 0)
    const free = await readSpare(directory)
    let freed = 0
    for (const file of orderByExpendability(files)) {
      if (free + freed >= needed) break
      if (getDeviceId(file.path) !== disk) continue
      toDelete.add(file)
      freed += file.bytes
    }
    if (free + freed < needed) {
      throw new Error(
        `not enough disk space for a backup: it needs up to ${formatSiUnits(needed, 'B')} on the disk of ${directory}, which has ${formatSiUnits(Math.max(0, free), 'B')} available. Nothing was changed. Free up space on that disk`,
      )
    }
  }
  for (const { path } of toDelete) rmSync(path, { force: true })
  return [...toDelete]
}

const getDeviceId = (path: string) => statSync(path).dev
