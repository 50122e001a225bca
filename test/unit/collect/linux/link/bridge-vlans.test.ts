import { expect, it } from 'vitest'
import { isInRanges, mergeVlanRanges } from '../../../../../src/base/text/parse/number-ranges.ts'

it.each([
  [
    ['1', '20-30', '10'],
    ['1', '10', '20-30'],
  ],
  [
    ['10-20', '15-30', '31', '33'],
    ['10-31', '33'],
  ],
  [['1-4094', '7'], ['1-4094']],
  [[], []],
])('merges VLAN ranges %j into %j', (vlans, all) => {
  expect(mergeVlanRanges(vlans)).toEqual(all)
})

it('matches a VLAN against ranges numerically', () => {
  const vlans = ['1', '20-30']
  expect([1, 2, 3, 19, 20, 25, 30, 31].filter((number) => isInRanges(vlans, number))).toEqual([1, 20, 25, 30])
})
