import { describe, test } from 'vitest'
import type { ControlAction } from '../../../../../src/cluster/control/decide/types.ts'
import type { ServerReport } from '../../../../../src/protocol/cluster/server-report.ts'
import {
  A,
  asMaster,
  B,
  C,
  CLUSTER,
  configuredServer,
  following,
  healthy,
  lost,
  member,
  ORDER,
  redis,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'
import {
  type DecisionCase,
  expectDecision,
  formingServer,
  NO_ACTION,
  orphanedReplica,
} from '../simulator/decision-cases.ts'

const fenced: ControlAction = { do: 'start-redis', as: 'fenced' }
const single = member(A, { desired: undefined })
const singleMaster = asMaster({ replicas: [], minReplicas: 0, clusterId: '', servers: [A] })
/** Removes the Redis and Sentinel from the observing server's report. */
const withoutProcesses = (all: ReturnType<typeof healthy>) => (self: string) => {
  const [mine, ...others] = all(self)
  const { redis: _, sentinel: __, ...rest } = mine
  return [rest, ...others] as [ServerReport, ...ServerReport[]]
}
const inUse = { ...singleMaster, monitored: { hosts: 1, devices: 0 } }
const standaloneHeartbeat: ControlAction = { do: 'heartbeat', roles: { [A]: 'master' } }

describe('a standalone server', () => {
  test.each<DecisionCase>([
    ['starts its Redis fenced', view([single]), fenced, 'alone-stopped'],
    [
      'waits while Redis loads',
      view([{ ...single, redis: redis({ loading: true }) }]),
      NO_ACTION,
      'redis-loading',
    ],
    [
      'promotes its Redis',
      view([{ ...single, redis: redis({ clusterId: '' }) }]),
      { do: 'promote-standalone' },
      'alone-replica',
    ],
    [
      'does not run standalone with the data of a cluster whose list it lost',
      view([{ ...single, redis: redis() }]),
      NO_ACTION,
      { code: 'lost-cluster', facts: { cluster: 'cluster' } },
    ],
    [
      'stops its Sentinel',
      view([{ ...single, redis: singleMaster, sentinel: sentinel(A) }]),
      { do: 'stop-sentinel' },
      'sentinel-unneeded',
    ],
    [
      'accepts writes without a replica',
      view([{ ...single, redis: singleMaster }], { isConfigApplied: false }),
      { do: 'apply-settings', minReplicas: 0 },
      'alone-settings',
    ],
    ['writes heartbeats', view([{ ...single, redis: singleMaster }]), standaloneHeartbeat, 'alone'],
    [
      'does not start a second Redis while one is unresponsive',
      view([{ ...single, redisProblem: 'redis runs, but it does not answer' }]),
      NO_ACTION,
      { code: 'redis-silent', facts: { problem: 'redis runs, but it does not answer' } },
    ],
  ])('%s', expectDecision)
})

describe('a server that is forming a cluster', () => {
  test.each<DecisionCase>([
    [
      'waits for an unreachable peer',
      view([formingServer(A), formingServer(B)], { away: [C] }),
      standaloneHeartbeat,
      {
        code: 'waiting-for-server',
        facts: { server: C, why: { code: 'not-running', facts: { server: C } } },
      },
    ],
    [
      'waits for a peer that was not polled yet',
      view([formingServer(A), formingServer(B)]),
      standaloneHeartbeat,
      { code: 'waiting-for-server', facts: { server: C, why: { code: 'not-asked', facts: {} } } },
    ],
    [
      'waits for the operator to configure a peer',
      view([formingServer(A), formingServer(B), member(C, { desired: undefined })]),
      standaloneHeartbeat,
      { code: 'waiting-for-operator', facts: { server: C, order: ORDER } },
    ],
    [
      'waits while a peer has a different list, and shows both',
      view([formingServer(A), formingServer(B, [B, A, C]), formingServer(C)]),
      standaloneHeartbeat,
      { code: 'other-list', facts: { server: B, theirs: [B, A, C], ours: ORDER } },
    ],
    [
      'waits instead of wiping the peer that is in use, however much its own agent has reported',
      view([formingServer(A), configuredServer(B, ORDER, { redis: inUse }), formingServer(C)]),
      standaloneHeartbeat,
      { code: 'server-in-use', facts: { server: B, hosts: 1, devices: 0, channels: 0, order: [B, A, C] } },
    ],
    [
      'forms the cluster once all three agree',
      view([formingServer(A), formingServer(B), formingServer(C)]),
      { do: 'form' },
      'forming',
    ],
    [
      'waits for the first server to form the cluster',
      view([formingServer(B), formingServer(A), formingServer(C)]),
      { do: 'heartbeat', roles: { [B]: 'master' } },
      { code: 'waiting-for-first', facts: { server: A } },
    ],
    [
      'joins once a peer has formed the cluster',
      view([formingServer(B), member(A)], { away: [C] }),
      { do: 'join', member: A },
      'joining',
    ],
    [
      'does not form a second cluster, even as a first server that lost its disk',
      view([formingServer(A), member(B), member(C)]),
      { do: 'join', member: B },
      'joining',
    ],
    [
      'as the first server, does not replace its own data by joining an older cluster',
      view([configuredServer(A, ORDER, { redis: inUse }), member(B), member(C)]),
      standaloneHeartbeat,
      'server-in-use',
    ],
    [
      'does not rejoin the cluster that it dissolved, and waits for a returning member to be configured',
      view([{ ...formingServer(A), left: { clusterId: CLUSTER, generation: 2, order: [A] } }, member(B)], {
        away: [C],
      }),
      standaloneHeartbeat,
      { code: 'waiting-for-operator', facts: { server: B, order: ORDER } },
    ],
    [
      'does not join a cluster with a different list',
      view([formingServer(A), member(B, { desired: { ...member(B).desired!, order: [B, A, C] } })]),
      standaloneHeartbeat,
      'other-list',
    ],
  ])('%s', expectDecision)
})

describe("a member's stopped Redis", () => {
  test.each<DecisionCase>([
    [
      'starts as a replica of the observed master, never as a second master',
      view([member(A), member(B, { redis: asMaster() }), member(C, { redis: following(B) })]),
      { do: 'start-redis', as: { replicaOf: B } },
      { code: 'stopped-replica', facts: { server: B } },
    ],
    [
      'starts as a replica of the Sentinel master, even if that server is unreachable',
      view([member(C, { sentinel: sentinel(A) }), member(B, { sentinel: sentinel(A) })], { away: [A] }),
      { do: 'start-redis', as: { replicaOf: A } },
      { code: 'stopped-replica', facts: { server: A } },
    ],
    [
      'has its corrupt data archived first if the master has all data',
      view(withoutProcesses(healthy(A))(C), { isAofCorrupt: true }),
      { do: 'archive-corrupt-data' },
      { code: 'copy-damaged', facts: { server: A } },
    ],
    [
      'starts as a replica if its data is intact',
      view(withoutProcesses(healthy(A))(C)),
      { do: 'start-redis', as: { replicaOf: A } },
      { code: 'stopped-replica', facts: { server: A } },
    ],
    [
      'keeps its corrupt data if the master lacks a Sentinel majority and may be outdated',
      view([member(C), member(A, { redis: asMaster(), sentinel: sentinel(A) })], {
        away: [B],
        isAofCorrupt: true,
      }),
      { do: 'start-redis', as: { replicaOf: A } },
      { code: 'stopped-replica', facts: { server: A } },
    ],
    [
      'keeps its corrupt data while the Sentinel master is unreachable',
      view([member(C, { sentinel: sentinel(A) }), member(B, { sentinel: sentinel(A) })], {
        away: [A],
        isAofCorrupt: true,
      }),
      { do: 'start-redis', as: { replicaOf: A } },
      { code: 'stopped-replica', facts: { server: A } },
    ],
    [
      'keeps its corrupt data while the master is loading',
      view(withoutProcesses(healthy(A, { [A]: { redis: asMaster({ loading: true }) } }))(C), {
        isAofCorrupt: true,
      }),
      { do: 'start-redis', as: { replicaOf: A } },
      { code: 'stopped-replica', facts: { server: A } },
    ],
    [
      'starts fenced if its data is corrupt and no master is known',
      view([member(A)], { away: [B, C], isAofCorrupt: true }),
      fenced,
      'stopped-leaderless',
    ],
    [
      'starts fenced if no master is known, so that an empty Redis cannot wipe its replicas',
      view([member(A)], { away: [B, C] }),
      fenced,
      'stopped-leaderless',
    ],
    [
      'stays down and requests a failover if it was just the master',
      view([member(A, { sentinel: sentinel(A) }), orphanedReplica(B)], {
        away: [C],
        sinceLocalMasterDiedMs: 100,
      }),
      { do: 'request-failover', of: B },
      'asking-failover',
    ],
    [
      'stays down during the failover',
      view(
        [
          member(A),
          member(B, { redis: lost(A), sentinel: sentinel(A, { failover: true }) }),
          orphanedReplica(C),
        ],
        {
          sinceLocalMasterDiedMs: 100,
        },
      ),
      NO_ACTION,
      'master-died',
    ],
    [
      'starts fenced if no failover happened',
      view([member(A), orphanedReplica(B), orphanedReplica(C)], { sinceLocalMasterDiedMs: 8000 }),
      fenced,
      'stopped-leaderless',
    ],
    [
      'starts fenced instead of following a frozen old master with older data',
      view([
        member(B, { sentinel: sentinel(B, { epoch: 2 }) }),
        member(A, { redis: asMaster({ epoch: 1, replicas: [] }) }),
        member(C, { redis: lost(B, { epoch: 2 }), sentinel: sentinel(B, { epoch: 2 }) }),
      ]),
      fenced,
      'stopped-leaderless',
    ],
  ])('%s', expectDecision)
})
