import { expect, test } from 'vitest'
import { formatZoneWarning } from '../../../../src/cli/core/time-arguments.ts'
import { parseNotifierSections } from '../../../../src/notifier/config/parse.ts'
import { appendSilence } from '../../../../src/notifier/config/silence-edits.ts'
import { resolveWindow } from '../../../../src/notifier/config/silence-requests.ts'
import { isSilenceActive, toSilence, toSilenceJson } from '../../../../src/protocol/notifier/silence.ts'
import { parseTimeRange } from '../../../../src/query/core/time-range.ts'

/** A Wednesday, ten days before Europe changes its clocks. */
const NOW = Date.parse('2027-03-17T20:00:00Z')
const format = (...times) => times.map((ms) => new Date(ms).toISOString().slice(5, 16)).join(' ')

test.each([
  ['14:00', '15:00 Europe/Berlin', '03-17T13:00 03-17T14:00'],
  ['14:00 -0500', '15:00', '03-17T19:00 03-17T20:00'],
  ['2027-03-16T14:00:00-05:00', '15:00', '03-16T19:00 03-17T20:00'],
  ['2027-03-16', '2027-03-16 09:00 +01:00', '03-15T23:00 03-16T08:00'],
  ['Mar 16 08:00:00 2027', '2027-03-16 09:00 +01:00', '03-16T07:00 03-16T08:00'],
  ['13:00Z', '15:00 +01:00', '03-17T13:00 03-17T14:00'],
  ['15:00 +01:00', '1h', '03-17T14:00 03-17T19:00'],
])('a zone that is written once applies to both ends: %s and %s', (start, end, expected) => {
  const typed = { 'text-time': start, 'text-endtime': end }
  expect(format(...Object.values(parseTimeRange({ args: typed }, NOW)))).toBe(expected)
  expect(formatZoneWarning(typed, NOW)).toBeUndefined()
})

test('so it does for a silence', () => {
  const { from, until } = resolveWindow({ from: '22:00', until: '02:00 Europe/Berlin' }, NOW)
  expect(format(from, until)).toBe('03-17T21:00 03-18T01:00')
})

test('a weekly silence follows the wall clock of its zone, and outlives its first window', () => {
  const sections = {}
  const window = resolveWindow({ from: 'sat 22:00 Europe/Berlin', until: '04:00', weekly: true }, NOW)
  const silence = toSilence(appendSilence(sections, { rule: {}, ...window }, NOW, NOW))
  const describe = (day) => {
    const { from, until, state } = toSilenceJson(silence, [], Date.parse(`2027-${day}Z`))
    return `${state} ${format(1000 * from, 1000 * until)}`
  }
  expect(['03-18T00:00', '03-21T03:00', '04-04T01:59', '12-25T21:00'].map(describe)).toEqual([
    'scheduled 03-20T21:00 03-21T03:00',
    'scheduled 03-27T21:00 03-28T02:00',
    'active 04-03T20:00 04-04T02:00',
    'active 12-25T21:00 12-26T03:00',
  ])
  const hours = Array.from({ length: 52 * 168 }, (_, i) => NOW + i * 3_600_000)
  expect(hours.filter((time) => isSilenceActive(silence, time))).toHaveLength(52 * 6)
  appendSilence(sections, { rule: {}, until: hours.at(-1) }, hours.at(-2), hours.at(-2))
  expect(sections['notifier-silences']).toMatchObject([{ weekly: 'Europe/Berlin' }, {}])
})

test('a weekly silence needs a zone, a start, and an end within the week', async () => {
  expect(() => resolveWindow({ for: '1w', weekly: true }, NOW)).toThrow('shorter than a week')
  const parse = (keys) =>
    parseNotifierSections(
      `notifier-silences: [{name: s, until: "2027-03-21T03:00:00Z", ${keys}}]`,
      'netq.yml',
    )
  await expect(parse('weekly: UTC')).rejects.toThrow('needs `from`')
  for (const zone of ['true', 'Mars/Olympus', '""'])
    await expect(parse(`weekly: ${zone}, from: "2027-03-21T01:00:00Z"`)).rejects.toThrow(
      'must be a time zone',
    )
})
