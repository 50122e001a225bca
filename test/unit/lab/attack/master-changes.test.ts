import { expect, test } from 'vitest'
import { listMasterChanges } from '../../../../lab/attack/master-changes.ts'
import { A, B } from '../../../support/server/model/reports.ts'

const before = { master: A, epoch: 1 }
const led = (master: string) => ({ state: 'in order', master }) as const
const unknown = { state: 'not known', master: null } as const
const leaderless = { state: 'no writes', master: null } as const

test.each([
  ['an unanswered sample', [led(A), unknown, led(A)], before, []],
  ['a time without a master', [led(A), leaderless, leaderless, led(A)], before, ['-', A]],
  ['a failover', [led(A), unknown, led(B)], { master: B, epoch: 2 }, [B]],
  ['a failover after the last sample', [led(A)], { master: B, epoch: 2 }, [B]],
  ['a failover and a return that no sample saw', [unknown, led(A)], { master: A, epoch: 3 }, [A]],
])('lists the master changes for %s', (_, samples, after, changes) => {
  expect(listMasterChanges(before, samples, after)).toEqual(changes)
})
