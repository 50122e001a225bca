import { execFileSync } from 'node:child_process'
import { mkdirSync, statfsSync } from 'node:fs'

/** More than any run writes; tmpfs uses memory only for its contents. */
const DISK_SIZE = '16g'

/** Retries, one page larger each, for a disk that is written to while it is being shrunk. */
const MAX_EXTRA_PAGES = 64

/** Directories mounted as tmpfs, so that they can be filled and freed instantly. */
export class MemoryDisks {
  private readonly folders = new Set<string>()

  mount(folder: string): void {
    mkdirSync(folder, { recursive: true })
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_SIZE}`, 'netq-faults', folder])
    this.folders.add(folder)
  }

  /** Shrinks the file system to its used size. */
  fill(folder: string): void {
    for (let tries = 1; ; tries++) {
      const { bsize, blocks, bfree } = statfsSync(folder)
      try {
        this.resize(folder, `${(blocks - bfree + tries - 1) * bsize}`)
        return
      } catch (error) {
        // Usage has grown beyond the requested size.
        if (tries > MAX_EXTRA_PAGES) throw error
      }
    }
  }

  free(folder: string): void {
    this.resize(folder, DISK_SIZE)
  }

  /** Unmounts all disks, which deletes their contents. */
  remove(): void {
    // Lazy, because a killed process may still use the mount.
    for (const folder of [...this.folders].reverse()) execFileSync('umount', ['--lazy', folder])
    this.folders.clear()
  }

  private resize(folder: string, size: string): void {
    execFileSync('mount', ['-o', `remount,size=${size}`, folder], { stdio: 'pipe' })
  }
}
