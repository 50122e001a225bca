import { expect, test } from 'vitest'
import {
  findGapViolation,
  findRouteViolation,
  findStaleTableViolation,
} from '../../../../../lab/faults/checkers/leak.ts'

const change = (mtu: number, isTimed = true) => ({ mtu, time: 1000, isTimed })
const entry = (mtu: number, second: number) => ({
  id: `${second * 1000}-0`,
  text: `P\tlink\tswp0\t{"mtu":${mtu}}`,
})
const noted = (code: string) => ({ notes: [{ code, sentence: '' }] })

test.each([
  ['in time', [change(1501)], [entry(1501, 2), entry(1501, 90)], undefined],
  ['late during another fault', [change(1501, false)], [entry(1501, 61)], undefined],
  ['late', [change(1501)], [entry(1501, 61)], 'a change of a port was stored after 60.0 s'],
  [
    'given up',
    [change(1501, false), change(1502)],
    [entry(1502, 2)],
    '1 of 2 changes of a port are not in the log, from MTU 1501 on',
  ],
])('a change of another table that is %s', (_, changes, log, violation) => {
  expect(findStaleTableViolation(changes, log)).toBe(violation)
})

test.each([
  [[1, 2], {}, undefined],
  [[1], {}, '1 routes are missing, and 0 that are gone are shown'],
  [[0, 1, 2], {}, '0 routes are missing, and 1 that are gone are shown'],
  [[1, 2], noted('unreadable'), 'the routes are still unknown'],
])('the routes %j with %j, of a node that has 1 and 2', (numbers, notes, violation) => {
  const routes = numbers.map((number) => ({ prefix: `100.64.0.${number}/32` }))
  expect(findRouteViolation({ routes, ...notes }, [{ first: 1, count: 2, nexthops: 1 }])).toBe(violation)
})

test('requires a declared gap of the routes alone', () => {
  const lost = noted('changes-lost')
  expect(findGapViolation(lost, noted('changes'))).toBeUndefined()
  expect(findGapViolation({}, {})).toBe('the changes of the routes that were given up are no declared gap')
  expect(findGapViolation(lost, lost)).toBe('the declared gap also covers the interfaces')
})
