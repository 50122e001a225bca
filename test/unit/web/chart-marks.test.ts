import { expect, test } from 'vitest'
import { groupMarks, placeMarks, toAlertMark } from '../../../web/pages/node/marks.ts'

const RANGE = { from: 1000, to: 2000 }
const toMark = (since, resolvedAt = null, clearedAt = null) =>
  toAlertMark({ id: '1', severity: 'ERROR', since, resolvedAt, clearedAt })

test('a span is cut to the range, and ends with its fault or stays open', () => {
  const marks = [toMark(1900), toMark(500, 1300, 1100), toMark(100, 900), toMark(2100)]
  expect(placeMarks(marks, RANGE).map(({ start, end }) => [start, end])).toEqual([
    [0, 0.1],
    [0.9, 1],
  ])
})

test('marks share a handle if theirs would overlap', () => {
  const starts = [1000, 1060, 1120, 1500]
  const placed = placeMarks(
    starts.map((since) => toMark(since)),
    RANGE,
  )
  expect(groupMarks(placed, 0.1).map((group) => group.length)).toEqual([2, 1, 1])
})
