import { describe, test } from 'vitest'
import type { ServerReport } from '../../../../../src/model/cluster/report.ts'
import type { ControlAction } from '../../../../../src/server/control/decide/types.ts'
import {
  A,
  asMaster,
  B,
  C,
  CLUSTER,
  following,
  healthy,
  lost,
  member,
  ORDER,
  redis,
  sentinel,
  told,
  view,
} from '../../../../support/server/model/reports.ts'
import { check, nothing, orphan, type Row, waits } from '../simulator/decided.ts'

const fenced: ControlAction = { do: 'start-redis', as: 'fenced' }
const single = member(A, { desired: undefined })
const singleMaster = asMaster({ replicas: [], minReplicas: 0, clusterId: '', servers: [A] })
/** C's Redis does not run, and neither does its Sentinel. */
const broken = (all: ReturnType<typeof healthy>) => (self: string) => {
  const [mine, ...others] = all(self)
  const { redis: _, sentinel: __, ...rest } = mine
  return [rest, ...others] as [ServerReport, ...ServerReport[]]
}
const keepsOn: ControlAction = { do: 'mark', roles: { [A]: 'master' } }

describe('a single server', () => {
  test.each<Row>([
    ['starts its Redis fenced', view([single]), fenced, /HA is off/],
    ['waits while it loads', view([{ ...single, redis: redis({ loading: true }) }]), nothing, /loading/],
    [
      'makes it the master',
      view([{ ...single, redis: redis({ clusterId: '' }) }]),
      { do: 'promote-alone' },
      /only server/,
    ],
    [
      'goes on with no data of a cluster whose list it lost (trap 8)',
      view([{ ...single, redis: redis() }]),
      nothing,
      /belong to the cluster cluster, .*netq config ts add server/,
    ],
    [
      'has no use for a Sentinel',
      view([{ ...single, redis: singleMaster, sentinel: sentinel(A) }]),
      { do: 'stop-sentinel' },
      /HA is off/,
    ],
    [
      'takes writes without a replica',
      view([{ ...single, redis: singleMaster }], { isConfigApplied: false }),
      { do: 'settle', minReplicas: 0 },
      /single server/,
    ],
    ['marks its copy', view([{ ...single, redis: singleMaster }]), keepsOn, /in order/],
    [
      'does not start a Redis that runs and does not answer a second time',
      view([{ ...single, redisProblem: 'redis runs, but it does not answer' }]),
      nothing,
      /does not answer/,
    ],
  ])('%s', check)
})

describe('a server that waits', () => {
  test.each<Row>([
    [
      'for one that does not answer',
      view([waits(A), waits(B)], { away: [C] }),
      keepsOn,
      /waiting for 10.0.0.7: .*not running/,
    ],
    ['for one that was not asked yet', view([waits(A), waits(B)]), keepsOn, /not asked yet/],
    [
      'for an operator',
      view([waits(A), waits(B), member(C, { desired: undefined })]),
      keepsOn,
      /run netq config ts add server 10.0.0.5 10.0.0.6 10.0.0.7 there too/,
    ],
    [
      'while another has another list, and names both',
      view([waits(A), waits(B, [B, A, C]), waits(C)]),
      keepsOn,
      /10.0.0.6 was given another list, 10.0.0.6 10.0.0.5 10.0.0.7; this server has 10.0.0.5 10.0.0.6 10.0.0.7/,
    ],
    [
      'rather than wipe the one that holds the data (trap 21)',
      view([told(A, ORDER, { redis: { ...singleMaster, applied: 0 } }), waits(B), waits(C)]),
      keepsOn,
      /10.0.0.6 holds data and 10.0.0.5 holds none: put 10.0.0.6 first/,
    ],
    ['no longer than the three agree', view([waits(A), waits(B), waits(C)]), { do: 'form' }, /same list/],
    [
      'for the first to begin',
      view([waits(B), waits(A), waits(C)]),
      { do: 'mark', roles: { [B]: 'master' } },
      /waiting for 10.0.0.5 to begin/,
    ],
    [
      'until one has begun',
      view([waits(B), member(A)], { away: [C] }),
      { do: 'join', member: A },
      /in the cluster already/,
    ],
    [
      'begins no second cluster, also if it is the first and lost its disk',
      view([
        { ...waits(A), redis: redis({ role: 'master', applied: 0, clusterId: '' }) },
        member(B),
        member(C),
      ]),
      { do: 'join', member: B },
      /in the cluster already/,
    ],
    [
      'does not let an older cluster of its list take the place of the data that it holds, as the first',
      view([waits(A), member(B), member(C)]),
      nothing,
      /holds data of its own/,
    ],
    [
      'does not go back to the cluster that it has ended, and waits for the operator of a member that comes back',
      view([{ ...waits(A), left: { clusterId: CLUSTER, generation: 2, order: [A] } }, member(B)], {
        away: [C],
      }),
      keepsOn,
      /waiting for 10.0.0.6: run netq config ts add server .* there too/,
    ],
    [
      'joins no cluster of another list',
      view([waits(A), member(B, { desired: { ...member(B).desired!, order: [B, A, C] } })]),
      keepsOn,
      /another list/,
    ],
  ])('%s', check)
})

