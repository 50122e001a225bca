import { beforeEach, expect, it, vi } from 'vitest'
import { TokenUseTracker } from '../../../../src/admin/access/token-use.ts'
import { TokenUseAggregator } from '../../../../src/protocol/access/token-use-aggregator.ts'

const token = { name: 'ci', created: 7 }
const use = { token, address: '10.0.0.9', count: 1, at: 100 }
beforeEach(() => vi.useFakeTimers({ toFake: ['performance'] }))

it('audits the first use of a token at once, and later uses as an hourly sum', async () => {
  const record = vi.fn()
  const tracker = new TokenUseTracker({ record }, async () => {})
  for (const count of [1, 20, 30]) {
    tracker.add({ ...use, count })
    await tracker.poll()
  }
  const entry = { user: 'ci', source: 'api', address: '10.0.0.9', result: 'succeeded' }
  expect(record.mock.calls).toMatchObject([[{ ...entry, count: 1 }]])
  vi.advanceTimersByTime(3_600_000)
  await tracker.poll()
  tracker.add({ ...use, refusal: 'expired-token' })
  tracker.add(use)
  await tracker.flush()
  expect(record.mock.calls.slice(1)).toMatchObject([
    [{ ...entry, count: 50 }],
    [{ ...entry, count: 1 }],
    [{ result: 'denied', code: 'expired-token' }],
  ])
})

it('saves the last accepted use once there is a master again', async () => {
  const write = vi.fn().mockRejectedValueOnce(new Error('no master'))
  const tracker = new TokenUseTracker({ record() {} }, write)
  tracker.add(use)
  await tracker.poll()
  tracker.add({ ...use, at: 50 })
  tracker.add({ ...use, at: 200, refusal: 'insufficient-scope' })
  await tracker.poll()
  await tracker.poll()
  const edit = { uses: [{ ...token, address: '10.0.0.9', at: 100 }] }
  expect(write.mock.calls).toEqual([[edit], [edit]])
})

it('keeps the counts while cts-auth is down, and unknown tokens displace no others', async () => {
  const send = vi.fn().mockRejectedValueOnce(new Error('refused'))
  const aggregator = new TokenUseAggregator(60_000, send)
  for (let i = 0; i < 10_000; i++)
    aggregator.record({ address: `fd00::${i}`, refusal: 'unknown-token', count: 1, at: 100 })
  aggregator.record(use)
  await expect(aggregator.poll()).rejects.toThrow('refused')
  aggregator.record(use)
  await aggregator.poll()
  const [uses] = send.mock.lastCall!
  expect([uses.length, uses[0]]).toEqual([102, { ...use, count: 2 }])
  expect(uses.at(-1)).toEqual({ refusal: 'unknown-token', count: 9900, at: 100 })
})
