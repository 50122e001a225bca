import { describe, expect, test } from 'vitest'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import type { ServerReport } from '../../../../../src/protocol/cluster/server-report.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  healthy,
  lost,
  member,
  redis,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'

const confirmed = { epoch: 2, marker: 50 }
const file = 'appendonly.aof.1.incr.aof'
const damaged = (ip: string) => member(ip, { damage: { file, confirmed } })
const loaded = (ip: string, epoch: number, marker: number, priority = 100) =>
  member(ip, { redis: redis({ epoch, marker, priority }) })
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
    expect(decide(loaded(A, 2, 49, 0), ...others)).toMatchObject({
      action: { do: 'nothing' },
      reason: { code: 'confirmed-data-missing', facts: { server: B } },
    })
})

test('a debt whose record is unreadable is paid only by the newest of two intact servers', () => {
  const debtor = { ...emptied(B), owed: { epoch: 2 ** 48, marker: 2 ** 48, isUnknown: true } }
  expect(decide(loaded(A, 2, 50, 0), debtor).reason.code).toBe('confirmed-data-missing')
  expect(decide(loaded(A, 2, 50), debtor, loaded(C, 2, 49)).action.do).toBe('promote')
})

test('replicas without a data directory restart one at a time, and a master never', () => {
  const unsaved = { problem: 'gone', needsRewrite: true }
  const replica = { unsaved, redis: following(A, { isDirectoryGone: true }) }
  const master = { unsaved, redis: asMaster({ isDirectoryGone: true }) }
  const seenBy = healthy(A, { [A]: master, [B]: replica, [C]: replica })
  expect([A, B, C].filter((ip) => decideNextAction(view(seenBy(ip))).action.do === 'stop-redis')).toEqual([B])
})

test('a Redis that a failed sync has emptied does not rewrite its files', () => {
  const act = (syncFailed: boolean) =>
    decideNextAction(
      view([member(B, { redis: lost(A, { syncFailed, priority: 0 }) })], { isRewriteDue: true }),
    ).action.do
  expect(act(false)).toBe('rewrite-aof')
  expect(act(true)).not.toBe('rewrite-aof')
})

test('the first Sentinel does not wait for a damaged server, which may need the Sentinels to recover', () => {
  const master = member(A, { redis: asMaster({ replicas: [{ ip: B, lag: 0, offset: 0 }] }) })
  const others = [member(B, { redis: following(A) }), member(C, { damage: { file } })]
  expect(decide(master, ...others).action.do).toBe('start-sentinel')
})

test('a Redis that an operator has started on damaged data is stopped, and has no vote', () => {
  const started = { ...damaged(B), redis: redis({ epoch: 2, marker: 40 }) }
  expect(decide(started, loaded(A, 2, 45)).action.do).toBe('stop-redis')
  expect(decideNextAction(view([member(B, { ...started, desired: undefined })])).action.do).toBe('stop-redis')
  expect(decide(loaded(A, 2, 45), started).reason.code).toBe('waiting-for-majority')
})

describe('when the master dies while a server that gave up its data is still empty', () => {
  const orphan = { lost: 'refused', epoch: 2 } as const
  const empty = member(A, {
    owed: confirmed,
    redis: lost(C, { ...orphan, epoch: 0, marker: 0, clusterId: '', everLinked: false }),
  })
  const replica = (marker: number, priority: number) =>
    member(B, { redis: lost(C, { ...orphan, marker, priority }), sentinel: sentinel(C) })
  const dead = member(C, { sentinel: sentinel(C) })
  const act = (...reports: [ServerReport, ...ServerReport[]]) =>
    decideNextAction(view(reports, { sinceLocalMasterDiedMs: 2000 })).action

  test('a replica with the confirmed data takes over', () => {
    expect(act(replica(50, 100), empty, dead).do).toBe('fail-over')
    expect(act(dead, replica(50, 100), empty).do).toBe('request-failover')
    expect(act(replica(50, 0), empty, dead)).toEqual({ do: 'prioritize', priority: 100 })
  })

  test('no server asks Sentinel to promote one without it', () => {
    expect(act(replica(49, 0), empty, dead).do).toBe('nothing')
    expect(act(dead, replica(49, 0), empty).do).toBe('nothing')
  })

  test('Sentinel cannot promote one without it by itself', () => {
    expect(act(replica(49, 100), empty, dead)).toEqual({ do: 'prioritize', priority: 0 })
    expect(act(empty, replica(49, 0), dead)).toEqual({ do: 'prioritize', priority: 0 })
  })
})
