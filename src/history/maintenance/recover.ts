import { renameSync, rmSync } from 'node:fs'
import { errorMessage, type Log } from '../../platform/log.ts'
import { HistoryDb } from '../storage/history-db.ts'
import { CorruptFileError } from './scrub.ts'

/** SQLite's numbers for a file that is damaged, that is none of its own, and that cannot be opened. */
const SQLITE_CORRUPTION_CODES = new Set([11, 26, 14])

/** Where a file is kept that is of no use; the one before it goes. */
export const toQuarantinePath = (path: string) => `${path}.aside`

/**
 * Opens the past. A file that cannot be read is put aside, and the past begins again from now: the other
 * servers have theirs. A file of another format version is intact: it is left in place, and this throws.
 */
export function openHistory(path: string, log: Log): HistoryDb {
  try {
    return new HistoryDb(path)
  } catch (error) {
    if (!isUnusableFileError(error)) throw error
    return replaceHistory(path, error, log)
  }
}

/** Puts a file aside for which another is needed, and which is closed. */
export function replaceHistory(path: string, cause: unknown, log: Log): HistoryDb {
  // Each server that comes to a cluster was alone before.
  const level = cause instanceof ClusterMismatchError ? 'info' : 'error'
  log[level](
    `${path} is unusable (${errorMessage(cause)}); moved it to ${toQuarantinePath(path)} and started a new history`,
  )
  quarantine(path)
  return new HistoryDb(path)
}

/** Whether another file is needed; anything else may pass, as a full disk does. */
export function isUnusableFileError(error: unknown): boolean {
  const { errcode = 0 } = error as { errcode?: number }
  return (
    error instanceof ClusterMismatchError ||
    error instanceof CorruptFileError ||
    SQLITE_CORRUPTION_CODES.has(errcode & 255)
  )
}

/** What the file has is no past of this server's store. */
export class ClusterMismatchError extends Error {}

function quarantine(path: string): void {
  rmSync(toQuarantinePath(path), { force: true, recursive: true })
  renameSync(path, toQuarantinePath(path))
  for (const suffix of ['-wal', '-shm']) rmSync(`${path}${suffix}`, { force: true })
}
