import { readFileSync, rmSync, statSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import type { BackupSettings } from '../../config/netq-yml.ts'
import { formatSiUnits } from '../../text/format/units.ts'
import type { BackupFile } from './files.ts'

/**
 * Of a file system this much is left to others, whatever it is for: a share, and no less than these bytes.
 */
const RESERVED_FRACTION = 0.05
const MIN_RESERVED_BYTES = 128 * 1024 * 1024

/**
 * How many bytes may be written below this folder without filling its disk; below zero if it is too full
 * already.
 */
export async function readSpareDiskBytes(directory: string): Promise<number> {
  const { bavail, blocks, bsize } = await statfs(directory)
  return bavail * bsize - Math.max(MIN_RESERVED_BYTES, RESERVED_FRACTION * blocks * bsize)
}

/** How much memory programs can still have without swapping, in bytes. */
export function readAvailableMemory(): number {
  const [, kib = '0'] = /^MemAvailable:\s+(\d+) kB$/m.exec(readFileSync('/proc/meminfo', 'utf8')) ?? []
  return Number(kib) * 1024
}

/**
 * The backups that are to go, of all that there are (the newest first): those beyond the number, and those
 * that are too old. The newest stays, however old it is.
 */
export function selectExpiredBackups(
  files: readonly BackupFile[],
  { keep, maxAgeMs }: Pick<BackupSettings, 'keep' | 'maxAgeMs'>,
  now: number,
): BackupFile[] {
  return files.filter(({ time }, i) => i >= keep || (i > 0 && now - time > maxAgeMs))
}

/** What a run writes: so many bytes below each of these folders. */
export type SpaceRequirements = readonly { readonly directory: string; readonly bytes: number }[]

/**
 * Sees to it that there is room, by removing backups, the oldest first; never the newest, and none where that
 * would not help. Rejects with a sentence if there is none; nothing was removed then.
 * @param readSpare how many bytes a folder has room for
 * @returns what was removed
 */
export async function freeBackupSpace(
  needs: SpaceRequirements,
  files: readonly BackupFile[],
  readSpare: (directory: string) => Promise<number> = readSpareDiskBytes,
): Promise<BackupFile[]> {
  const toDelete = new Set<BackupFile>()
  for (const [disk, onDisk] of Map.groupBy(needs, ({ directory }) => getDeviceId(directory))) {
    const [{ directory } = { directory: '' }] = onDisk
    const needed = onDisk.reduce((sum, { bytes }) => sum + bytes, 0)
    const free = await readSpare(directory)
    let freed = 0
    for (const file of files.slice(1).reverse()) {
      if (free + freed >= needed) break
      if (getDeviceId(file.path) !== disk) continue
      toDelete.add(file)
      freed += file.bytes
    }
    if (free + freed < needed) {
      throw new Error(
        `not enough disk space for a backup: it needs up to ${formatSiUnits(needed, 'B')} on the disk of ${directory}, which has ${formatSiUnits(Math.max(0, free), 'B')} available. Nothing was changed. Free space on that disk`,
      )
    }
  }
  for (const { path } of toDelete) rmSync(path, { force: true })
  return [...toDelete]
}

const getDeviceId = (path: string) => statSync(path).dev
