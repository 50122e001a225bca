import { expect, test } from 'vitest'
import { findDeliveryViolation, listPageTimes } from '../../../../../lab/faults/checkers/delivery.ts'
import { page, resolution } from './recordings.ts'

test.each([
  ['one page in time', [39_000], undefined],
  ['no page', [], 'did not page within 40 s, although a server reaches the receiver'],
  ['a late page', [41_000], 'did not page within 40 s, although a server reaches the receiver'],
  ['a second page under another ID', [11_000, 25_000], 'paged 2 times'],
])('%s', (_, pages, violation) => {
  expect(findDeliveryViolation('pause', pages)).toBe(
    violation && `a port that went down during "pause" ${violation}`,
  )
})

test('counts each ID once, and only the pages for that port since it went down', () => {
  const events = [
    page(5, '1', { id: 'earlier' }),
    page(11, '12'),
    resolution(11, '1'),
    page(12, '1'),
    page(13, '1'),
    page(14, '1', { id: 'second' }),
  ]
  expect(listPageTimes(events, 'canary swp1', 10_000)).toEqual([12_000, 14_000])
})
