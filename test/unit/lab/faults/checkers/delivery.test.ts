import { expect, test } from 'vitest'
import { findDeliveryViolation } from '../../../../../lab/faults/checkers/delivery.ts'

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
