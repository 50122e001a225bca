import { beforeEach, expect, test } from 'vitest'
import { StatsBackfill } from '../../../src/stats/backfill.ts'
import type { InfluxStore } from '../../../src/stats/influx/store.ts'

/*
 * Whom the filler asks for a gap, with a database and servers that are made up: that all of it works with
 * real ones is in cluster.test.ts.
 */

const MINUTE = Math.floor(Date.now() / 60_000) * 60_000 - 600_000
const GAP = MINUTE + 120_000
const signal = new AbortController().signal

/** What the database here has: gaps by their times, and points. */
let gaps: number[]
let points: string[]
/** Happens while a server is asked for its points. */
let meanwhile: () => void
let filler: StatsBackfill
beforeEach(() => {
  gaps = [GAP]
  points = []
  meanwhile = () => {}
  filler = new StatsBackfill({
    database: {
      gaps: async () => gaps,
      counts: async () => (points.length > 0 ? [[MINUTE, points.length]] : []),
      write: async (more: string[]) => void points.push(...more),
      close: async (gap: number) => {
        gaps = gaps.filter((one) => one !== gap)
      },
    } as unknown as InfluxStore,
    others: {
      list: async () => ['10.0.0.5', '10.0.0.7'],
      fetchInventory: async (server) => ({
        counts: server === '10.0.0.5' ? [[MINUTE, 2]] : [],
        upTo: Date.now(),
      }),
      fetchPoints: async () => {
        meanwhile()
        return ['a', 'b']
      },
    },
    retentionDays: 1,
    log: { info: () => {} } as never,
  })
})

/** The database is lost, and Pushd makes another: the stream begins where it began before. */
function lost(): void {
  filler.reset()
  points = []
  gaps = [GAP]
}

test('a database that is lost after its gap was closed is filled again, with a gap of the same time', async () => {
  await filler.step(signal)
  expect([gaps, points]).toEqual([[], ['a', 'b']])
  lost()
  await filler.step(signal)
  expect([gaps, points]).toEqual([[], ['a', 'b']])
})

test('one that is lost while a gap of it is filled is filled from the beginning', async () => {
  meanwhile = () => {
    meanwhile = () => {}
    queueMicrotask(lost)
  }
  await filler.step(signal)
  expect(gaps).toEqual([GAP])
  points = []
  await filler.step(signal)
  expect([gaps, points]).toEqual([[], ['a', 'b']])
})
