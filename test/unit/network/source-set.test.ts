import fc from 'fast-check'
import { expect, test } from 'vitest'
import { SourceSet } from '../../../src/network/graph/source-set.ts'

/** Clusters of numbers in any order, so that the spans of two sets overlap in every way. */
const members = fc
  .tuple(fc.nat(200), fc.array(fc.nat(100), { maxLength: 12 }))
  .map(([base, offsets]) => offsets.map((offset) => base + offset))

const toSorted = (numbers) => [...numbers].sort((a, b) => a - b)

test('a set of sources agrees with a Set', () => {
  fc.assert(
    fc.property(members, members, (first, second) => {
      const a = SourceSet.from(first)
      const b = SourceSet.from(second)
      const expectedA = new Set(first)
      const expectedB = new Set(second)
      const common = toSorted(expectedA.intersection(expectedB))
      const rest = toSorted(expectedA.difference(expectedB))
      expect(a.clone().addAll(b).list()).toEqual(toSorted(expectedA.union(expectedB)))
      expect(a.intersect(b).list()).toEqual(common)
      expect(a.restrictTo(b).list()).toEqual(common)
      expect(a.subtract(b).list()).toEqual(rest)
      expect(a.without(second).list()).toEqual(rest)
      expect(a.findFirst(b)).toBe(common[0])
      expect(a.isSubsetOf(b)).toBe(rest.length === 0)
      expect(second.filter((index) => a.has(index))).toEqual(second.filter((index) => expectedA.has(index)))
      expect(a.size).toBe(expectedA.size)
      expect(a.list()).toEqual(toSorted(expectedA))
    }),
    { numRuns: 500 },
  )
})

test('sets are equal, and have one key, only if they have the same members', () => {
  fc.assert(
    fc.property(members, members, (first, second) => {
      const wide = SourceSet.from([...first, ...second]).removeAll(SourceSet.from(second))
      const narrow = SourceSet.from(wide.list())
      const all = SourceSet.from(first)
      const isSame = all.size === narrow.size
      expect(wide.equals(narrow)).toBe(true)
      expect(wide.key).toBe(narrow.key)
      expect(wide.equals(all)).toBe(isSame)
      expect(wide.key === all.key).toBe(isSame)
    }),
    { numRuns: 500 },
  )
})
