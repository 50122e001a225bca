import { expect, test } from 'vitest'
import { findDetectionViolation } from '../../../../../lab/faults/checkers/detection.ts'

test('a fault at the loss of a server must page once, and in time', () => {
  expect(findDetectionViolation([4000])).toBeUndefined()
  for (const pages of [[], [31_000]]) expect(findDetectionViolation(pages)).toMatch(/did not page/)
  expect(findDetectionViolation([4000, 9000])).toMatch(/paged 2 times/)
})
