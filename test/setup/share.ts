import { existsSync, writeFileSync } from 'node:fs'
import { loadLibrary } from '../../src/platform/native/ffi.ts'

/**
 * Gives each of vitest's processes a share of the processor of its own. Linux shares it out among sessions
 * first (sched(7), "autogroup"), and each service under test has a session. So all tests together, with the
 * agents in them, got as much as one of 40 services: a file of 5 s took 237, and agents ran into their
 * time-outs (docs/tests.md). Ctrl-C does not reach another session: reaper.ts ends these processes then.
 */
const GROUP = '/proc/self/autogroup'
/** The weight of three services: a test is an operator and some agents. Only root may ask for that. */
const NICE = '-5'

// It fails from the second file of a process on: that leads a session already.
const isNew = existsSync(GROUP) && (await loadLibrary('libc.so.6')).func('int setsid()')() > 0
try {
  if (isNew) writeFileSync(GROUP, NICE)
} catch {
  // The weight of one service, then.
}
