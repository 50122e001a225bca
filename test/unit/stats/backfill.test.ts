import { beforeEach, expect, test } from 'vitest'
import { StatsBackfill } from '../../../src/stats/backfill.ts'
import type { StatsStore } from '../../../src/stats/store.ts'

/* Tests the backfill with a fake store and fake peers. test/system/stats/cluster.test.ts uses real ones. */

const MINUTE = Math.floor(Date.now() / 60_000) * 60_000 - 600_000
const GAP = MINUTE + 120_000
const signal = new AbortController().signal

/** The contents of the fake store. */
let gaps: number[]
let points: string[]
/** Runs while a peer is serving its points. */
let onFetch: () => void
let backfill: StatsBackfill
beforeEach(() => {
  gaps = [GAP]
  points = []
  onFetch = () => {}
  backfill = new StatsBackfill({
    store: {
      listGaps: async () => gaps,
      countByMinute: async () => (points.length > 0 ? [[MINUTE, points.length]] : []),
      write: async (written: string[]) => void points.push(...written),
      closeGap: async (gap: number) => {
        gaps = gaps.filter((other) => other !== gap)
      },
    } as unknown as StatsStore,
    peers: {
      list: async () => ['10.0.0.5', '10.0.0.7'],
      fetchInventory: async (server) => ({
        counts: server === '10.0.0.5' ? [[MINUTE, 2]] : [],
        upTo: Date.now(),
      }),
      fetchPoints: async () => {
        onFetch()
        return ['a', 'b']
      },
    },
    retentionDays: 1,
    log: { info: () => {} } as never,
  })
})

/** Simulates a lost database: the writer recreates it and records the same gap again. */
function loseDatabase(): void {
  backfill.reset()
  points = []
  gaps = [GAP]
}

test('refills a gap with the same time after the database is lost', async () => {
  await backfill.step(signal)
  expect([gaps, points]).toEqual([[], ['a', 'b']])
  loseDatabase()
  await backfill.step(signal)
  expect([gaps, points]).toEqual([[], ['a', 'b']])
})

test('restarts a backfill if the database is lost while it runs', async () => {
  onFetch = () => {
    onFetch = () => {}
    queueMicrotask(loseDatabase)
  }
  await backfill.step(signal)
  expect(gaps).toEqual([GAP])
  points = []
  await backfill.step(signal)
  expect([gaps, points]).toEqual([[], ['a', 'b']])
})
