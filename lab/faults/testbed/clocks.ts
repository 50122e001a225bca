import { globSync } from 'node:fs'
import { join } from 'node:path'
import { replaceStatusFile } from '../../../src/base/platform/files.ts'

/**
 * Per-server wall clocks. Processes preload libfaketime, which adds an offset read from a file; the monotonic
 * clock is unchanged, as in a real clock step. Redis must preload glibc's malloc first: libfaketime allocates
 * during initialization and jemalloc reads the time, which deadlocks (libfaketime 0.9.10, Redis 7.0.15).
 */
export class FakeClocks {
  /** The true time of the last jump of any clock, in ms since the epoch. */
  lastJumpTime: number | undefined
  private readonly offsets = new Map<string, number>()
  private readonly folder: string
  private readonly libraries: readonly string[]

  private constructor(folder: string, libraries: readonly string[]) {
    this.folder = folder
    this.libraries = libraries
  }

  /**
   * Returns undefined if libfaketime is not installed.
   * @param folder directory for the offset files
   */
  static create(folder: string): FakeClocks | undefined {
    const [malloc] = globSync('/{usr/,}lib/*/libc_malloc_debug.so.0')
    const [faketime] = globSync('/usr/lib/*/faketime/libfaketimeMT.so.1')
    if (malloc === undefined || faketime === undefined) return undefined
    return new FakeClocks(folder, [malloc, faketime])
  }

  /** Returns the environment variables for a server's processes. */
  environment(address: string): NodeJS.ProcessEnv {
    this.set(address, 0)
    return {
      LD_PRELOAD: this.libraries.join(' '),
      FAKETIME_TIMESTAMP_FILE: this.offsetFile(address),
      // Reread the file once a second instead of on every call.
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      NO_FAKE_STAT: '1',
    }
  }

  /** Sets the server's clock offset; it takes effect within a second. */
  set(address: string, seconds: number): void {
    if (seconds !== (this.offsets.get(address) ?? 0)) this.lastJumpTime = Date.now()
    this.offsets.set(address, seconds)
    // Atomically, because a process that reads an empty file gets the true time for a second.
    replaceStatusFile(this.offsetFile(address), `${seconds < 0 ? '' : '+'}${seconds}\n`)
  }

  private offsetFile(address: string): string {
    return join(this.folder, `clock-${address}`)
  }
}
