import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  formatIsoMillis,
  parseDuration,
  parseEndTime,
  parseIsoTime,
  parseTime,
  readTime,
} from '../../../../../src/base/text/parse/time.ts'

const NOW = Date.UTC(2026, 10, 23, 15)

describe('parseTime', () => {
  it.each([
    ['now', 0],
    ['0s', 0],
    ['90s', 90],
    ['5m', 300],
    ['90m', 5400],
    ['2h', 7200],
    ['1d', 86_400],
    ['1d12h', 129_600],
    ['1w', 604_800],
  ])('parses the relative time %s as %i seconds ago', (input, seconds) => {
    expect(parseTime(input, NOW)).toBe(NOW - seconds * 1000)
  })

  it.each([
    ['2026-11-23T14:59:00Z', 60],
    ['2026-11-23T15:59:00+01:00', 60],
    ['2026-11-23T14:59', 60],
    ['2026-11-23 14:59:00', 60],
    ['2026-11-23T14:59:59.500Z', 0.5],
    ['2026-11-23', 15 * 3600],
    [String(NOW / 1000 - 60), 60],
    [String(NOW / 1000 - 0.25), 0.25],
    [String(NOW - 500), 0.5],
  ])('parses the absolute time %s as %d seconds ago', (input, seconds) => {
    expect(parseTime(input, NOW)).toBe(NOW - seconds * 1000)
  })

  it.each([
    ...['', '5', 'm', '+5m', '5y', '1M', '5ms', '1 month ago', '12h1', 'tomorrow', '05:00-06:00'],
    ...['2026-13-01', '2026-02-30', '2026-11-23T25:00Z', '999999999w', '2026-11-23T15', '20261123'],
  ])('rejects %j', (input) => {
    expect(parseTime(input, NOW)).toBeUndefined()
  })

  it.each([
    ...['2026-11-23T15:55:00+0100', '2026-11-23t14:55:00z', '2026-11-23 14:55:00 UTC', '20261123T145500Z'],
    ...['2026-11-23T15:55:00,000000000+01:00', '2026-11-23T15:55:00 01:00', '2026-11-23T15:55+01'],
    ...['Mon Nov 23 14:55:00 UTC 2026', 'Mon Nov 23 02:55:00 PM UTC 2026', 'Mon Nov 23 17:55:00 +03 2026'],
    ...['Mon, 23 Nov 2026 09:55:00 -0500', 'Mon, 23 Nov 2026 15:55:00  0100', 'Mon 2026-11-23 14:55:00 UTC'],
    ...[
      'Nov 23 14:55:00',
      '2026/11/23 14:55:00.000',
      '[23/Nov/2026:15:55:00 +0100]',
      '*Nov 23 14:55:00.000:',
    ],
    ...['2026-11-23 15:55:00 +0100 CET', '2026-11-23 15:55 Europe/Berlin', 'November 23, 2026, 2:55\u202fPM'],
    ...['14:55', '20:25+05:30', 'today 14:55', '14:55:00.000 UTC Mon Nov 23 2026'],
    ...['@1795445700', '1795445700000000', '5min', '-5m', '5 minutes ago', 'now-5m', '5m:0s ago'],
  ])('reads %j as five minutes ago', (input) => {
    expect(parseTime(input, NOW)).toBe(NOW - 300_000)
  })

  it.each([
    ['yesterday', '2026-11-22T15:00:00Z'],
    ['yesterday 12am', '2026-11-22T00:00:00Z'],
    ['15:01', '2026-11-22T15:01:00Z'],
    ['Dec  1 05:12:00', '2025-12-01T05:12:00Z'],
    ['2026-07-01 12:00 Europe/Berlin', '2026-07-01T10:00:00Z'],
  ])('reads %j as %s', (input, iso) => {
    expect(parseTime(input, NOW)).toBe(Date.parse(iso))
  })

  it.each([
    ['Feb 30 05:00:00', 'no such date'],
    ['01/02/2026', 'Write the year first'],
    ['Mon Nov 23 14:55:00 CST 2026', 'Replace CST with its offset'],
    ['2026-10-25 02:30 Europe/Berlin', 'repeats it'],
    ['2026-03-29 02:30 Europe/Berlin', 'skips it'],
    ['2026-03-29 02:30 Europe/Nowhere', 'no such time zone'],
    ['Tue Nov 23 14:55:00 UTC 2026', 'weekday'],
  ])('refuses %j with the cause', (input, cause) => {
    expect(readTime(input, NOW)).toEqual({ problem: expect.stringContaining(cause) })
  })

  it('takes the next occurrence for the end of a period', () => {
    expect(parseEndTime('06:00', NOW)).toBe(Date.UTC(2026, 10, 24, 6))
    expect(parseEndTime('Jan 2 06:00', NOW)).toBe(Date.UTC(2027, 0, 2, 6))
  })

  it('round-trips ISO 8601 timestamps', () => {
    const date = fc.date({
      min: new Date('1970-01-01T00:00:00Z'),
      max: new Date('9999-12-31T23:59:59Z'),
      noInvalidDate: true,
    })
    fc.assert(fc.property(date, (at) => parseIsoTime(at.toISOString()) === at.getTime()))
  })
})

describe('parseDuration', () => {
  it.each([
    ['1d12h', 129_600_000],
    ['90m', 5_400_000],
    ...['1h30m', '1h 30m', '1.5h', '90 minutes', '1H30M', 'PT1H30M', '1h:30m:0s'].map(
      (text) => [text, 5_400_000] as const,
    ),
  ])('parses %s', (text, ms) => {
    expect(parseDuration(text)).toBe(ms)
  })

  it.each(['0s', '-1h', 'P1M', '1h ago', '999999999w', '5300w'])('rejects %j', (text) => {
    expect(parseDuration(text)).toBeUndefined()
  })
})

it('formatIsoMillis matches toISOString, regardless of the cached day', () => {
  const times = fc.oneof(fc.integer({ min: 0, max: 8e15 }), fc.integer({ min: NOW, max: NOW + 2e8 }))
  fc.assert(fc.property(times, (ms) => formatIsoMillis(ms) === new Date(ms).toISOString()))
})
