import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { BackgroundLoop, SWEEP_INTERVAL_MS } from '../../../../src/base/platform/daemon/background-loop.ts'
import { ChangeSignal } from '../../../../src/base/platform/daemon/trigger.ts'
import { recordingLog } from '../../../support/agent/helpers.ts'

beforeEach(() => vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => vi.useRealTimers())

const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms)

/** Returns the times at which the loop's steps have begun. */
function startLoop(step: () => Promise<number>, options = {}): number[] {
  const startedAt = performance.now()
  const times = [] as number[]
  const record = () => {
    times.push(performance.now() - startedAt)
    return step()
  }
  const loop = new BackgroundLoop('test', recordingLog(), record, options)
  onTestFinished(() => loop.stop())
  return times
}

test('sleeps until its trigger fires', async () => {
  const signal = new ChangeSignal()
  const times = startLoop(async () => Infinity, { triggers: [signal] })
  await advance(20_000)
  signal.notify()
  await advance(5000)
  expect(times).toEqual([0, 20_000])
})

test('finds a change whose notification was lost at the next sweep', async () => {
  let stored = 'old'
  let seen = ''
  const read = async () => {
    seen = stored
    return Infinity
  }
  const times = startLoop(read, { triggers: [new ChangeSignal()] })
  await advance(0)
  stored = 'new'
  await advance(SWEEP_INTERVAL_MS)
  expect([seen, times.length]).toEqual(['new', 2])
})

test('a trigger that fires during a step causes another step', async () => {
  const signal = new ChangeSignal()
  const firstStep = Promise.withResolvers<number>()
  const steps = [firstStep.promise]
  const times = startLoop(async () => steps.pop() ?? Infinity, { triggers: [signal] })
  await advance(100)
  signal.notify()
  firstStep.resolve(Infinity)
  await advance(1000)
  expect(times).toEqual([0, 100])
})

test('arms its triggers before each step, so that no change falls between the two', async () => {
  const calls: string[] = []
  const trigger = { subscribe: () => () => {}, arm: async () => void calls.push('arm') }
  startLoop(async () => calls.push('step') && 1000, { triggers: [trigger] })
  await advance(1000)
  expect(calls).toEqual(['arm', 'step', 'arm', 'step'])
})

test('handles a stream of changes in batches', async () => {
  const signal = new ChangeSignal()
  const times = startLoop(async () => Infinity, { triggers: [signal], minPauseMs: 500 })
  for (let n = 0; n < 90; n++) {
    await advance(10)
    signal.notify()
  }
  await advance(5000)
  expect(times).toEqual([0, 500, 1000])
})

test('repeats a failed step without a trigger', async () => {
  const times = startLoop(() => Promise.reject(new Error('down')), { triggers: [new ChangeSignal()] })
  await advance(2000)
  expect(times).toEqual([0, 1000, 2000])
})