describe('what a member starts as', () => {
  test.each<Row>([
    [
      'a replica of the master that is seen (trap 8)',
      view([member(A), member(B, { redis: asMaster() }), member(C, { redis: following(B) })]),
      { do: 'start-redis', as: { replicaOf: B } },
      /10.0.0.6 is the master/,
    ],
    [
      'a replica of the master that the Sentinels name, though it cannot be asked',
      view([member(C, { sentinel: sentinel(A) }), member(B, { sentinel: sentinel(A) })], { away: [A] }),
      { do: 'start-redis', as: { replicaOf: A } },
      /10.0.0.5 is the master/,
    ],
    [
      'no replica yet where its data are damaged and the master has all of them',
      view(broken(healthy(A))(C), { isAofCorrupt: true }),
      { do: 'put-damaged-aside' },
      /what Redis here has on its disk is damaged: .* 10.0.0.5, the master, is copied again/,
    ],
    [
      'a replica where they are not damaged',
      view(broken(healthy(A))(C)),
      { do: 'start-redis', as: { replicaOf: A } },
      /10.0.0.5 is the master/,
    ],
    [
      'a replica with what it has beside a lone master, which may be one of before',
      view([member(C), member(A, { redis: asMaster(), sentinel: sentinel(A) })], {
        away: [B],
        isAofCorrupt: true,
      }),
      { do: 'start-redis', as: { replicaOf: A } },
      /10.0.0.5 is the master/,
    ],
    [
      'a replica with what it has while the master that the Sentinels name cannot be asked',
      view([member(C, { sentinel: sentinel(A) }), member(B, { sentinel: sentinel(A) })], {
        away: [A],
        isAofCorrupt: true,
      }),
      { do: 'start-redis', as: { replicaOf: A } },
      /10.0.0.5 is the master/,
    ],
    [
      'a replica with what it has while the master loads its own',
      view(broken(healthy(A, { [A]: { redis: asMaster({ loading: true }) } }))(C), { isAofCorrupt: true }),
      { do: 'start-redis', as: { replicaOf: A } },
      /10.0.0.5 is the master/,
    ],
    [
      'nobody’s replica where its data are damaged and no master is known',
      view([member(A)], { away: [B, C], isAofCorrupt: true }),
      fenced,
      /no other server is the master/,
    ],
    [
      'nobody’s replica where no master is known (trap 7)',
      view([member(A)], { away: [B, C] }),
      fenced,
      /no other server is the master/,
    ],
    [
      'nothing yet where it was the master a moment ago: the Sentinels replace it',
      view([member(A, { sentinel: sentinel(A) }), orphan(B)], { away: [C], sinceLocalMasterDiedMs: 100 }),
      { do: 'ask-failover', of: B },
      /has died; a replica takes over/,
    ],
    [
      'nothing yet while they are at it',
      view([member(A), member(B, { redis: lost(A), sentinel: sentinel(A, { failover: true }) }), orphan(C)], {
        sinceLocalMasterDiedMs: 100,
      }),
      nothing,
      /leaving it to the Sentinels/,
    ],
    [
      'fenced when they did not',
      view([member(A), orphan(B), orphan(C)], { sinceLocalMasterDiedMs: 8000 }),
      fenced,
      /no other server is the master/,
    ],
    [
      'fenced, rather than a replica of a former master that was frozen and has older data',
      view([
        member(B, { sentinel: sentinel(B, { epoch: 2 }) }),
        member(A, { redis: asMaster({ epoch: 1, replicas: [] }) }),
        member(C, { redis: lost(B, { epoch: 2 }), sentinel: sentinel(B, { epoch: 2 }) }),
      ]),
      fenced,
      /no other server is the master/,
    ],
  ])('is %s', check)
})
