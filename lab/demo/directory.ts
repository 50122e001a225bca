/** Where the demo keeps its state. */
import { createHash } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { belongsToAnotherUser, canFitDemoSocketPaths } from '../../src/base/platform/install-location.ts'
import { errorMessage } from '../../src/base/platform/log.ts'

/**
 * Where `--check`, `--recorded` or `--ha` runs: below the demo's directory, unless that is too long for the
 * sockets of a backup. No name may be longer than `check`, for the same reason.
 */
export function chooseScratchDirectory(demoDirectory: string, name: 'check' | 'rec' | 'ha'): string {
  if (canFitDemoSocketPaths(demoDirectory)) return join(demoDirectory, name)
  // The name is stable, so that the next run finds the processes of one that was killed.
  const digest = createHash('sha256').update(`${process.getuid?.()}:${demoDirectory}`).digest('hex')
  return `/tmp/netq-${name}-${digest.slice(0, 12)}`
}

/** Creates a directory that only this user can enter. Throws if that fails, or if another user owns it. */
export function createPrivateDirectory(directory: string): void {
  const advice =
    'Nothing was started. Remove it, or set XDG_STATE_HOME to a short path that you can write to.'
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
  } catch (error) {
    throw new Error(`${directory} cannot be created (${errorMessage(error)}). ${advice}`)
  }
  if (belongsToAnotherUser(directory)) throw new Error(`${directory} belongs to another user. ${advice}`)
}
