import { expect, test } from 'vitest'
import { findFalseAlarm } from '../../../../../lab/faults/checkers/false-alarm.ts'
import type { ReceivedEvent } from '../../../../../lab/faults/testbed/receiver.ts'
import { received } from './recordings.ts'

const alarm = received(100, { subject: 'Cluster cluster writes', message: 'writes have stopped' })
const find = (event: ReceivedEvent, gapMs: number) => findFalseAlarm([event], 50_000, () => gapMs, 0)

test('reports an alarm while the agents kept writing', () => {
  expect(find(alarm, 400)).toBe(
    '"writes have stopped" was raised at 1970-01-01T00:01:40.000Z, but the longest write gap was 400 ms',
  )
})

test('accepts an alarm after an outage', () => {
  expect(find(alarm, 8000)).toBeUndefined()
})

test.each([
  ['a recovery', { recovers: true }],
  ['another event', { subject: 'Cluster cluster master' }],
  ['a late alarm of an earlier fault', { time: received(40).time }],
  ['an alarm from a clock that was ahead', { time: received(3600).time }],
])('ignores %s', (_, fields) => {
  expect(find({ ...alarm, ...fields }, 400)).toBeUndefined()
})
