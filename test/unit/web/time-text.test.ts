import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import {
  formatAbsoluteTime,
  formatRelativeTime,
  readTypedTime,
  toFieldText,
} from '../../../web/lib/time-text.ts'

/** It is already the next day in Berlin. */
const NOW = Date.parse('2026-11-23T23:30:00Z')

beforeEach(() => {
  vi.stubEnv('TZ', 'Europe/Berlin')
})
afterEach(() => {
  vi.unstubAllEnvs()
})

it.each([
  ['2026-11-23 16:00', 'local', '2026-11-23T15:00:00Z'],
  ['2026-11-23 16:00', 'utc', '2026-11-23T16:00:00Z'],
  ['2026-07-01 16:00', 'local', '2026-07-01T14:00:00Z'],
  ['2026-11-23', 'local', '2026-11-22T23:00:00Z'],
  ['2026-11-23 UTC', 'local', '2026-11-23T00:00:00Z'],
  ['2026-11-23T16:00:00Z', 'local', '2026-11-23T16:00:00Z'],
  ['2026-10-25 02:30 +02:00', 'local', '2026-10-25T00:30:00Z'],
  ['2026-10-25 02:30', 'utc', '2026-10-25T02:30:00Z'],
  ['00:15', 'local', '2026-11-23T23:15:00Z'],
  ['today', 'local', '2026-11-23T23:00:00Z'],
  ['yesterday 22:00', 'local', '2026-11-23T21:00:00Z'],
  ['90m', 'local', '2026-11-23T22:00:00Z'],
  ['1795446000', 'local', '2026-11-23T15:00:00Z'],
] as const)('reads %s in the %s zone as %s', (text, zone, expected) => {
  expect(readTypedTime(text, zone, NOW)).toEqual({ time: Date.parse(expected) })
})

it.each([
  ['2026-03-29 02:30', 'a daylight saving change skips it'],
  ['2026-10-25 02:30', 'repeats it. Add +02:00 or +01:00'],
  ['2026-11-24 00:31', 'in the future. It is now 2026-11-24 00:30:00 +01:00'],
  ['2026-02-30', 'there is no such date'],
  ['01/02/2026', 'ambiguous'],
  ['5 parsecs', 'expected now, a relative time'],
])('refuses %s', (text, reason) => {
  expect(readTypedTime(text, 'local', NOW)).toEqual({ error: expect.stringContaining(reason) })
})

it('reads back what it puts in a field, through both daylight saving changes', () => {
  for (const day of ['2026-03-29', '2026-10-25'])
    for (let minutes = -120; minutes <= 240; minutes += 30) {
      const time = Date.parse(day) + minutes * 60_000
      const text = toFieldText(new Date(time).toISOString(), 'local')
      expect(readTypedTime(text, 'local', NOW), text).toEqual({ time })
    }
  expect(['2h', 'before-change', ''].map((text) => toFieldText(text, 'local'))).toEqual([
    '2h',
    'before-change',
    '',
  ])
})

it('formats a time with the offset that was in effect', () => {
  expect(formatAbsoluteTime(NOW, 'utc')).toBe('2026-11-23 23:30:00 UTC')
  expect(formatAbsoluteTime(Date.parse('2026-07-01'), 'local')).toBe('2026-07-01 02:00:00 +02:00')
  vi.stubEnv('TZ', 'America/St_Johns')
  expect(formatAbsoluteTime(NOW, 'local')).toBe('2026-11-23 20:00:00 -03:30')
})

it.each([
  [-90_000, true, '1m:30s ago'],
  [0, false, '0s ago'],
  [1500, true, 'just now'],
  [60_000, true, 'in 1m:0s'],
  [400, false, 'same second'],
  [60_000, false, '1m:0s later'],
])('formats a time %i ms after the reference (live: %s) as %s', (aheadMs, isLive, expected) => {
  expect(formatRelativeTime(NOW + aheadMs, NOW, isLive)).toBe(expected)
})
