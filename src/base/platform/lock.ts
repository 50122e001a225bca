import { linkSync, readFileSync, renameSync, rmSync, unlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readFileIfExists } from './files.ts'
import { errorMessage, type Logger } from './log.ts'
import { parseProcStat } from './process-identity.ts'

/** Wording for lock errors. */
export interface LockErrorWording {
  /** E.g. `the spool directory`. */
  readonly label: string
  /** Advice for the operator when another process holds the lock. */
  readonly advice: string
}

/**
 * Locks a directory for this process and returns the unlock function. The `lock` file holds the pid, start
 * time and boot ID, because pids are reused. A stale lock is taken over. Throws if a live process, including
 * this one, holds the lock.
 */
export function lockDirectory(directory: string, log: Logger, description: LockErrorWording): () => void {
  const path = join(directory, 'lock')
  const lockText = `${process.pid} ${readStartTime(process.pid)} ${readBootId()}\n`
  const tempPath = join(directory, `lock.${process.pid}`)
  try {
    writeFileSync(tempPath, lockText)
  } catch (error) {
    rmSync(tempPath, { force: true })
    // A full or read-only disk must not stop the caller, and an existing lock can still be checked.
    throwIfHeld(directory, readFileIfExists(path), description)
    log.warning(
      `cannot write the lock file in ${directory}; continuing without a lock: ${errorMessage(error)}`,
    )
    return () => {}
  }
  try {
    // A hard link appears with its full content, so no reader sees a partially written lock.
    for (let attempts = 0; !tryLink(tempPath, path); attempts++) {
      const holder = readFileIfExists(path)
      throwIfHeld(directory, holder, description)
      if (attempts > 20)
        throw new Error(
          `${description.label} ${directory} could not be locked because of contention with other processes; ${description.advice}`,
        )
      if (holder !== undefined) removeStale(directory, path, `${tempPath}.old`, description)
    }
  } finally {
    unlinkSync(tempPath)
  }
  return () => {
    if (readFileIfExists(path) === lockText) unlinkSync(path)
  }
}

/** Renames the lock and checks it again, because another process may just have replaced the stale one. */
function removeStale(
  directory: string,
  path: string,
  stalePath: string,
  description: LockErrorWording,
): void {
  try {
    renameSync(path, stalePath)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return
    throw error
  }
  try {
    throwIfHeld(directory, readFileSync(stalePath, 'utf8'), description)
  } catch (error) {
    tryLink(stalePath, path)
    throw error
  } finally {
    unlinkSync(stalePath)
  }
}

function tryLink(from: string, to: string): boolean {
  try {
    linkSync(from, to)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

function throwIfHeld(directory: string, text: string | undefined, description: LockErrorWording): void {
  const [pid = '', start = '', boot = ''] = (text ?? '').trim().split(' ')
  if (!/^\d+$/.test(pid) || start === '' || boot !== readBootId() || readStartTime(Number(pid)) !== start)
    return
  throw new Error(
    `${description.label} ${directory} is in use by process ${pid}; nothing was changed: ${description.advice}`,
  )
}

/** Returns the start time in clock ticks since boot, or '' if the process does not exist. */
function readStartTime(pid: number): string {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
    return /\) [ZX] [^)]*$/.test(stat) ? '' : (parseProcStat(stat)?.started ?? '')
  } catch {
    return ''
  }
}

export function readBootId(): string {
  return (readFileIfExists('/proc/sys/kernel/random/boot_id') ?? 'unknown').trim()
}
