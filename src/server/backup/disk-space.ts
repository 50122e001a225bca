import { readFileSync } from 'node:fs'
import { statfs } from 'node:fs/promises'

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
