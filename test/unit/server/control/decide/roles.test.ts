import { describe, test } from 'vitest'
import type { ServerReport } from '../../../../../src/model/cluster/report.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  healthy,
  lost,
  member,
  online,
  redis,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'
import { check, marks, nothing, orphan, type Row, stopped, waits } from '../simulator/decided.ts'

describe('a replica', () => {
  const alone = [member(C, { redis: lost(A) }), member(B, { redis: asMaster({ replicas: [] }) })] as const
  test.each<Row>([
    ['that follows is left alone', view(healthy(A)(B)), nothing, /a replica of 10.0.0.5/],
    [
      'that loads is left alone',
      view(healthy(A, { [B]: { redis: redis({ loading: true }) } })(B)),
      nothing,
      /loading/,
    ],
    [
      'that is fenced follows the master',
      view(healthy(A, { [B]: { redis: redis() } })(B)),
      { do: 'follow', master: A },
      /10.0.0.5 is the master/,
    ],
    [
      'that follows another is left to the Sentinels at first',
      view(healthy(A, { [B]: { redis: following(C) } })(B), { wrongMasterMs: 1000 }),
      nothing,
      /a replica of 10.0.0.7/,
    ],
    [
      'and is moved after',
      view(healthy(A, { [B]: { redis: following(C) } })(B), { wrongMasterMs: 6000 }),
      { do: 'follow', master: A },
      /is the master/,
    ],
    [
      'that lost its master finds the elected one where no Sentinel runs to move it',
      view([...alone], { away: [A] }),
      { do: 'follow', master: B },
      /10.0.0.6 is the master/,
    ],
    [
      'of a replica follows the master where no Sentinel runs to move it',
      view([
        member(C, { redis: following(A) }),
        member(A, { redis: following(B) }),
        member(B, { redis: asMaster({ replicas: online(A) }) }),
      ]),
      { do: 'follow', master: B },
      /10.0.0.6 is the master/,
    ],
    [
      'with a link to a master that only this server cannot see stays with it',
      view([member(C, { redis: following(A) }), member(B, { redis: asMaster({ replicas: [] }) })], {
        away: [A],
      }),
      nothing,
      /a replica of 10.0.0.5/,
    ],
    [
      'starts its Sentinel once it is linked, in the highest epoch that is known (trap 11)',
      view(
        healthy(A, { [B]: { redis: following(A, { epoch: 4 }), sentinel: undefined }, [C]: { voted: 7 } })(B),
      ),
      { do: 'start-sentinel', master: A, epoch: 7 },
      /follows it/,
    ],
    [
      'starts no Sentinel in an epoch in which another Sentinel names another master',
      view(healthy(A, { [B]: { sentinel: undefined }, [C]: { sentinel: sentinel(C) } })(B)),
      { do: 'start-sentinel', master: A, epoch: 2 },
      /follows it/,
    ],
    [
      'starts no Sentinel before it is linked',
      view(healthy(A, { [B]: { redis: lost(A), sentinel: undefined } })(B)),
      nothing,
      /waiting for the link/,
    ],
    [
      'starts no second Sentinel where one runs and does not answer (trap 12)',
      view(healthy(A, { [B]: { sentinel: undefined, sentinelProblem: 'it does not answer' } })(B)),
      nothing,
      /a replica of/,
    ],
    [
      'restores its priority (trap 4)',
      view(healthy(A, { [B]: { redis: following(A, { priority: 1 }) } })(B)),
      { do: 'prioritize', priority: 100 },
      /equal priority/,
    ],
  ])('%s', check)
})

