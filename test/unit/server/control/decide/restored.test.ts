import { expect, test } from 'vitest'
import { isRestored } from '../../../../../src/server/control/decide/restore.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  lost,
  member,
  online,
} from '../../../../support/server/model/reports.ts'

const restored = { id: 'p', time: 1, name: 'a.gz' }

test.each([
  ['the master alone has it', asMaster({ replicas: online(B, C), restored }), following(A), false],
  ['a replica has it too', asMaster({ replicas: online(B, C), restored }), following(A, { restored }), true],
  [
    'the one that died with it has come back, and has still to take what its successor holds',
    asMaster({ replicas: online(C) }),
    lost(A, { restored }),
    false,
  ],
  [
    'the copy that has it follows again, and the master has another one',
    asMaster({ replicas: online(B, C), restored: { ...restored, id: 'q' } }),
    following(A, { restored }),
    false,
  ],
])('of three servers, a backup is restored where %s: %#', (_, ofA, ofB, made) => {
  const reports = [member(A, { redis: ofA }), member(B, { redis: ofB }), member(C, { redis: following(A) })]
  expect(isRestored('p', reports, true)).toBe(made)
})

test('on a single server it is restored as soon as that one has it', () => {
  const alone = member(A, { desired: undefined, redis: asMaster({ replicas: [], restored }) })
  expect(isRestored('p', [alone], false)).toBe(true)
  expect(isRestored('other', [alone], false)).toBe(false)
})
