import { describe, test } from 'vitest'
import type { ServerReport } from '../../../../../src/protocol/cluster/server-report.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  lost,
  member,
  redis,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'
import {
  type DecisionCase,
  expectDecision,
  fencedMember,
  NO_ACTION,
  orphanedReplica,
} from '../simulator/decision-cases.ts'

/** A replica that has lost A and whose Sentinel is in TILT. */
const inTilt = (ip: string, overrides: Parameters<typeof lost>[1] = {}) =>
  member(ip, { redis: lost(A, overrides), sentinel: sentinel(A, { tilt: true }) })

describe('without a master', () => {
  const elected = (ms: number, ...reports: [ServerReport, ...ServerReport[]]) =>
    view(reports, { leaderlessMs: ms })
  const newest = fencedMember(B, { epoch: 2, marker: 1, applied: 1 })
  test.each<DecisionCase>([
    [
      'the Sentinels are stopped if they fail to promote in time',
      view([orphanedReplica(B), orphanedReplica(C), member(A)], { leaderlessMs: 21_000 }),
      { do: 'stop-sentinel' },
      'electing',
    ],
    [
      'the Sentinels are not stopped during a failover',
      view(
        [
          orphanedReplica(B),
          member(C, { redis: lost(A), sentinel: sentinel(A, { failover: true }) }),
          member(A),
        ],
        {
          leaderlessMs: 21_000,
        },
      ),
      NO_ACTION,
      'sentinels-choosing',
    ],
    [
      'the Sentinels get time to fail over',
      view([orphanedReplica(B), orphanedReplica(C), member(A)], { leaderlessMs: 15_000 }),
      NO_ACTION,
      'sentinels-choosing',
    ],
    [
      'a failover is requested if the master restarts before the Sentinels notice',
      view([member(A, { redis: redis(), sentinel: sentinel(A) }), orphanedReplica(B), orphanedReplica(C)]),
      { do: 'request-failover', of: B },
      'asking-failover',
    ],
    [
      'a Sentinel in TILT is not asked to fail over',
      view([
        member(A, { redis: redis(), sentinel: sentinel(A) }),
        member(B, { redis: lost(A), sentinel: sentinel(A, { tilt: true }) }),
        orphanedReplica(C),
      ]),
      { do: 'request-failover', of: C },
      'asking-failover',
    ],
    [
      'a Sentinel in TILT is not waited for, even in mid-failover',
      view([
        member(A, { redis: redis(), sentinel: sentinel(A) }),
        member(B, { redis: lost(A), sentinel: sentinel(A, { tilt: true, failover: true }) }),
        orphanedReplica(C),
      ]),
      { do: 'request-failover', of: C },
      'asking-failover',
    ],
    [
      'with all Sentinels in TILT, an election starts if the lost master is back as a replica',
      view([inTilt(B), inTilt(C), member(A, { redis: redis() })], { leaderlessMs: 4500 }),
      { do: 'stop-sentinel' },
      'electing',
    ],
    [
      'with all Sentinels in TILT, an election starts if the machine of the master is gone',
      view([inTilt(B, { lost: 'silent' }), inTilt(C, { lost: 'silent' })], { away: [A], leaderlessMs: 4500 }),
      { do: 'stop-sentinel' },
      'electing',
    ],
    [
      'with all Sentinels in TILT, no election starts unless the loss was detected',
      view([inTilt(B), inTilt(C)], { away: [A], leaderlessMs: 4500 }),
      NO_ACTION,
      'waiting-for-link',
    ],
    [
      'no election starts while an old master is visible',
      elected(
        9000,
        member(C, { redis: redis({ epoch: 2 }), sentinel: sentinel(B, { epoch: 2 }) }),
        member(B, { sentinel: sentinel(B, { epoch: 2 }) }),
        member(A, { redis: asMaster({ epoch: 1 }) }),
      ),
      NO_ACTION,
      { code: 'former-master', facts: { server: A } },
    ],
    [
      'a joining server follows an unreachable master to which a replica is linked',
      view([fencedMember(C, { clusterId: '' }), member(B, { redis: following(A), sentinel: sentinel(A) })], {
        away: [A],
        leaderlessMs: 9000,
      }),
      { do: 'follow', master: A },
      { code: 'following', facts: { server: A } },
    ],
    [
      'a silent link does not count',
      view([member(B, { redis: following(A, { lost: 'silent' }) }), fencedMember(C, { clusterId: '' })], {
        away: [A],
        leaderlessMs: 9000,
      }),
      { do: 'promote', epoch: 2 },
      'newest-here',
    ],
    [
      'the election is delayed briefly',
      elected(1000, newest, fencedMember(A), fencedMember(C)),
      NO_ACTION,
      'leaderless',
    ],
    [
      'a single server cannot elect',
      view([fencedMember(A)], { away: [B, C], leaderlessMs: 99_000 }),
      NO_ACTION,
      { code: 'waiting-for-majority', facts: { present: 1, servers: 3 } },
    ],
    [
      'Sentinels without a replica to promote are stopped',
      elected(5000, member(B, { redis: redis(), sentinel: sentinel(A) }), fencedMember(A), fencedMember(C)),
      { do: 'stop-sentinel' },
      'electing',
    ],
    [
      'Sentinels with different masters are stopped, because they would never converge',
      elected(
        5000,
        member(A, { redis: redis({ epoch: 2 }), sentinel: sentinel(A) }),
        member(C, { redis: lost(B), sentinel: sentinel(B) }),
        fencedMember(B),
      ),
      { do: 'stop-sentinel' },
      'electing',
    ],
    [
      'all Sentinels must stop before a promotion',
      elected(9000, newest, fencedMember(A), member(C, { redis: redis(), sentinel: sentinel(A) })),
      NO_ACTION,
      'waiting-for-sentinels',
    ],
    [
      'the server with the newest data is promoted',
      elected(5000, newest, fencedMember(A, { marker: 99 }), fencedMember(C)),
      { do: 'promote', epoch: 3 },
      'newest-here',
    ],
    [
      'a server never promotes another',
      elected(5000, fencedMember(A, { marker: 99 }), newest, fencedMember(C)),
      NO_ACTION,
      { code: 'newest-elsewhere', facts: { server: B } },
    ],
    [
      'two servers wait for the third',
      view([newest, fencedMember(A)], { away: [C], leaderlessMs: 5000 }),
      NO_ACTION,
      'waiting-for-third',
    ],
    [
      'two servers do not wait forever',
      view([newest, fencedMember(A)], { away: [C], leaderlessMs: 9000 }),
      { do: 'promote', epoch: 3 },
      'newest-here',
    ],
    [
      'servers that joined but never synced do not elect without the first',
      view([fencedMember(B, { clusterId: '' }), fencedMember(C, { clusterId: '' })], {
        away: [A],
        leaderlessMs: 60_000,
      }),
      NO_ACTION,
      'no-copy',
    ],
    [
      'they elect with the first, even if it crashed before it stored the cluster ID',
      elected(
        9000,
        fencedMember(A, { clusterId: '' }),
        fencedMember(B, { clusterId: '', applied: 0 }),
        fencedMember(C, { clusterId: '', applied: 0 }),
      ),
      { do: 'promote', epoch: 2 },
      'newest-here',
    ],
    [
      'the list order breaks ties',
      elected(9000, fencedMember(A), fencedMember(B), fencedMember(C)),
      { do: 'promote', epoch: 2 },
      'newest-here',
    ],
    [
      'the new epoch exceeds every vote',
      elected(9000, fencedMember(A), { ...fencedMember(B), voted: 8 }, fencedMember(C)),
      { do: 'promote', epoch: 9 },
      'newest-here',
    ],
    [
      'a loading server does not count as present',
      view([fencedMember(A), fencedMember(B, { loading: true })], { away: [C], leaderlessMs: 9000 }),
      NO_ACTION,
      { code: 'waiting-for-majority', facts: { present: 1, servers: 3 } },
    ],
  ])('%s', expectDecision)
})
