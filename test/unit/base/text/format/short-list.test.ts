import { expect, it } from 'vitest'
import { joinWithAnd } from '../../../../../src/base/text/format/short-list.ts'

it.each([
  [[], ''],
  [['a'], 'a'],
  [['a', 'b'], 'a and b'],
  [['a', 'b', 'c'], 'a, b and c'],
])('joins %j', (names, text) => {
  expect(joinWithAnd(names)).toBe(text)
})
