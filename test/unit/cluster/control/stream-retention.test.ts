import { describe, expect, test } from 'vitest'
import {
  parseRedisMemoryUsage,
  StreamRetention,
  type StreamRetentionInput,
  StreamSizeEstimator,
} from '../../../../src/cluster/control/stream-retention.ts'

const NOW = Date.UTC(2026, 10, 23, 15)
const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE

interface PerStream {
  readonly log: number
  readonly stats: number
}
const all = { log: DAY, stats: DAY }

/** A budget of 1,000 bytes, with the overall usage and each stream's size as fractions of it. */
function usage(
  share: number,
  reach: PerStream,
  sizes: PerStream = { log: 0.5, stats: 0.4 },
  hosts = 4,
): StreamRetentionInput {
  return {
    taken: share * 1000,
    most: 1000,
    hosts,
    minLogRetentionMs: 30 * MINUTE,
    log: { bytes: sizes.log * 1000, oldest: NOW - reach.log },
    stats: { bytes: sizes.stats * 1000, oldest: NOW - reach.stats },
  }
}

test("unaccepted hosts take at most half of an accepted host's share", () => {
  const divide = (hosts: number, unacceptedHosts: number) => {
    const retention = new StreamRetention()
    retention.adapt({ ...usage(0.9, all), most: 1e10, taken: 9e9, hosts, unacceptedHosts }, NOW)
    return retention
  }
  const { fairBytesPerSecond, rowQuotaBytes } = divide(200, 0)
  expect(divide(5100, 5000)).toMatchObject({
    fairBytesPerSecond,
    rowQuotaBytes,
    unaccepted: { rowQuotaBytes: divide(5100, 0).rowQuotaBytes, sharedBytes: 2.5e9 },
  })
})

/** Returns the retention of both streams after this many seconds. */
function retentionAfter(share: number, seconds: number, reach: PerStream, sizes?: PerStream): PerStream {
  const retention = new StreamRetention()
  let current = { ...reach }
  for (let i = 0; i < seconds; i++) {
    const from = retention.adapt(usage(share, current, sizes), NOW)
    current = { log: Math.min(current.log, NOW - from.log), stats: Math.min(current.stats, NOW - from.stats) }
  }
  return current
}

describe('trimming', () => {
  test('retains a day; trims oversized statistics above 50% usage and an oversized log above 75%', () => {
    expect(retentionAfter(0.4, 100, all)).toEqual(all)
    expect(retentionAfter(0.6, 100, all)).toEqual({ log: DAY, stats: 10 * MINUTE })
    expect(retentionAfter(0.78, 100, all)).toEqual({ log: 30 * MINUTE, stats: 10 * MINUTE })
  })

  test('trims streams within their budget later: statistics above 80%, the log above 90%', () => {
    const withinBudget = { log: 0.29, stats: 0.19 }
    expect(retentionAfter(0.79, 100, all, withinBudget)).toEqual(all)
    expect(retentionAfter(0.85, 100, all, withinBudget)).toEqual({ log: DAY, stats: 10 * MINUTE })
    expect(retentionAfter(0.92, 100, all, withinBudget)).toEqual({ log: 30 * MINUTE, stats: 10 * MINUTE })
  })

  test('keeps the minimum retention unless memory is critical', () => {
    const young = { log: 29 * MINUTE, stats: 9 * MINUTE }
    expect(retentionAfter(0.94, 100, young)).toEqual(young)
  })

  test('halves both streams every second at critical usage, and lets them regrow afterwards', () => {
    expect(retentionAfter(0.96, 1, { log: 8 * MINUTE, stats: 4 * MINUTE })).toEqual({
      log: 4 * MINUTE,
      stats: 2 * MINUTE,
    })
    const retention = new StreamRetention()
    for (let i = 0; i < 50; i++) retention.adapt(usage(0.96, { log: 0, stats: 0 }), NOW)
    expect(retention.adapt(usage(0.1, { log: 0, stats: 0 }), NOW).log).toBe(NOW - 1000)
  })
})

describe('hosts that cause memory pressure', () => {
  test('are throttled while the log is under twice its minimum retention, and for a minute after', () => {
    const retention = new StreamRetention()
    retention.adapt(usage(0.78, { log: 61 * MINUTE, stats: DAY }), NOW)
    expect(retention.isThrottling).toBe(false)
    const large = {
      ...usage(0.78, { log: 59 * MINUTE, stats: DAY }, undefined, 40),
      taken: 7.8e9,
      most: 1e10,
    }
    const log = { ...large.log, bytes: 5e9 }
    retention.adapt({ ...large, log }, NOW)
    // Four times an equal share of the log's half-hour budget among 40 hosts.
    expect(retention.isThrottling).toBe(true)
    expect(retention.fairBytesPerSecond).toBe(Math.floor((3e9 / 1800 / 40) * 4))
    retention.adapt(usage(0.1, all), NOW + 59_000)
    expect(retention.isThrottling).toBe(true)
    retention.adapt(usage(0.1, all), NOW + 61_000)
    expect(retention.isThrottling).toBe(false)
  })

  test('are also throttled if their samples alone displace those of other hosts', () => {
    const retention = new StreamRetention()
    retention.adapt(usage(0.6, { log: DAY, stats: 21 * MINUTE }, { log: 0.1, stats: 0.4 }), NOW)
    expect(retention.isThrottling).toBe(false)
    retention.adapt(usage(0.6, { log: DAY, stats: 19 * MINUTE }, { log: 0.1, stats: 0.4 }), NOW)
    expect(retention.isThrottling).toBe(true)
  })

  test('get a row quota from 80% usage until it falls to 75%', () => {
    const retention = new StreamRetention()
    const large = { ...usage(0.79, all), most: 1e9 }
    retention.adapt({ ...large, taken: 0.79e9 }, NOW)
    expect(retention.rowQuotaBytes).toBeUndefined()
    retention.adapt({ ...large, taken: 0.81e9 }, NOW)
    expect(retention.rowQuotaBytes).toBe(0.5e9 / 4)
    retention.adapt({ ...large, taken: 0.76e9 }, NOW)
    expect(retention.rowQuotaBytes).toBeDefined()
    retention.adapt({ ...large, taken: 0.74e9 }, NOW)
    expect(retention.rowQuotaBytes).toBeUndefined()
  })
})

test('client, replication and AOF buffers do not count as data', () => {
  const info = [
    'used_memory:1000',
    'mem_clients_normal:300',
    'mem_total_replication_buffers:200',
    'mem_aof_buffer:50',
    'maxmemory:2000',
  ].join('\r\n')
  const config = ['maxmemory-clients', '400', 'repl-backlog-size', '100']
  expect(parseRedisMemoryUsage(info, config)).toEqual({ taken: 450, most: 1500 })
  expect(parseRedisMemoryUsage('used_memory:1000\r\nmaxmemory:0', config).most).toBe(Number.MAX_SAFE_INTEGER)
})

test("estimates a stream's size from its initial size and the bytes added since its oldest entry", () => {
  const estimator = new StreamSizeEstimator()
  estimator.begin(NOW - 1000, 500, NOW)
  expect(estimator.bytesSince(NOW - 1000)).toBe(500)
  expect(estimator.bytesSince(NOW - 500)).toBe(250)
  for (let i = 1; i <= 60; i++) estimator.add(10, NOW + i * 1000)
  expect(estimator.bytesSince(NOW - 1000)).toBe(1100)
  expect(estimator.bytesSince(NOW)).toBe(600)
  expect(estimator.bytesSince(NOW + 30_000)).toBe(300)
  expect(estimator.bytesSince(NOW + 60_000)).toBe(0)
})
