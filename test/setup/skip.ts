import { TestRunner } from 'vitest'

/** Skips the current test. The one-line reason, such as `needs root`, is listed at the end of the run. */
export function skip(reason: string): never {
  const test = TestRunner.getCurrentTest()
  if (!test) throw new Error(`skip('${reason}') was called outside of a test`)
  return test.context.skip(reason)
}
