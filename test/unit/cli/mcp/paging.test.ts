import fc from 'fast-check'
import { expect, it } from 'vitest'
import { ResultPager } from '../../../../src/cli/mcp/result-pager.ts'
import { type JsonPart, measureJson, splitJson } from '../../../../src/cli/mcp/split-json.ts'

/** Fails if a slice does not start where the previous one ended, or if a member is repeated. */
function addPart(whole, { path: [key, ...path], offset, value }: JsonPart) {
  if (key !== undefined) {
    const parent = whole ?? (typeof key === 'number' ? [] : {})
    return Object.assign(parent, { [key]: addPart(parent[key], { path, offset, value }) })
  }
  if (offset !== undefined) expect(whole?.length ?? 0).toBe(offset)
  if (whole === undefined) return value
  if (offset !== undefined) return whole.concat(value)
  expect(Object.keys(value).filter((name) => name in whole)).toEqual([])
  return { ...whole, ...value }
}

it('splits any value into bounded parts that have each item once', () => {
  const key = fc.constantFrom(...'abcdefghij')
  const values = [fc.integer(), fc.constant(null), fc.string({ unit: 'binary', size: 'medium' })]
  fc.assert(
    fc.property(fc.object({ key, values, maxDepth: 3 }), fc.integer({ min: 40, max: 900 }), (whole, max) => {
      const parts = splitJson(whole, max)
      expect(parts.filter(({ value }) => measureJson(value) > max)).toEqual([])
      expect(structuredClone(parts).reduce(addPart, undefined)).toEqual(whole)
    }),
  )
})

const SUCCESS = { exitStatus: 0, isError: false, warnings: [], data: {} }

it('refuses the cursor of a result that newer ones have displaced', () => {
  const pager = new ResultPager()
  const data = { rows: Array(700).fill('x'.repeat(10_000)) }
  const cursors = [1, 2, 3].map(() => JSON.parse(pager.add('macs', { ...SUCCESS, data }, 0).text).nextCursor)
  expect(() => pager.getPage(cursors[0])).toThrow('has expired')
  expect(JSON.parse(pager.getPage(cursors[1]).text).page).toBe(2)
  expect(() => new ResultPager().getPage(cursors[1])).toThrow('is unknown')
})

it('counts the warnings that do not fit on a page', () => {
  const warnings = ['x'.repeat(50_000), ...Array.from({ length: 999 }, (_, n) => `leaf${n} is stale`)]
  const { text } = new ResultPager().add('macs', { ...SUCCESS, warnings }, 0)
  const shown = JSON.parse(text).untrusted.warnings
  expect(text.length).toBeLessThan(5000)
  expect(shown.pop()).toContain(`and ${1000 - shown.length} more`)
})
