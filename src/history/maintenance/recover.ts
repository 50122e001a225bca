import { renameSync, rmSync } from 'node:fs'
import { errorMessage, type Log } from '../../platform/log.ts'
import { HistoryFile } from '../storage/history-db.ts'
import { RottenFile } from './scrub.ts'

/** SQLite's numbers for a file that is damaged, that is none of its own, and that cannot be opened. */
const DAMAGED = new Set([11, 26, 14])

/** Where a file is kept that is of no use; the one before it goes. */
export const asideOf = (path: string) => `${path}.aside`

/**
 * Opens the past. A file that cannot be read is put aside, and the past begins again from now: the other
 * servers have theirs. A file of another format version is intact: it is left in place, and this throws.
 */
export function openHistory(path: string, log: Log): HistoryFile {
  try {
    return new HistoryFile(path)
  } catch (error) {
    if (!isDamage(error)) throw error
    return openAnother(path, error, log)
  }
}

/** Puts a file aside for which another is needed, and which is closed. */
export function openAnother(path: string, why: unknown, log: Log): HistoryFile {
  // Each server that comes to a cluster was alone before.
  const level = why instanceof OtherStore ? 'info' : 'error'
  log[level](
    `${path} is of no use here (${errorMessage(why)}): it is ${asideOf(path)} now, the past starts over`,
  )
  putAside(path)
  return new HistoryFile(path)
}

/** Whether another file is needed; anything else may pass, as a full disk does. */
export function isDamage(error: unknown): boolean {
  const { errcode = 0 } = error as { errcode?: number }
  return error instanceof OtherStore || error instanceof RottenFile || DAMAGED.has(errcode & 255)
}

/** What the file has is no past of this server's store. */
export class OtherStore extends Error {}

function putAside(path: string): void {
  rmSync(asideOf(path), { force: true, recursive: true })
  renameSync(path, asideOf(path))
  for (const suffix of ['-wal', '-shm']) rmSync(`${path}${suffix}`, { force: true })
}
