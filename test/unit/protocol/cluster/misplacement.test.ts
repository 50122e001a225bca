import { expect, test } from 'vitest'
import { findMisplacement } from '../../../../src/protocol/cluster/misplacement.ts'
import { A, B, C, D, ORDER } from '../../../support/server/model/reports.ts'

const desired = { formed: true, order: ORDER }
const ofB = { [A]: 'a', [C]: 'c' }

test.each([
  ['a member at its address', ofB, B, undefined],
  ['a member that has yet to reach another', { [A]: 'a' }, B, undefined],
  ['a member that once pinned its present address', { ...ofB, [B]: 'old' }, B, undefined],
  ['an unlisted address', ofB, D, { server: D, member: B }],
  ['an unlisted address, with the original pinned', { ...ofB, [B]: 'b' }, D, { server: D }],
  ['the address of another member', ofB, C, { server: C, member: B }],
])('%s', (_, pins, server, expected) => {
  expect(findMisplacement({ desired, pins }, server)).toEqual(expected)
})

test('a server that is still forming a cluster has no state of a member', () => {
  expect(findMisplacement({ desired: { ...desired, formed: false }, pins: ofB }, D)).toBeUndefined()
})
