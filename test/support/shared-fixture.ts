import { afterAll, afterEach, beforeEach } from 'vitest'

/**
 * Shares one fixture among the tests of a file. It is recreated after a failure, so that one failure does not
 * cause the next.
 */
export function useSharedFixture(fixture: { start(): Promise<void>; stop(): Promise<void> }): void {
  let state: 'none' | 'whole' | 'left by a failure' = 'none'
  beforeEach(async () => {
    if (state === 'whole') return
    if (state !== 'none') await fixture.stop()
    state = 'left by a failure'
    await fixture.start()
    state = 'whole'
  })
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') state = 'left by a failure'
  })
  afterAll(async () => {
    if (state !== 'none') await fixture.stop()
  })
}
