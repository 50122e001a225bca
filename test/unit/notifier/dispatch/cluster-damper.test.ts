import { expect, test } from 'vitest'
import type { Event, Severity } from '../../../../src/notifier/channel.ts'
import { ClusterDamper } from '../../../../src/notifier/dispatch/cluster-damper.ts'
import { changeToEvent } from '../../../../src/protocol/events/events.ts'

type Failure = readonly [about: string, severity: Severity, fromSeconds: number, toSeconds: number]

const KINDS = { server: 'server-status', writes: 'write-outage', disk: 'lasting-state' }

/** Lists what a receiver gets. The damper is restored every ten seconds, as after a failover. */
function listSent(failures: readonly Failure[], isDamping = true): string[] {
  const events = failures.flatMap(([about, severity, from, to]): Event[] => {
    const kind = KINDS[about.split(' ')[0]]
    const common = {
      id: '',
      hostname: 'ts',
      type: 'Cluster',
      kind,
      subject: `Cluster ts ${about}`,
      message: about,
    }
    return [
      { ...common, time: from * 1000, severity, recovers: false },
      { ...common, time: to * 1000, severity: 'INFO', recovers: true },
    ]
  })
  const sent: string[] = []
  for (let now = 0, state = ''; now < 10_000_000; now += 10_000) {
    const damper = new ClusterDamper(state)
    const admitted = events.filter((event) => event.time === now && damper.admit(event, isDamping))
    const due = damper.listDue(now)
    for (const event of due) damper.settle(event)
    sent.push(...[...admitted, ...due].map(({ severity, message }) => `${now / 1000} ${severity} ${message}`))
    state = damper.serialize()
  }
  return sent
}

const OVERLOAD: Failure[] = [
  ['server a', 'WARNING', 0, 20],
  ...[50, 100, 150, 250, 300].map((at): Failure => ['server a', 'ERROR', at, at + 40]),
  ['server b', 'ERROR', 200, 220],
  ['writes', 'CRITICAL', 60, 80],
  ['writes', 'CRITICAL', 310, 330],
]

test('an overload pages once per severity, and each subject recovers once', () => {
  expect(listSent(OVERLOAD)).toEqual([
    '0 WARNING server a',
    '50 ERROR server a',
    '60 CRITICAL writes',
    '630 INFO writes',
    '940 INFO server a',
  ])
})

test('passes every event if damping is off', () => {
  expect(listSent(OVERLOAD, false)).toHaveLength(2 * OVERLOAD.length)
})

test('sends a repeat that lasts, and its recovery immediately', () => {
  expect(
    listSent([
      ['writes', 'CRITICAL', 0, 20],
      ['writes', 'CRITICAL', 100, 900],
    ]),
  ).toEqual(['0 CRITICAL writes', '160 CRITICAL writes', '900 INFO writes'])
})

test('sends the failure of a second server and a full disk immediately', () => {
  const sent = listSent([
    ['server a', 'ERROR', 0, 40],
    ['server b', 'ERROR', 10, 40],
    ['disk a', 'ERROR', 20, 40],
  ])
  expect(sent.slice(0, 3)).toEqual(['0 ERROR server a', '10 ERROR server b', '20 ERROR disk a'])
})

test('a brief failure after ten stable minutes pages each time', () => {
  const sent = listSent(Array.from({ length: 8 }, (_, i) => ['server a', 'ERROR', i * 900, i * 900 + 20]))
  expect(sent.map((line) => line.split(' ')[1])).toEqual(Array(8).fill(['ERROR', 'INFO']).flat())
})

test('a flap of every eight minutes pages three times', () => {
  const sent = listSent(Array.from({ length: 8 }, (_, i) => ['server a', 'ERROR', i * 480, i * 480 + 20]))
  expect(sent.map((line) => line.split(' ')[1])).toEqual(['ERROR', 'INFO', 'ERROR', 'INFO', 'ERROR', 'INFO'])
})

test('does not hold a recovery until a clock that was ahead has been reached', () => {
  const damper = new ClusterDamper()
  const common = {
    id: '',
    hostname: 'ts',
    type: 'Cluster',
    kind: KINDS.server,
    subject: 'server a',
    message: '',
  }
  const recovery: Event = { ...common, time: 4e10 + 1000, severity: 'INFO', recovers: true }
  damper.admit({ ...common, time: 4e10, severity: 'ERROR', recovers: false }, true)
  expect(damper.admit(recovery, true)).toBe(false)
  expect(damper.listDue(0)).toEqual([recovery])
})

/** Returns the event for a change of a cluster row, in other words. */
function reword(key: string, before: object | undefined, after: object | undefined): Event {
  const rows = { before: JSON.stringify(before), after: JSON.stringify(after) }
  const event = changeToEvent({ hostname: 'ts', table: 'cluster', key, ...rows }, 0)!
  return { ...event, id: '', subject: 'another subject', message: 'another message' }
}

test.each([
  ['server 10.0.0.1', { status: 'ok' }, { status: 'Redis is down' }],
  ['writes', { taken: true }, { taken: false }],
  ['held 10.0.0.1', { state: 'quiet' }, { state: 'held' }],
])('damps the events of the row `%s` whatever they say', (key, good, bad) => {
  const damper = new ClusterDamper()
  const events = [reword(key, good, bad), reword(key, bad, good), reword(key, good, bad)]
  expect(events.map((event) => damper.admit(event, true))).toEqual([true, false, false])
})

test.each([
  ['disk 10.0.0.1', { state: 'ok' }, { state: 'low' }],
  ['memory 10.0.0.1', { state: 'ok' }, { state: 'low' }],
  ['names', { state: 'quiet' }, { state: 'asked' }],
  ['enrolment', { state: 'quiet' }, { state: 'asked' }],
  ['pollers', { state: 'ok' }, { state: 'down' }],
  ['poller 10.0.0.1', { state: 'ok' }, { state: 'down' }],
  ['audit-failure', undefined, { server: 'syslog' }],
  ['validation nightly', {}, { since: 1 }],
])('keeps a silenced event of the row `%s` whatever it says', (key, good, bad) => {
  const damper = new ClusterDamper()
  const failure = reword(key, good, bad)
  damper.admit(failure, true, true)
  expect(damper.listDue(0)).toEqual([failure])
})

test('sends an event that release 0.5.0 held without a kind, and only once', () => {
  const { kind: _, ...held } = reword('writes', { taken: false }, { taken: true })
  const recurrence = { objects: ['writes'], returns: 0, longestPauseMs: 0 }
  const incident = { rank: 3, width: 1, recurrence, members: { [held.subject]: { isOpen: true, held } } }
  const damper = new ClusterDamper(JSON.stringify([[['writes', incident]], [], []]))
  expect(damper.listDue(600_000)).toEqual([held])
  damper.settle(held)
  expect(damper.isIdle).toBe(true)
})
