import { expect, test } from 'vitest'
import { compareReceivers, type RoutedAlert } from '../../../../../lab/faults/checkers/receivers.ts'
import type { ReceivedEvent } from '../../../../../lab/faults/testbed/receiver.ts'
import { page, received, resolution } from './recordings.ts'

const firing: RoutedAlert = { id: '1', state: 'firing', summary: 'canary swp1 is down', update: null }
const resolved: RoutedAlert = { ...firing, state: 'resolved' }
const spread: RoutedAlert = { ...firing, update: 'it has spread' }
const both = [page(1, '1'), resolution(20, '1')]

const compare = (alert: RoutedAlert, events: ReceivedEvent[]) =>
  compareReceivers([{ name: 'chat', events }], [alert])

/** Compares a receiver with a pager that got an alert in time, which is no longer listed. */
const compareWithPager = (events: ReceivedEvent[]) =>
  compareReceivers(
    [
      { name: 'pager', events: both },
      { name: 'chat', events },
    ],
    [],
  )

test.each([
  ['a page', firing, [received(0), page(1, '1')]],
  ['a page and its resolution', resolved, both],
  ['a repeated request', resolved, [...both, page(21, '1'), resolution(21, '1')]],
  ['an escalation', firing, [page(1, '1'), page(5, '1', { id: 'worse', severity: 'CRITICAL' })]],
  [
    'an update and then an escalation',
    firing,
    [
      page(1, '1'),
      page(5, '1', { id: 'spread', message: 'it has spread' }),
      page(9, '1', { id: 'worse', severity: 'CRITICAL' }),
    ],
  ],
  ['an update', spread, [page(1, '1'), page(5, '1', { id: 'worse', message: 'it has spread' })]],
])('accepts %s', (_, alert, events) => {
  expect(compare(alert, events)).toEqual([])
})

test.each([
  ['was not told of an alert that is firing', firing, []],
  ['was not told of an alert that fired and resolved', resolved, []],
  ['lacks the resolution', resolved, [page(1, '1')]],
  ['lacks the resolution', resolved, [...both, page(21, '1')]],
  ['got the resolution of an alert that is firing', firing, both],
  ['got a resolution without a page before it', resolved, [resolution(1, '1'), page(2, '1')]],
  ['got a page after the resolution', resolved, [...both, page(21, '1', { id: 'x', severity: 'CRITICAL' })]],
  [
    'got a duplicate under another ID',
    firing,
    [page(1, '1'), page(2, '1', { id: 'x', message: 'new cause' })],
  ],
  ['got a duplicate under another ID', spread, [page(1, '1'), page(2, '1', { id: 'x' })]],
  ['got a duplicate under another ID', resolved, [...both, resolution(21, '1', { id: 'x' })]],
])('reports a receiver that %s', (problem, alert, events) => {
  expect(compare(alert, events)).toEqual([expect.stringContaining(`chat ${problem}: alert 1 (canary swp1`)])
})

test('requires an alert that only another receiver still knows, and shows the evidence', () => {
  expect(compareWithPager([])).toEqual([expect.stringContaining('chat was not told of an alert that fired')])
  expect(compareWithPager([page(1, '1')])).toEqual([
    'chat lacks the resolution: alert 1 (canary swp1 is down) [page p1]',
  ])
})

test('requires that the page of an alert that is over comes with its resolution', () => {
  expect(compareWithPager([page(60, '1', { isWithRecovery: true }), resolution(60, '1')])).toEqual([])
  expect(compareWithPager([page(60, '1'), resolution(61, '1')])).toEqual([
    expect.stringContaining('chat got a late page without its resolution'),
  ])
})
