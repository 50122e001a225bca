import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { Notification } from '../../../../src/notifier/channel.ts'
import { AdaptiveBatcher } from '../../../../src/notifier/channels/adaptive-batcher.ts'
import { notifications } from '../../../support/notifier/receiver.ts'

const TIMEOUT_MS = 10_000
const neverAborted = new AbortController().signal

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }))
afterEach(() => void vi.useRealTimers())

/** A receiver on the fake clock, with the batcher that sends to it. */
class TimedReceiver {
  getDurationMs: (count: number) => number
  /** The sizes of the accepted batches. */
  sizes: number[] = []
  timeouts = 0
  private readonly batcher = new AdaptiveBatcher(500)

  constructor(getDurationMs: (count: number) => number) {
    this.getDurationMs = getDurationMs
  }

  send(batch: readonly Notification[]) {
    return this.batcher.send(batch, neverAborted, async ({ length }) => {
      const durationMs = this.getDurationMs(length)
      vi.advanceTimersByTime(Math.min(durationMs, TIMEOUT_MS))
      if (durationMs >= TIMEOUT_MS) {
        this.timeouts++
        return { outcome: 'retry', problem: 'timed out' }
      }
      this.sizes.push(length)
      return { outcome: 'accepted' }
    })
  }

  /** Returns the duration of each call. */
  async sendAll(count: number): Promise<number[]> {
    const pending = notifications(count)
    const durationsMs: number[] = []
    while (pending.length > 0) {
      const startedAt = performance.now()
      pending.splice(0, (await this.send(pending)).accepted)
      expect(durationsMs.push(performance.now() - startedAt)).toBeLessThan(2 * count + 10)
    }
    return durationsMs
  }
}

it('gives a slow receiver everything after one timeout, in calls that an alert can follow soon', async () => {
  const receiver = new TimedReceiver((count) => 100 * count)
  const [, ...laterMs] = await receiver.sendAll(500)
  expect(receiver.timeouts).toBe(1)
  expect(Math.max(...laterMs)).toBeLessThanOrEqual(2500)
  expect(receiver.sizes.length).toBeLessThan(30)
})

it('reports no failure for a receiver that is only slow', async () => {
  expect(await new TimedReceiver((count) => 100 * count).send(notifications(200))).toEqual({ accepted: 1 })
})

it('shrinks a batch that was slow but did not time out', async () => {
  const receiver = new TimedReceiver((count) => 100 * count)
  await receiver.sendAll(90)
  await receiver.sendAll(500)
  expect(receiver.timeouts).toBe(0)
})

it('does not grow through the single alerts that are sent during a storm', async () => {
  const receiver = new TimedReceiver((count) => 100 * count)
  await receiver.sendAll(200)
  for (let i = 0; i < 20; i++) await receiver.sendAll(1)
  await receiver.sendAll(200)
  expect(receiver.timeouts).toBe(1)
})

it.each<[string, (count: number) => number, number]>([
  ['needs 6 s for each event', (count) => 6000 * count, 2],
  ['needs 3 s for each event', (count) => 3000 * count, 1],
  ['is fast, but hangs on more than 10 events', (count) => (count > 10 ? Infinity : 5), 4],
])('stops repeating batches to a receiver that %s', async (_, getDurationMs, timeouts) => {
  const receiver = new TimedReceiver(getDurationMs)
  await receiver.sendAll(45)
  expect(receiver.timeouts).toBe(timeouts)
})

it('returns to large batches if every request takes long, whatever its size', async () => {
  const receiver = new TimedReceiver(() => 8000)
  for (let i = 0; i < 3; i++) await receiver.sendAll(500)
  expect(receiver.sizes.length).toBeLessThan(8)
  expect(receiver.sizes.at(-1)).toBe(500)
})

it('grows as soon as a receiver that was down responds', async () => {
  const receiver = new TimedReceiver(() => Infinity)
  for (let i = 0; i < 10; i++)
    expect(await receiver.send(notifications(3))).toEqual({ accepted: 0, problem: 'timed out' })
  receiver.getDurationMs = () => 20
  await receiver.sendAll(500)
  expect(receiver.sizes).toEqual([1, 100, 399])
})

it('sends whole batches again after five quiet minutes', async () => {
  const receiver = new TimedReceiver((count) => 100 * count)
  await receiver.sendAll(200)
  vi.advanceTimersByTime(5 * 60_000)
  receiver.getDurationMs = () => 20
  await receiver.sendAll(500)
  expect(receiver.sizes.at(-1)).toBe(500)
})

it('sends nothing more if a slow failure has a Retry-After', async () => {
  const deliver = vi.fn(async () => {
    vi.advanceTimersByTime(5000)
    return { outcome: 'retry', problem: 'busy', retryAfterMs: 30_000 } as const
  })
  const result = await new AdaptiveBatcher(500).send(notifications(100), neverAborted, deliver)
  expect(result).toEqual({ accepted: 0, problem: 'busy', retryAfterMs: 30_000 })
  expect(deliver).toHaveBeenCalledOnce()
})
