import { afterEach, expect, it, vi } from 'vitest'

const SERVER_TIME = Date.parse('2026-11-23T15:00:00Z')
const HEADERS = { date: new Date(SERVER_TIME).toUTCString(), 'cache-control': 'no-store' }

let copyCount = 0

afterEach(() => {
  vi.useRealTimers()
})

async function readClockAfter(browserTime: number, headers: Record<string, string>, elapsedMs = 50) {
  const { getServerTime, syncServerClock } = await import(
    `../../../web/lib/server-clock.ts?copy=${++copyCount}`
  )
  vi.setSystemTime(browserTime)
  syncServerClock(new Headers(headers), elapsedMs)
  return getServerTime()
}

it.each([3_600_000, -3_600_000])('corrects a browser clock that is off by %i ms', async (errorMs) => {
  expect(await readClockAfter(SERVER_TIME + errorMs, HEADERS)).toBe(SERVER_TIME)
})

it('keeps a clock that the resolution of the header or a slow response explains', async () => {
  expect(await readClockAfter(SERVER_TIME + 900, HEADERS)).toBe(SERVER_TIME + 900)
  expect(await readClockAfter(SERVER_TIME + 20_000, HEADERS, 25_000)).toBe(SERVER_TIME + 20_000)
})

it('ignores a response that may be cached or has no date', async () => {
  const later = SERVER_TIME + 3_600_000
  expect(await readClockAfter(later, { ...HEADERS, 'cache-control': 'max-age=86400' })).toBe(later)
  expect(await readClockAfter(later, { 'cache-control': 'no-store' })).toBe(later)
})
