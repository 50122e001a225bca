import { describe, expect, test } from 'vitest'
import {
  parseDataMemory,
  type RetentionInput,
  StreamRetention,
  StreamSizeEstimator,
} from '../../../../../src/server/control/act/stream-retention.ts'

const NOW = Date.UTC(2026, 10, 23, 15)
const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE

interface Reach {
  readonly log: number
  readonly stats: number
}
const all = { log: DAY, stats: DAY }

/** A room of 1,000 bytes of which this share is taken, and of that by each stream this share of the room. */
function held(share: number, reach: Reach, of: Reach = { log: 0.5, stats: 0.4 }, hosts = 4): RetentionInput {
  return {
    ...{ taken: share * 1000, most: 1000, hosts, minLogRetentionMs: 30 * MINUTE },
    log: { bytes: of.log * 1000, oldest: NOW - reach.log },
    stats: { bytes: of.stats * 1000, oldest: NOW - reach.stats },
  }
}

/** How far back both reach after so many seconds. */
function kept(share: number, seconds: number, reach: Reach, of?: Reach): Reach {
  const retention = new StreamRetention()
  let now = { ...reach }
  for (let i = 0; i < seconds; i++) {
    const from = retention.adapt(held(share, now, of), NOW)
    now = { log: Math.min(now.log, NOW - from.log), stats: Math.min(now.stats, NOW - from.stats) }
  }
  return now
}

describe('what gives way', () => {
  test('with room a day is kept; past a half what the statistics have too much, past three quarters the log', () => {
    expect(kept(0.4, 100, all)).toEqual(all)
    expect(kept(0.6, 100, all)).toEqual({ log: DAY, stats: 10 * MINUTE })
    expect(kept(0.78, 100, all)).toEqual({ log: 30 * MINUTE, stats: 10 * MINUTE })
  })

  test('what is within its budget goes later: of the statistics past 80 %, of the log past 90 %', () => {
    const little = { log: 0.29, stats: 0.19 }
    expect(kept(0.79, 100, all, little)).toEqual(all)
    expect(kept(0.85, 100, all, little)).toEqual({ log: DAY, stats: 10 * MINUTE })
    expect(kept(0.92, 100, all, little)).toEqual({ log: 30 * MINUTE, stats: 10 * MINUTE })
  })

  test('what is younger than the least that is kept stays, while there is any room', () => {
    const young = { log: 29 * MINUTE, stats: 9 * MINUTE }
    expect(kept(0.94, 100, young)).toEqual(young)
  })

  test('without room half of both goes each second, however short they are; and both grow again', () => {
    expect(kept(0.96, 1, { log: 8 * MINUTE, stats: 4 * MINUTE })).toEqual({
      log: 4 * MINUTE,
      stats: 2 * MINUTE,
    })
    const retention = new StreamRetention()
    for (let i = 0; i < 50; i++) retention.adapt(held(0.96, { log: 0, stats: 0 }), NOW)
    expect(retention.adapt(held(0.1, { log: 0, stats: 0 }), NOW).log).toBe(NOW - 1000)
  })
})

describe('hosts that make it short', () => {
  test('are slowed down while the log has no more than twice the least, and for a minute after', () => {
    const retention = new StreamRetention()
    retention.adapt(held(0.78, { log: 61 * MINUTE, stats: DAY }), NOW)
    expect(retention.isThrottling).toBe(false)
    const large = { ...held(0.78, { log: 59 * MINUTE, stats: DAY }, undefined, 40), taken: 7.8e9, most: 1e10 }
    const log = { ...large.log, bytes: 5e9 }
    retention.adapt({ ...large, log }, NOW)
    // Its budget in half an hour, divided among 40, four times.
    expect(retention.isThrottling).toBe(true)
    expect(retention.fairBytesPerSecond).toBe(Math.floor((3e9 / 1800 / 40) * 4))
    retention.adapt(held(0.1, all), NOW + 59_000)
    expect(retention.isThrottling).toBe(true)
    retention.adapt(held(0.1, all), NOW + 61_000)
    expect(retention.isThrottling).toBe(false)
  })

  test('are slowed down, too, where their samples alone crowd out those of the others', () => {
    const retention = new StreamRetention()
    retention.adapt(held(0.6, { log: DAY, stats: 21 * MINUTE }, { log: 0.1, stats: 0.4 }), NOW)
    expect(retention.isThrottling).toBe(false)
    retention.adapt(held(0.6, { log: DAY, stats: 19 * MINUTE }, { log: 0.1, stats: 0.4 }), NOW)
    expect(retention.isThrottling).toBe(true)
  })

  test('have their share of half of the room for rows, where four fifths are taken, until that is over', () => {
    const retention = new StreamRetention()
    const large = { ...held(0.79, all), most: 1e9 }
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

test('what Redis holds for connections, for replicas and for its disk is no data', () => {
  const info = [
    'used_memory:1000',
    'mem_clients_normal:300',
    'mem_total_replication_buffers:200',
    'mem_aof_buffer:50',
    'maxmemory:2000',
  ].join('\r\n')
  const config = ['maxmemory-clients', '400', 'repl-backlog-size', '100']
  expect(parseDataMemory(info, config)).toEqual({ taken: 450, most: 1500 })
  expect(parseDataMemory('used_memory:1000\r\nmaxmemory:0', config).most).toBe(Number.MAX_SAFE_INTEGER)
})

test('how large a stream is follows from what was added since its oldest entry, and from what was there', () => {
  const growth = new StreamSizeEstimator()
  growth.begin(NOW - 1000, 500, NOW)
  expect(growth.bytesSince(NOW - 1000)).toBe(500)
  expect(growth.bytesSince(NOW - 500)).toBe(250)
  for (let i = 1; i <= 60; i++) growth.add(10, NOW + i * 1000)
  expect(growth.bytesSince(NOW - 1000)).toBe(1100)
  expect(growth.bytesSince(NOW)).toBe(600)
  expect(growth.bytesSince(NOW + 30_000)).toBe(300)
  expect(growth.bytesSince(NOW + 60_000)).toBe(0)
})
