import { expect, it } from 'vitest'
import { Random } from '../../../../lab/faults/random.ts'
import { damageTail, TAIL_DAMAGES } from '../../../../lab/faults/testbed/unsynced-tails.ts'

const content = Buffer.alloc(60_000, 'x')
const SYNCED_BYTES = 5000

it.each(TAIL_DAMAGES)('leaves the synced bytes alone when the tail is %s', (damage) => {
  const damaged = damageTail(content, SYNCED_BYTES, damage, new Random(1))
  expect(damaged.subarray(0, SYNCED_BYTES).equals(content.subarray(0, SYNCED_BYTES))).toBe(true)
  expect(damaged.length).toBe(damage === 'missing' ? SYNCED_BYTES : content.length)
  expect(damaged.equals(content)).toBe(false)
})

it('mixes zeros, garbage and intact pages in a torn tail', () => {
  const damaged = damageTail(content, SYNCED_BYTES, 'torn', new Random(1))
  const pages = Array.from(
    { length: 12 },
    (_, i) => new Set(damaged.subarray((i + 2) * 4096, (i + 3) * 4096)),
  )
  expect(new Set(pages.map((bytes) => (bytes.size > 1 ? 'garbage' : [...bytes][0])))).toEqual(
    new Set(['garbage', 0, 120]),
  )
})
