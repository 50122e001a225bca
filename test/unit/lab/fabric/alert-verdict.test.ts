import { expect, it } from 'vitest'
import { RECEIVER_NAMES, type ReceivedNotification } from '../../../../lab/fabric/alert-receivers.ts'
import { judgeNotifications } from '../../../../lab/fabric/alert-verdict.ts'
import { parseOptions } from '../../../../lab/fabric/options.ts'

type Fields = Omit<ReceivedNotification, 'receiver'>
const firing = { id: 'a', incident: '1', type: 'Alert', isResolution: false, text: '', receivedAt: 9000 }
const resolution = { ...firing, id: 'b', isResolution: true, receivedAt: 45_000 }

/** Judges notifications that both receivers got, for a fault that lasted 40 s. */
function judge(...items: readonly Fields[]) {
  const notifications = RECEIVER_NAMES.flatMap((receiver) => items.map((item) => ({ ...item, receiver })))
  return judgeNotifications(notifications, { startedAt: 0, healedAt: 40_000 }, 30_000)
}

it('accepts one notification and one resolution, and counts duplicates apart', () => {
  expect(judge(firing, { ...firing, receivedAt: 35_000 }, resolution)).toEqual({
    firedMs: [9000, 9000],
    resolvedMs: [5000, 5000],
    duplicates: 2,
    problems: [],
  })
})

it.each([
  ['0 notifications', []],
  ['0 resolutions', [firing]],
  ['2 notifications', [firing, { ...firing, id: 'c' }, resolution]],
  ['2 resolutions', [firing, resolution, { ...resolution, id: 'c' }]],
  ['notified after more than 30 s', [{ ...firing, receivedAt: 30_001 }, resolution]],
  ['resolved before the healing', [firing, { ...resolution, receivedAt: 39_000 }]],
  ['resolved another alert', [firing, { ...resolution, incident: '2' }]],
  ['an event that is not an alert', [{ ...firing, type: 'Link' }, resolution]],
])('reports: %s', (problem, items) => {
  expect(judge(...items).problems).toEqual(
    expect.arrayContaining(RECEIVER_NAMES.map((name) => `${name}: ${problem}`)),
  )
})

it('selects outages by number or by name', () => {
  const listNames = (line: string) => parseOptions(line.split(' '))?.alerts?.outages.map(({ name }) => name)
  expect(listNames('--alerts 2 --kill-master')).toEqual([
    expect.any(String),
    expect.any(String),
    'dead-switch',
  ])
  expect(listNames('--only vni-down,blackhole')).toEqual(['vni-down', 'blackhole'])
  expect(listNames('--quiet-minutes 30')).toEqual([])
  for (const line of [
    '--only typo',
    '--only',
    '--kill-master',
    '--alerts 1 --churn 1',
    '--alerts 1 --leaves 2',
  ])
    expect(parseOptions(line.split(' ')), line).toBeUndefined()
})