describe('a master', () => {
  const two = (self: ServerReport, other: ServerReport, ms: number) =>
    view([self, other, member(C, { redis: following(B), sentinel: sentinel(B, { epoch: 2 }) })], {
      splitBrainMs: ms,
    })
  const old = member(A, { redis: asMaster(), sentinel: sentinel(B, { epoch: 2 }) })
  const fresh = member(B, { redis: asMaster({ epoch: 2 }), sentinel: sentinel(B, { epoch: 2 }) })
  const failing = member(B, { ...fresh, sentinel: sentinel(B, { epoch: 2, failover: true }) })
  const successor = member(B, { redis: asMaster({ replicas: online(A) }), sentinel: sentinel(A) })
  const former = member(A, { redis: following(B), sentinel: sentinel(A) })
  /** The Sentinels name A, whose cts-auth cannot be asked. */
  const untold = (parts: Parameters<typeof asMaster>[0] = {}) =>
    view(
      [
        { ...successor, redis: asMaster({ replicas: online(A), priority: 1, ...parts }) },
        member(C, { redis: following(A), sentinel: sentinel(A) }),
      ],
      { away: [A] },
    )
  test.each<Row>([
    ['marks its copy', view(healthy(A)(A)), marks(A), /this server is the master/],
    [
      'asks for a replica once it has one (trap 16)',
      view(healthy(A, { [A]: { redis: asMaster({ minReplicas: 0 }) } })(A)),
      { do: 'settle', minReplicas: 1 },
      /settings/,
    ],
    [
      'goes on asking when it has none any more: writes stop (trap 15)',
      view(healthy(A, { [A]: { redis: asMaster({ replicas: [] }) } })(A), { isConfigApplied: false }),
      { do: 'settle', minReplicas: 1 },
      /settings/,
    ],
    [
      'takes writes while it begins the cluster',
      view([member(A, { redis: asMaster({ minReplicas: 0, replicas: [] }) }), waits(B), waits(C)], {
        isConfigApplied: false,
      }),
      { do: 'settle', minReplicas: 0 },
      /settings/,
    ],
    [
      'starts the first Sentinel when every replica is online',
      view([member(A, { redis: asMaster() }), stopped(B), stopped(C)]),
      { do: 'start-sentinel', master: A, epoch: 1 },
      /has its replicas/,
    ],
    [
      'and not before',
      view([member(A, { redis: asMaster({ replicas: online(B) }) }), stopped(B), stopped(C)]),
      marks(A),
      /is the master/,
    ],
    [
      'gives way to a later one (trap 8)',
      two(old, fresh, 2000),
      { do: 'follow', master: B },
      /newer decision/,
    ],
    ['but not at once: a hand-over looks the same', two(old, fresh, 100), nothing, /looking again/],
    ['and not while the Sentinels are at it', two(old, failing, 2000), nothing, /looking again/],
    [
      'gives way to one of its own epoch with a newer copy',
      view(
        [member(B, { redis: asMaster({ replicas: [] }) }), member(A, { redis: asMaster({ marker: 11 }) })],
        { splitBrainMs: 2000 },
      ),
      { do: 'follow', master: A },
      /newer decision/,
    ],
    [
      'and that one does not give way',
      view(
        [member(A, { redis: asMaster({ marker: 11 }) }), member(B, { redis: asMaster({ replicas: [] }) })],
        { splitBrainMs: 2000 },
      ),
      { do: 'start-sentinel', master: A, epoch: 1 },
      /has its replicas/,
    ],
    ['is not moved by an older one', two(fresh, old, 2000), marks(B), /is the master/],
    [
      'does not go back to the dead one that the Sentinels still name',
      view([member(B, { redis: asMaster({ replicas: [] }), sentinel: sentinel(A) }), orphan(C)], {
        away: [A],
      }),
      marks(B),
      /is the master/,
    ],
    [
      'that was handed the role tells the Sentinels (trap 2)',
      view([successor, former]),
      { do: 'finish-switchover' },
      /handed over/,
    ],
    [
      'once (trap 19)',
      view([successor, { ...former, sentinel: sentinel(A, { failover: true }) }]),
      nothing,
      /told of the switchover/,
    ],
    [
      'not where one of them knows it, and the others are about to',
      view([successor, former, member(C, { redis: former.redis!, sentinel: sentinel(B, { epoch: 9 }) })]),
      marks(B),
      /is the master/,
    ],
    ['also where cts-auth of the former one is dead', untold(), { do: 'finish-switchover' }, /handed over/],
    ['not with an older epoch than theirs (trap 15)', untold({ epoch: 0 }), marks(B), /is the master/],
    ['not where it was never prepared', untold({ priority: 100 }), marks(B), /is the master/],
    [
      'not by a replica that it no longer hears',
      untold({ replicas: [{ ip: A, lag: 2, offset: 100 }] }),
      marks(B),
      /is the master/,
    ],
  ])('%s', check)
})

