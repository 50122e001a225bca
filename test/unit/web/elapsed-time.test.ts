import { expect, it, onTestFinished, vi } from 'vitest'

it('counts the time that the computer slept, and never runs backward', async () => {
  vi.useFakeTimers({ toFake: ['Date', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const { getElapsedMs } = await import('../../../web/lib/elapsed-time.ts')
  const start = getElapsedMs()
  vi.advanceTimersByTime(5000)
  expect(getElapsedMs() - start).toBe(5000)
  vi.setSystemTime(Date.now() + 3_600_000)
  expect(getElapsedMs() - start).toBe(3_605_000)
  vi.setSystemTime(Date.now() - 7_200_000)
  expect(getElapsedMs() - start).toBe(3_605_000)
})
