import { expect, test } from 'vitest'
import { ConnectionMeter } from '../../../../src/agent/sockets/connection-meter.ts'
import { RetransmissionSummary } from '../../../../src/agent/sockets/retransmission-summary.ts'
import type { TcpInfo } from '../../../../src/base/platform/native/tcp-sockets.ts'
import { MAX_RETRANSMISSION_ROWS } from '../../../../src/tables/l3/retransmission.ts'

/** What a connection does in each interval. */
interface Activity extends Partial<TcpInfo> {
  readonly sent?: number
  readonly resent?: number
  readonly resentBytes?: number
  readonly duplicates?: number
  /** The last byte of the target's address. */
  readonly target?: number
}

const NEW_CONNECTION: TcpInfo = {
  id: 0,
  sentSegments: 0,
  retransmittedSegments: 0,
  retransmittedBytes: 0,
  retransmissionsInFlight: 0,
  duplicateSegments: 0,
  timeouts: 0,
  queuedBytes: 0,
  unsentBytes: 0,
  isWindowClosed: false,
  rttUs: 100,
  minRttUs: 50,
}
const HEALTHY: Activity = {}
const LOSSY: Activity = { resent: 50 }
const QUEUED: Activity = { unsentBytes: 100_000, rttUs: 40_000 }
const isMonitored = () => true

/** A fake kernel. A connection is identified by its position, unless it has an `id`. */
class FakeHost {
  readings = 0
  /** Each change of the rows, as the `lossPercent` of all lossy ones. */
  readonly writes: string[] = []
  private connections: (TcpInfo & Activity)[] = []
  private retransmitted = 0
  private readonly summary = new RetransmissionSummary(
    new ConnectionMeter(async (_, visit) => {
      this.readings++
      for (const info of this.connections)
        visit({
          localPort: 40_000,
          remotePort: 443,
          isIpv6Only: () => false,
          readAddress: (side) =>
            String.fromCharCode(10, 0, ...(side === 'local' ? [0, 1] : [1, info.target ?? 1])),
          readInfo: () => info,
        })
    }),
    () => this.retransmitted,
  )

  get intervalMs(): number {
    return this.summary.intervalMs
  }

  /** Returns the `lossPercent` of the rows after the last interval. */
  async run(intervals: number, ...activities: Activity[]): Promise<string> {
    for (let i = 0; i < intervals; i++) {
      this.connections = activities.map((activity, position) => this.advance(activity, position))
      const [status, ...rows] = await this.summary.sample(isMonitored)
      expect(status).toEqual({ kind: 'status', source: null, target: null, lossPercent: null })
      const text = rows.map(({ lossPercent }) => lossPercent).join()
      if (text !== (this.writes.at(-1) ?? '')) this.writes.push(text)
    }
    return this.writes.at(-1) ?? ''
  }

  private advance(activity: Activity, position: number): TcpInfo {
    const { id = position, sent = 10_000, resent = 0, resentBytes = 1448 * resent, duplicates = 0 } = activity
    const before = this.connections[position]?.id === id ? this.connections[position] : NEW_CONNECTION
    this.retransmitted += resent
    return {
      ...NEW_CONNECTION,
      ...activity,
      id,
      sentSegments: (before.sentSegments + sent) >>> 0,
      retransmittedSegments: before.retransmittedSegments + resent,
      retransmittedBytes: before.retransmittedBytes + resentBytes,
      duplicateSegments: before.duplicateSegments + duplicates,
    }
  }
}

test('reports 0.5% after five intervals, for as long as it lasts, and until five after the repair', async () => {
  const host = new FakeHost()
  await host.run(100, HEALTHY)
  expect(await host.run(5, LOSSY)).toBe('1')
  expect(await host.run(5000, LOSSY)).toBe('1')
  expect(await host.run(5, HEALTHY)).toBe('')
  expect(await host.run(4, LOSSY)).toBe('1')
  expect(host.writes).toEqual(['1', '', '1'])
})

test('reports a fault that is older than the agent', async () => {
  expect(await new FakeHost().run(5, LOSSY)).toBe('1')
})

