import { expect, it } from 'vitest'
import { RefusalBackoff } from '../../../src/agent/push/refusal-backoff.ts'

it('retries a lasting refusal about every ten seconds, and a new one quickly', () => {
  const backoff = new RefusalBackoff()
  let attempts = 0
  for (let now = 0; now < 3_600_000; now += backoff.recordRefusal(now)) attempts++
  expect(attempts).toBeGreaterThan(300)
  expect(attempts).toBeLessThan(420)
  backoff.reset()
  expect(backoff.recordRefusal(3_600_000)).toBeLessThanOrEqual(150)
})

it('spaces out full syncs that are rejected in turn', () => {
  const backoff = new RefusalBackoff()
  const seconds = Array.from({ length: 2000 }, (_, second) => second).filter((second) => {
    backoff.scheduleFullSync()
    return backoff.takeFullSync(second * 1000)
  })
  expect(seconds).toEqual([0, 10, 30, 70, 150, 310, 630, 1230, 1830])
})