describe('a master that is lost', () => {
  /** The replicas of A, which both have found out how they lost it. */
  const bereft = (
    ip: string,
    how: 'refuses' | 'silent' | undefined,
    parts: Parameters<typeof sentinel>[1] = {},
  ) => member(ip, { redis: lost(A, { lost: how }), sentinel: sentinel(A, parts) })
  const forgot = { replicas: 0, masterDown: true }
  const promoted = member(B, {
    redis: asMaster({ replicas: [] }),
    sentinel: sentinel(A, { failover: true }),
  })
  test.each<Row>([
    [
      'is replaced by the Sentinel of the first that lost it, when a majority has',
      view([bereft(B, 'refuses'), bereft(C, 'refuses')], { away: [A] }),
      { do: 'fail-over', from: A },
      /10.0.0.5 is lost: 10.0.0.6 and 10.0.0.7 cannot reach it/,
    ],
    [
      'is not replaced by the second of them too',
      view([bereft(C, 'silent'), bereft(B, 'refuses')], { away: [A] }),
      nothing,
      /the Sentinel of 10.0.0.6 replaces it/,
    ],
    [
      'is replaced by the second if the Sentinel of the first is in TILT',
      view([bereft(C, 'silent'), bereft(B, 'silent', { tilt: true })], { away: [A] }),
      { do: 'fail-over', from: A },
      /is lost/,
    ],
    [
      'is left to the servers’ own election where the Sentinels have forgotten the replicas (trap 10)',
      view([bereft(B, 'refuses', forgot), bereft(C, 'refuses', forgot)], {
        away: [A],
        leaderlessMs: 21_000,
      }),
      { do: 'stop-sentinel' },
      /the servers choose the newest copy/,
    ],
    [
      'is not replaced on the word of one server alone: that one may be cut off',
      view([bereft(B, 'silent'), member(C, { redis: following(A), sentinel: sentinel(A) })], { away: [A] }),
      nothing,
      /waiting for the link/,
    ],
    [
      'is not replaced where its own server says that it runs',
      view([bereft(B, 'silent'), bereft(C, 'silent'), member(A, { redis: asMaster() })]),
      nothing,
      /waiting for the link/,
    ],
    [
      'is replaced once only',
      view([bereft(B, 'refuses'), bereft(C, 'refuses', { failover: true })], { away: [A] }),
      nothing,
      /waiting for the link/,
    ],
    [
      'is replaced by another if the Sentinel that does it has fallen into TILT over it',
      view([bereft(C, 'refuses'), bereft(B, 'refuses', { failover: true, tilt: true })], { away: [A] }),
      { do: 'fail-over', from: A },
      /is lost/,
    ],
    [
      'its other replica follows the promoted one before the Sentinels move it',
      view([bereft(C, 'refuses'), promoted], { away: [A] }),
      { do: 'follow', master: B },
      /have promoted 10.0.0.6/,
    ],
    [
      'also once the Sentinel that promotes has the epoch of the next master, and still names the lost one',
      view([bereft(C, 'refuses'), { ...promoted, sentinel: sentinel(A, { failover: true, epoch: 2 }) }], {
        away: [A],
      }),
      { do: 'follow', master: B },
      /have promoted 10.0.0.6/,
    ],
    [
      'and no master that no Sentinel has promoted',
      view([bereft(C, 'refuses'), { ...promoted, sentinel: sentinel(A) }], { away: [A] }),
      nothing,
      /waiting for the link/,
    ],
  ])('%s', check)
})
