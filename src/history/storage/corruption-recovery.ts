import { renameSync, rmSync } from 'node:fs'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { ClusterMismatchError, CorruptFileError, HistoryDb } from './history-db.ts'

/** SQLITE_CORRUPT, SQLITE_NOTADB and SQLITE_CANTOPEN. */
const SQLITE_CORRUPTION_CODES = new Set([11, 26, 14])

/** Only the most recent unusable file is retained. */
export const toQuarantinePath = (path: string) => `${path}.aside`

/**
 * Opens the history database. An unreadable file is quarantined and replaced by an empty one, which peers
 * then backfill. A file of another format version is intact: it is left in place, and this throws.
 */
export function openHistory(path: string, log: Logger): HistoryDb {
  try {
    return new HistoryDb(path)
  } catch (error) {
    if (!isUnusableFileError(error)) throw error
    return quarantineAndResetHistory(path, error, log)
  }
}

/** Quarantines the database, which must be closed, and opens a new one. */
export function quarantineAndResetHistory(path: string, cause: unknown, log: Logger): HistoryDb {
  // A mismatch is normal: every server runs standalone before it joins a cluster.
  const level = cause instanceof ClusterMismatchError ? 'info' : 'error'
  const target = toQuarantinePath(path)
  log[level](`${path} is unusable (${errorMessage(cause)}); moved it to ${target} and started a new history`)
  rmSync(target, { force: true, recursive: true })
  renameSync(path, target)
  for (const suffix of ['-wal', '-shm']) rmSync(`${path}${suffix}`, { force: true })
  return new HistoryDb(path)
}

/** True if the file must be replaced. Other errors, such as a full disk, may be transient. */
export function isUnusableFileError(error: unknown): boolean {
  if (error instanceof ClusterMismatchError || error instanceof CorruptFileError) return true
  const { errcode = 0 } = error as { errcode?: number }
  return SQLITE_CORRUPTION_CODES.has(errcode & 255)
}
