import { readdirSync, readFileSync } from 'node:fs'

/** Identifies a process uniquely. The pid alone does not, because the kernel reuses pids. */
export interface ProcessIdentity {
  pid: number
  /** Start time in clock ticks since boot (field 22 of /proc/<pid>/stat). */
  started: string
}

/**
 * Returns undefined if the process has exited. A zombie counts as live until its threads are gone, because it
 * holds its ports until then, which takes seconds on a busy machine.
 */
export function readLiveProcess(pid: number): ProcessIdentity | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8')
    const isDead = /\) [ZX] /.test(text) && readdirSync(`/proc/${pid}/task`).length <= 1
    return isDead ? undefined : parseProcStat(text)
  } catch {
    return undefined
  }
}

export function isProcessAlive({ pid, started }: ProcessIdentity): boolean {
  return readLiveProcess(pid)?.started === started
}

/** Parses /proc/<pid>/stat; returns undefined if the text is malformed. */
export function parseProcStat(text: string | undefined): ProcessIdentity | undefined {
  // The command name may contain spaces and parentheses, so fields are counted from the last ')'.
  const [, pid, rest] = /^(\d+) \(.*\) (.*)$/s.exec(text ?? '') ?? []
  const started = rest?.split(' ')[19]
  return pid && started ? { pid: Number(pid), started } : undefined
}
