import { expect, it, vi } from 'vitest'
import { memoizeText } from '../../../../src/base/text/text-cache.ts'

const countComputations = (repeats: number) => {
  const compute = vi.fn((text: string) => text.length)
  const measure = memoizeText(compute)
  for (let i = 0; i < 30_000; i++) for (let n = 0; n < repeats; n++) measure(`text ${i}`)
  compute.mockClear()
  expect(['text 1', 'text 1', 'text 1'].map(measure)).toEqual([6, 6, 6])
  return compute.mock.calls.length
}

it('starts over when it is full', () => expect(countComputations(2)).toBe(1))
it('turns itself off if texts do not repeat', () => expect(countComputations(1)).toBe(3))
