import { expect, test } from 'vitest'
import type { ServerReport } from '../../../../../src/model/cluster/server-report.ts'
import { decideNextAction } from '../../../../../src/server/control/decide/decide.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  member,
  redis,
  view,
} from '../../../../support/server/model/reports.ts'

const confirmed = { epoch: 2, marker: 50 }
const file = 'appendonly.aof.1.incr.aof'
const damaged = (ip: string) => member(ip, { damage: { file, confirmed } })
const loaded = (ip: string, epoch: number, marker: number) => member(ip, { redis: redis({ epoch, marker }) })
const emptied = (ip: string) =>
  member(ip, { owed: confirmed, redis: redis({ epoch: 0, marker: 0, applied: 0, clusterId: '' }) })

function decide(...reports: [ServerReport, ...ServerReport[]]) {
  const away = [A, B, C].filter((ip) => !reports.some((report) => report.ip === ip))
  return decideNextAction(view(reports, { away, leaderlessMs: 60_000 }))
}

test.each([
  ['has all that it confirmed', [loaded(B, 2, 50)], true],
  ['is in a later epoch', [loaded(B, 3, 10)], true],
  ['lacks a confirmed heartbeat', [loaded(B, 2, 49)], false],
  ['is in an earlier epoch', [loaded(B, 1, 90)], false],
  ['is damaged too', [damaged(B)], false],
  [
    'has it, but the master does not',
    [loaded(B, 2, 50), member(C, { redis: asMaster({ epoch: 1 }) })],
    false,
  ],
])('damaged data is replaced only without loss: the other server %s', (_, others, isReplaced) => {
  expect(decide(damaged(A), ...others).action.do).toBe(isReplaced ? 'archive-corrupt-data' : 'start-redis')
})

test('without a record of what was confirmed, a replica is no source', () => {
  expect(decide(member(A, { damage: { file } }), loaded(B, 9, 999)).action.do).toBe('start-redis')
})

test('a server that gave up its data helps to elect only one that has all of it', () => {
  expect(decide(loaded(A, 2, 50), emptied(B)).action.do).toBe('promote')
  for (const others of [[emptied(B)], [emptied(B), emptied(C)]])
    expect(decide(loaded(A, 2, 49), ...others)).toMatchObject({
      action: { do: 'nothing' },
      reason: { code: 'confirmed-data-missing', facts: { server: B } },
    })
})

test('the first Sentinel does not wait for a damaged server, which may need the Sentinels to recover', () => {
  const master = member(A, { redis: asMaster({ replicas: [{ ip: B, lag: 0, offset: 0 }] }) })
  const others = [member(B, { redis: following(A) }), member(C, { damage: { file } })]
  expect(decide(master, ...others).action.do).toBe('start-sentinel')
})
