import { linkSync, readFileSync, renameSync, rmSync, unlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readFileIfExists } from './files.ts'
import type { Log } from './log.ts'
import { errorMessage } from './log.ts'

/** Whose folder it is, for the sentences. */
export interface LockDescription {
  /** What the folder is called, e.g. `the spool folder`. */
  readonly label: string
  /** What to do where another process has it. */
  readonly advice: string
}

/**
 * Makes this process the only owner of a folder, by a file `lock` that names the process: its pid, when it
 * was started and in which boot, because pids come again. A lock whose process is gone is taken over. Throws
 * one sentence if a living process (this one, too) has the folder. Returns how to release it.
 */
export function lockDirectory(directory: string, log: Log, description: LockDescription): () => void {
  const path = join(directory, 'lock')
  const lockText = `${process.pid} ${readStartTime(process.pid)} ${readBootId()}\n`
  const tempPath = join(directory, `lock.${process.pid}`)
  try {
    writeFileSync(tempPath, lockText)
  } catch (error) {
    rmSync(tempPath, { force: true })
    // A full or read-only disk is no reason to go blind: whoever holds the folder is known without writing.
    throwIfHeld(directory, readFileIfExists(path), description)
    log.warning(
      `cannot write the lock file in ${directory}, so a second process is not locked out: ${errorMessage(error)}`,
    )
    return () => {}
  }
  try {
    // A link appears with its content, so nobody ever reads a lock that is half written.
    for (let attempts = 0; !tryLink(tempPath, path); attempts++) {
      const holder = readFileIfExists(path)
      throwIfHeld(directory, holder, description)
      if (attempts > 20)
        throw new Error(
          `${description.label} ${directory} could not be locked because other processes are competing for it; ${description.advice}`,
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

/** Moves the lock away first and looks again: another process may have replaced the stale one in between. */
function removeStale(directory: string, path: string, stalePath: string, description: LockDescription): void {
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

function throwIfHeld(directory: string, text: string | undefined, description: LockDescription): void {
  const [pid = '', start = '', boot = ''] = (text ?? '').trim().split(' ')
  if (!/^\d+$/.test(pid) || start === '' || boot !== readBootId() || readStartTime(Number(pid)) !== start)
    return
  throw new Error(
    `${description.label} ${directory} is in use by process ${pid}; nothing was changed: ${description.advice}`,
  )
}

/** When a process was started, in clock ticks since the boot; empty if there is no such process. */
function readStartTime(pid: number): string {
  try {
    // The second field is the program's name in parentheses and may hold anything; the rest is counted from
    // its end.
    const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ').at(-1)!.split(' ')
    return fields[0] === 'Z' || fields[0] === 'X' ? '' : (fields[19] ?? '')
  } catch {
    return ''
  }
}

function readBootId(): string {
  return (readFileIfExists('/proc/sys/kernel/random/boot_id') ?? 'unknown').trim()
}
