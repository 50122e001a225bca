import { TestRunner } from 'vitest'
import { isOnPath } from '../../scripts/system.mjs'

/** Skips the current test. The one-line reason, such as `needs root`, is listed at the end of the run. */
export function skip(reason: string): never {
  const test = TestRunner.getCurrentTest()
  if (!test) throw new Error(`skip('${reason}') was called outside of a test`)
  return test.context.skip(reason)
}

/** Skips the current test if an optional program of its tier (scripts/system.mjs) is not installed. */
export function skipWithout(program: string): void {
  if (!isOnPath(program)) skip(`needs ${program}`)
}
