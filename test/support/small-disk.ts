import { execFileSync } from 'node:child_process'
import { onTestFinished } from 'vitest'
import { skip } from '../setup/skip.ts'

/** Mounts a tmpfs of this size (such as `128k`) on a directory until the test ends. Needs root. */
export function mountSmallDisk(folder: string, size: string): void {
  if (process.getuid?.() !== 0) skip('needs root, to mount a small disk')
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', folder], { stdio: 'pipe' })
  } catch {
    skip('needs to be allowed to mount a small disk')
  }
  onTestFinished(() => void execFileSync('umount', ['-l', folder]))
}
