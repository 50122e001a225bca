import { expect, test } from 'vitest'
import { isEntryBefore, parseEntryTime } from '../../../../src/protocol/core/entry-id.ts'

test('parses the time of an entry ID and orders IDs by time, then sequence', () => {
  expect(parseEntryTime('1795458337000-12')).toBe(1_795_458_337_000)
  const inOrder = ['0-0', '9-5', '10-0', '10-2', '10-11', '1795458337000-0']
  for (const [i, a] of inOrder.entries())
    for (const [j, b] of inOrder.entries()) expect(isEntryBefore(a, b), `${a} ${b}`).toBe(i < j)
})
