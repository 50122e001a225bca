import { readFileSync } from 'node:fs'
import { loadLibrary } from './ffi.ts'

/** From the headers of Linux that x86-64 and arm64 share. */
const MADV_DONTNEED = 4

/**
 * Has this process forget the code of the Node program. What is needed of it again comes back, from the
 * system's cache or the disk, and what only the start needed does not: 14 MB (measured).
 */
export async function forgetCode(): Promise<void> {
  const madvise = (await loadLibrary('libc.so.6')).func(
    'int madvise(uintptr_t from, size_t length, int advice)',
  )
  for (const line of readFileSync('/proc/self/maps', 'utf8').split('\n')) {
    // Code alone: of what may be written to, the changes would be lost.
    const [, from, to] = /^([\da-f]+)-([\da-f]+) r-xp /.exec(line) ?? []
    if (from === undefined || to === undefined || !line.endsWith(process.execPath)) continue
    const start = Number.parseInt(from, 16)
    madvise(start, Number.parseInt(to, 16) - start, MADV_DONTNEED)
  }
}
