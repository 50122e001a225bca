import { existsSync, writeFileSync } from 'node:fs'
import { loadLibrary } from '../../src/base/platform/native/ffi.ts'
import { IS_BACKGROUND } from './background.ts'

/**
 * Gives each Vitest process its own session and so its own CPU share. Linux schedules sessions first
 * (sched(7), "autogroup"), and every service under test has one. Otherwise all tests together get the share
 * of one service in 40, and in-process agents time out (test/README.md). Ctrl-C does not reach
 * other sessions, so reaper.ts stops these processes.
 */
const GROUP = '/proc/self/autogroup'
/** The weight of three services, which only root may set, or the lowest one. */
const NICE = IS_BACKGROUND ? '19' : '-5'

// setsid fails for later files of the same process, which already leads a session.
const isNew = existsSync(GROUP) && (await loadLibrary('libc.so.6')).func('int setsid()')() > 0
try {
  if (isNew) writeFileSync(GROUP, NICE)
} catch {
  // Without root the process keeps the default weight.
}

// The deadlines of checks and traces must not pass while a background run starves. Files share their
// process, and each further clock on top of the first would slow down every reading.
if (IS_BACKGROUND && !Object.hasOwn(performance, 'now')) performance.now = createCpuClock()

/** Returns a clock of this process's CPU time. It costs a system call at most once per millisecond. */
function createCpuClock(): () => number {
  const readWallMs = performance.now.bind(performance)
  let readAt = Number.NEGATIVE_INFINITY
  let cpuMs = 0
  return () => {
    if (readWallMs() - readAt < 1) return cpuMs
    const { user, system } = process.cpuUsage()
    readAt = readWallMs()
    cpuMs = (user + system) / 1000
    return cpuMs
  }
}
