import { describe, test } from 'vitest'
import type { ServerReport } from '../../../../../src/model/cluster/report.ts'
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
import { check, nothing, orphan, type Row, stopped } from '../simulator/decided.ts'

/** It has lost A, and its Sentinel is in TILT. */
const still = (ip: string, parts: Parameters<typeof lost>[1] = {}) =>
  member(ip, { redis: lost(A, parts), sentinel: sentinel(A, { tilt: true }) })

describe('where nobody is the master', () => {
  const elected = (ms: number, ...reports: [ServerReport, ...ServerReport[]]) =>
    view(reports, { leaderlessMs: ms })
  const newest = stopped(B, { epoch: 2, marker: 1, applied: 1 })
  test.each<Row>([
    [
      'the Sentinels are set aside when they have not chosen for long (trap 12)',
      view([orphan(B), orphan(C), member(A)], { leaderlessMs: 21_000 }),
      { do: 'stop-sentinel' },
      /newest copy/,
    ],
    [
      'and not while a failover is going on (trap 10)',
      view([orphan(B), member(C, { redis: lost(A), sentinel: sentinel(A, { failover: true }) }), member(A)], {
        leaderlessMs: 21_000,
      }),
      nothing,
      /Sentinels are choosing/,
    ],
    [
      'the Sentinels choose',
      view([orphan(B), orphan(C), member(A)], { leaderlessMs: 15_000 }),
      nothing,
      /Sentinels are choosing/,
    ],
    [
      'they are asked to if the lost master is back before they noticed (trap 7)',
      view([member(A, { redis: redis(), sentinel: sentinel(A) }), orphan(B), orphan(C)]),
      { do: 'ask-failover', of: B },
      /has died; a replica takes over/,
    ],
    [
      'a Sentinel that stands still (TILT) is not the one that is asked',
      view([
        member(A, { redis: redis(), sentinel: sentinel(A) }),
        member(B, { redis: lost(A), sentinel: sentinel(A, { tilt: true }) }),
        orphan(C),
      ]),
      { do: 'ask-failover', of: C },
      /has died; a replica takes over/,
    ],
    [
      'nor waited for, though it has begun',
      view([
        member(A, { redis: redis(), sentinel: sentinel(A) }),
        member(B, { redis: lost(A), sentinel: sentinel(A, { tilt: true, failover: true }) }),
        orphan(C),
      ]),
      { do: 'ask-failover', of: C },
      /has died; a replica takes over/,
    ],
    [
      'Sentinels that all stand still are not waited for: the servers elect, where the lost master is back',
      view([still(B), still(C), member(A, { redis: redis() })], { leaderlessMs: 4500 }),
      { do: 'stop-sentinel' },
      /the servers choose the newest copy/,
    ],
    [
      'and where its machine is gone',
      view([still(B, { lost: 'silent' }), still(C, { lost: 'silent' })], { away: [A], leaderlessMs: 4500 }),
      { do: 'stop-sentinel' },
      /the servers choose the newest copy/,
    ],
    [
      'but not where only the Sentinels do not see it',
      view([still(B), still(C)], { away: [A], leaderlessMs: 4500 }),
      nothing,
      /waiting for the link/,
    ],
    [
      'nobody is elected beside a former master that is seen',
      elected(
        9000,
        member(C, { redis: redis({ epoch: 2 }), sentinel: sentinel(B, { epoch: 2 }) }),
        member(B, { sentinel: sentinel(B, { epoch: 2 }) }),
        member(A, { redis: asMaster({ epoch: 1 }) }),
      ),
      nothing,
      /10.0.0.5 is a master from before/,
    ],
    [
      'nor beside one that only cannot be asked, while a replica has its link: a newcomer follows it, too',
      view([stopped(C, { clusterId: '' }), member(B, { redis: following(A), sentinel: sentinel(A) })], {
        away: [A],
        leaderlessMs: 9000,
      }),
      { do: 'follow', master: A },
      /10.0.0.5 is the master/,
    ],
    [
      'a link over which nothing comes is none',
      view([member(B, { redis: following(A, { lost: 'silent' }) }), stopped(C, { clusterId: '' })], {
        away: [A],
        leaderlessMs: 9000,
      }),
      { do: 'promote', epoch: 2 },
      /newest copy/,
    ],
    ['a moment is waited', elected(1000, newest, stopped(A), stopped(C)), nothing, /looking again/],
    [
      'one alone decides nothing',
      view([stopped(A)], { away: [B, C], leaderlessMs: 99_000 }),
      nothing,
      /1 of 3 servers are here/,
    ],
    [
      'Sentinels without a replica to promote are set aside (trap 6)',
      elected(5000, member(B, { redis: redis(), sentinel: sentinel(A) }), stopped(A), stopped(C)),
      { do: 'stop-sentinel' },
      /newest copy/,
    ],
    [
      'so are those that name two different masters: they would choose for ever',
      elected(
        5000,
        member(A, { redis: redis({ epoch: 2 }), sentinel: sentinel(A) }),
        member(C, { redis: lost(B), sentinel: sentinel(B) }),
        stopped(B),
      ),
      { do: 'stop-sentinel' },
      /newest copy/,
    ],
    [
      'all of them, before anyone is promoted',
      elected(9000, newest, stopped(A), member(C, { redis: redis(), sentinel: sentinel(A) })),
      nothing,
      /other Sentinels are set aside/,
    ],
    [
      'the newest copy is promoted (trap 6)',
      elected(5000, newest, stopped(A, { marker: 99 }), stopped(C)),
      { do: 'promote', epoch: 3 },
      /newest copy/,
    ],
    [
      'by its own server only',
      elected(5000, stopped(A, { marker: 99 }), newest, stopped(C)),
      nothing,
      /10.0.0.6 has the newest copy/,
    ],
    [
      'two wait for the third',
      view([newest, stopped(A)], { away: [C], leaderlessMs: 5000 }),
      nothing,
      /third server, which may have the newest copy/,
    ],
    [
      'and not for ever',
      view([newest, stopped(A)], { away: [C], leaderlessMs: 9000 }),
      { do: 'promote', epoch: 3 },
      /newest copy/,
    ],
    [
      'servers that joined and copied nothing yet do not start over without the first',
      view([stopped(B, { clusterId: '' }), stopped(C, { clusterId: '' })], {
        away: [A],
        leaderlessMs: 60_000,
      }),
      nothing,
      /none of those present has a copy of the cluster/,
    ],
    [
      'they do with it, if it was lost before it wrote down which cluster it began',
      elected(
        9000,
        stopped(A, { clusterId: '' }),
        stopped(B, { clusterId: '', applied: 0 }),
        stopped(C, { clusterId: '', applied: 0 }),
      ),
      { do: 'promote', epoch: 2 },
      /newest copy/,
    ],
    [
      'the list decides between equals',
      elected(9000, stopped(A), stopped(B), stopped(C)),
      { do: 'promote', epoch: 2 },
      /newest copy/,
    ],
    [
      'the epoch is above every vote',
      elected(9000, stopped(A), { ...stopped(B), voted: 8 }, stopped(C)),
      { do: 'promote', epoch: 9 },
      /newest copy/,
    ],
    [
      'one that still loads is not here',
      view([stopped(A), stopped(B, { loading: true })], { away: [C], leaderlessMs: 9000 }),
      nothing,
      /1 of 3/,
    ],
  ])('%s', check)
})
