import { readdirSync, readFileSync } from 'node:fs'

/** What identifies a process for good: its number alone is used again by the kernel. */
export interface ProcessIdentity {
  pid: number
  /** Field 22 of /proc/<pid>/stat: when it started, in clock ticks since boot. */
  started: string
}

/**
 * A live process as the kernel has it; undefined when there is none. A zombie is none once its threads are
 * gone, too: until then it holds its ports, for seconds on a busy machine.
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

/** A line of /proc/<pid>/stat; undefined if it is not one. */
export function parseProcStat(text: string | undefined): ProcessIdentity | undefined {
  // The command name, in parentheses, may itself hold spaces and parentheses: fields count from the last ')'.
  const [, pid, rest] = /^(\d+) \(.*\) (.*)$/s.exec(text ?? '') ?? []
  const started = rest?.split(' ')[19]
  return pid && started ? { pid: Number(pid), started } : undefined
}