test('reports a loss that grows too slowly to stand out', async () => {
  const host = new FakeHost()
  for (let resent = 1; resent <= 50; resent++) await host.run(200, { resent })
  expect(host.writes).toEqual(['1'])
})

test('learns a light background loss', async () => {
  const host = new FakeHost()
  await host.run(100, { resent: 2 })
  expect(await host.run(20, { resent: 5 })).toBe('')
  expect(await host.run(4, LOSSY)).toBe('1')
})

test('learns what congestion loses, but does not accept that without a queue', async () => {
  const host = new FakeHost()
  await host.run(100, { ...QUEUED, resent: 200 })
  expect(host.writes).toEqual([])
  expect(await host.run(4, { ...QUEUED, resent: 1000 })).toBe('10')
  expect(await host.run(5, { ...QUEUED, resent: 200 })).toBe('')
  expect(await host.run(4, LOSSY)).toBe('1')
})

test('does not take a fault for congestion if it also shows without a queue', async () => {
  // The round trips of a host that is short of CPU look like a queue in most samples.
  const host = new FakeHost()
  await host.run(3, { ...QUEUED, ...LOSSY })
  await host.run(1, LOSSY)
  expect(await host.run(3, { ...QUEUED, ...LOSSY })).toBe('1')
  await host.run(100, { ...QUEUED, ...LOSSY })
  expect(host.writes).toEqual(['1'])
})

test('reports loss on a full link that had none', async () => {
  const host = new FakeHost()
  await host.run(30, QUEUED)
  expect(await host.run(5, { ...QUEUED, ...LOSSY })).toBe('1')
})

test.each<[string, Activity]>([
  ['spurious retransmissions', { resent: 50, duplicates: 50 }],
  ['repeated SYNs', { resent: 50, resentBytes: 0 }],
  ['a closed window', { resent: 50, timeouts: 5, queuedBytes: 5000, isWindowClosed: true }],
  ['an unanswered FIN', { sent: 1, timeouts: 5, queuedBytes: 1 }],
  ['a few losses of a nearly idle connection', { sent: 5, resent: 1 }],
  ['counters that wrap', { sent: 2 ** 30, resent: 50 }],
])('ignores %s', async (_, activity) => {
  const host = new FakeHost()
  await host.run(30, activity)
  expect(host.writes).toEqual([])
})

test('ignores short bursts', async () => {
  const host = new FakeHost()
  for (let i = 0; i < 10; i++) {
    await host.run(3, { resent: 5000 })
    await host.run(6, HEALTHY)
  }
  expect(host.writes).toEqual([])
})

test('counts connections that last for only one reading', async () => {
  const host = new FakeHost()
  for (let id = 1; id <= 5; id++) await host.run(1, { ...LOSSY, id })
  expect(host.writes).toEqual(['1'])
})

test('keeps reporting a stalled connection between its rare retransmissions', async () => {
  const host = new FakeHost()
  await host.run(2, HEALTHY, HEALTHY)
  await host.run(100, HEALTHY, { sent: 0, timeouts: 9, queuedBytes: 3000 })
  expect(host.writes).toEqual(['50'])
  expect(await host.run(5, HEALTHY)).toBe('')
})

test('changes a row only when the loss halves or doubles', async () => {
  const host = new FakeHost()
  for (const resent of [500, 800, 300, 700, 2500]) await host.run(20, { resent })
  expect([host.writes[0], host.writes.at(-1)]).toEqual(['5', '25'])
  expect(host.writes.length).toBeLessThanOrEqual(3)
})

test('limits the rows', async () => {
  const activities = Array.from({ length: 200 }, (_, target) => ({ ...LOSSY, target }))
  expect((await new FakeHost().run(5, ...activities)).split(',')).toHaveLength(MAX_RETRANSMISSION_ROWS)
})

test('reads the sockets rarely while nothing is retransmitted, or if there are many', async () => {
  const host = new FakeHost()
  await host.run(9, HEALTHY)
  host.readings = 0
  await host.run(150, HEALTHY)
  expect([host.readings, host.intervalMs]).toEqual([10, 4000])
  await host.run(1, ...Array.from({ length: 10_000 }, () => LOSSY))
  expect(host.intervalMs).toBe(10_000)
})
