import { readFileSync, rmSync, statSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import type { BackupSettings } from '../../base/config/netq-yml.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import type { BackupFile } from './files.ts'

/** Space left for other users of a file system: this fraction, and at least MIN_RESERVED_BYTES. */
const RESERVED_FRACTION = 0.05
const MIN_RESERVED_BYTES = 128 * 1024 * 1024

/** Returns the bytes that may be written under this directory; negative if the reserve is already in use. */
export async function readSpareDiskBytes(directory: string): Promise<number> {
  const { bavail, blocks, bsize } = await statfs(directory)
  return bavail * bsize - Math.max(MIN_RESERVED_BYTES, RESERVED_FRACTION * blocks * bsize)
}

/** Returns the memory available without swapping, in bytes. */
export function readAvailableMemoryBytes(): number {
  const [, kib = '0'] = /^MemAvailable:\s+(\d+) kB$/m.exec(readFileSync('/proc/meminfo', 'utf8')) ?? []
  return Number(kib) * 1024
}

/**
 * Returns the backups beyond the configured count or age. The newest is always kept.
 * @param files all backups, newest first
 */
export function selectExpiredBackups(
  files: readonly BackupFile[],
  { keep, maxAgeMs }: Pick<BackupSettings, 'keep' | 'maxAgeMs'>,
  now: number,
): BackupFile[] {
  return files.filter(({ time }, i) => i >= keep || (i > 0 && now - time > maxAgeMs))
}

/** The bytes that a backup run writes under each directory. */
export type BackupSpaceRequirements = readonly { readonly directory: string; readonly bytes: number }[]

/**
 * Frees the required space by deleting backups, oldest first, but never the newest. Rejects without deleting
 * anything if that would not be enough.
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
    for (const file of files.slice(1).reverse()) {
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
