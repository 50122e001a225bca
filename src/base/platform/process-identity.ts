import { readdirSync, readFileSync } from 'node:fs'

/** Positions in /proc/<pid>/stat, counted from the field after the command name. */
const FLAGS_INDEX = 6
const START_TIME_INDEX = 19
const PF_EXITING = 0x4
const SIGKILL_MASK = 1n << 8n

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

/** True if the process was killed or has begun to exit. It may hold its ports and locks for a while yet. */
export function isProcessExiting({ pid }: ProcessIdentity): boolean {
  try {
    const flags = Number(splitProcStat(readFileSync(`/proc/${pid}/stat`, 'utf8')).fields[FLAGS_INDEX])
    const [, pending = '0'] = /^ShdPnd:\s*(\w+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? []
    return (flags & PF_EXITING) !== 0 || (BigInt(`0x${pending}`) & SIGKILL_MASK) !== 0n
  } catch {
    return true
  }
}

/** Parses /proc/<pid>/stat; returns undefined if the text is malformed. */
export function parseProcStat(text: string | undefined): ProcessIdentity | undefined {
  const { pid, fields } = splitProcStat(text ?? '')
  const started = fields[START_TIME_INDEX]
  return pid && started ? { pid: Number(pid), started } : undefined
}

/** The command name may contain spaces and parentheses, so fields are counted from the last ')'. */
function splitProcStat(text: string): { pid: string | undefined; fields: string[] } {
  const [, pid, rest = ''] = /^(\d+) \(.*\) (.*)$/s.exec(text) ?? []
  return { pid, fields: rest.split(' ') }
}
