import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { formatIsoMillis, parseDuration, parseIsoTime, parseTime } from '../../../../src/text/parse/time.ts'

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
    ...['', '5', 'm', '5 m', '-5m', '5y', '1.5h', 'Now', '1d:12h', '12h1', 'yesterday'],
    ...['2026-13-01', '2026-02-30', '2026-11-23T25:00Z', '999999999w', '2026-11-23T15', '20261123'],
  ])('rejects %j', (input) => {
    expect(parseTime(input, NOW)).toBeUndefined()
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
    ['1h30m', 5_400_000],
  ])('parses %s', (text, ms) => {
    expect(parseDuration(text)).toBe(ms)
  })

  it.each(['0s', '1h 30m', 'P1D', '1H', '999999999w', '5300w'])('rejects %j', (text) => {
    expect(parseDuration(text)).toBeUndefined()
  })
})

it('formatIsoMillis matches toISOString, regardless of the cached day', () => {
  const times = fc.oneof(fc.integer({ min: 0, max: 8e15 }), fc.integer({ min: NOW, max: NOW + 2e8 }))
  fc.assert(fc.property(times, (ms) => formatIsoMillis(ms) === new Date(ms).toISOString()))
})
