import { expect, test } from 'vitest'
import { isRestoreDurable } from '../../../../../src/cluster/control/decide/restore.ts'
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
  ['only the master has it', asMaster({ replicas: online(B, C), restored }), following(A), false],
  ['a replica has it too', asMaster({ replicas: online(B, C), restored }), following(A, { restored }), true],
  [
    'only the crashed old master has it, and has not resynced yet',
    asMaster({ replicas: online(C) }),
    lost(A, { restored }),
    false,
  ],
  [
    'a linked replica has it, but the master has a different restore',
    asMaster({ replicas: online(B, C), restored: { ...restored, id: 'q' } }),
    following(A, { restored }),
    false,
  ],
])('a restore in a cluster needs the master and a linked replica: %s', (_, ofA, ofB, expected) => {
  const reports = [member(A, { redis: ofA }), member(B, { redis: ofB }), member(C, { redis: following(A) })]
  expect(isRestoreDurable('p', reports, true)).toBe(expected)
})

test('a restore on a standalone server is complete once that server has it', () => {
  const alone = member(A, { desired: undefined, redis: asMaster({ replicas: [], restored }) })
  expect(isRestoreDurable('p', [alone], false)).toBe(true)
  expect(isRestoreDurable('other', [alone], false)).toBe(false)
})
