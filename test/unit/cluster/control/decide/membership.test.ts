import { describe, expect, test } from 'vitest'
import type { ControlAction } from '../../../../../src/cluster/control/decide/types.ts'
import type { PeerPollResult } from '../../../../../src/protocol/cluster/server-report.ts'
import {
  A,
  asMaster,
  B,
  C,
  CLUSTER,
  D,
  following,
  freeTextReason,
  freeTextUnreachable,
  healthy,
  lost,
  member,
  ORDER,
  online,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'
import {
  type DecisionCase,
  type ExpectedReason,
  expectDecision,
  heartbeatAction,
  NO_ACTION,
  orphanedReplica,
} from '../simulator/decision-cases.ts'

/** The generation 2 membership, as reported by a server that left or that replaced the observer. */
const ended = (order: readonly string[]) => ({ clusterId: CLUSTER, generation: 2, order })
/** A healthy cluster with master A, in which `by` reports this newer list to the observer. */
const reportsNewerList = (by: string, order: readonly string[]) => (self: string) => {
  const base = view(healthy(A)(self))
  const observation = {
    unreachable: freeTextUnreachable('it left the cluster'),
    newer: ended(order),
  }
  return { ...base, peers: new Map<string, PeerPollResult>([...base.peers, [by, observation]]) }
}
const proposal = (order: readonly string[], base = 1) => ({ id: 'p', order, base, at: 1 })

describe('a new server list', () => {
  const listed = (order: readonly string[], generation: number) => ({
    order,
    clusterId: CLUSTER,
    generation,
    formed: true,
  })
  const swapped = [B, A, C]
  const replaced = [A, B, D]
  const ready = { redis: following(A, { priority: 1 }), sentinel: sentinel(A, { ownPriority: 1 }) }
  const withProposal = (order: readonly string[], changed: Parameters<typeof healthy>[1] = {}, base = 1) =>
    healthy(A, { ...changed, [C]: { proposal: proposal(order, base), ...changed[C] } })
  const rejected = (reason: ExpectedReason): [ControlAction, ExpectedReason] => [
    { do: 'refuse', id: 'p', reason: expect.anything() },
    reason,
  ]
  test.each<DecisionCase>([
    [
      'makes the candidate raise its priority',
      view(withProposal(swapped)(B)),
      { do: 'prioritize', priority: 1 },
      'next-master',
    ],
    [
      'waits until the candidate is prepared',
      view(withProposal(swapped)(A)),
      heartbeatAction(A),
      { code: 'preparing', facts: { server: B } },
    ],
    [
      'waits until the candidate has caught up',
      view(
        withProposal(swapped, { [A]: { redis: asMaster({ replicas: [{ ip: B, lag: 9, offset: 0 }] }) } })(A),
      ),
      heartbeatAction(A),
      'waiting-for-lag',
    ],
    [
      'waits while a Sentinel is in TILT',
      view(withProposal(swapped, { [B]: ready, [C]: { sentinel: sentinel(A, { tilt: true }) } })(A)),
      heartbeatAction(A),
      'waiting-for-calm',
    ],
    [
      'causes a switchover, not a forced failover',
      view(withProposal(swapped, { [B]: ready })(A)),
      { do: 'switch-over', to: B },
      'switching-over',
    ],
    [
      'is committed by the master at its head',
      view(withProposal([A, C, B])(A)),
      { do: 'commit', order: [A, C, B], generation: 2 },
      { code: 'committing', facts: { order: [A, C, B] } },
    ],
    [
      'is not committed while the Sentinels report a different master',
      view(
        [
          member(B, { redis: asMaster({ replicas: online(C) }), sentinel: sentinel(A) }),
          member(C, { redis: following(B), sentinel: sentinel(A), proposal: proposal(swapped) }),
        ],
        { away: [A] },
      ),
      heartbeatAction(B),
      'waiting-for-calm',
    ],
    [
      'is not committed if no replica can acknowledge it',
      view(
        [
          member(A, {
            redis: asMaster({ replicas: [] }),
            sentinel: sentinel(A),
            proposal: proposal([A, C, B]),
          }),
        ],
        { away: [B, C] },
      ),
      heartbeatAction(A),
      'waiting-for-confirmation',
    ],
    [
      'that equals the current list changes nothing',
      view(withProposal(ORDER)(A)),
      heartbeatAction(A),
      'idle',
    ],
    [
      'is rejected if another change came first',
      view(withProposal(swapped, {}, 0)(A)),
      ...rejected('changed-before'),
    ],
    [
      'waits while the candidate is not a replica, as after an interrupted switchover',
      view(withProposal(swapped, { [A]: { redis: asMaster({ replicas: online(C) }) } })(A)),
      heartbeatAction(A),
      { code: 'waiting-for-replica', facts: { server: B } },
    ],
    [
      'is rejected if it was canceled',
      view(healthy(A, { [B]: ready, [C]: { proposal: { ...proposal(swapped), cancelled: B } } })(A)),
      ...rejected({ code: 'taken-back', facts: { server: B } }),
    ],
    [
      'that was canceled makes the candidate reset its priority',
      view(healthy(A, { [B]: ready, [C]: { proposal: { ...proposal(swapped), cancelled: B } } })(B)),
      { do: 'prioritize', priority: 100 },
      'equal-priority',
    ],
    [
      'is rejected if it replaces two servers',
      view(withProposal([A, D, '10.0.0.9'])(A)),
      ...rejected('several-new'),
    ],
    [
      'is rejected if it starts with a new server',
      view(withProposal([D, B, C])(A)),
      ...rejected('new-first'),
    ],
    [
      'waits without a quorum',
      view(withProposal(swapped, { [B]: ready, [A]: { sentinel: sentinel(A, { quorum: false }) } })(A)),
      heartbeatAction(A),
      'waiting-for-quorum',
    ],
    [
      'is rejected only once',
      view(withProposal(swapped, { [A]: { refusal: { id: 'p', reason: freeTextReason('no') } } })(A)),
      heartbeatAction(A),
      'idle',
    ],
    [
      'waits for a new server',
      view(withProposal(replaced)(A), { away: [D] }),
      heartbeatAction(A),
      {
        code: 'waiting-for-server',
        facts: { server: D, why: { code: 'not-running', facts: { server: D } } },
      },
    ],
    [
      'waits for the new server’s operator',
      view([...withProposal(replaced)(A), member(D, { desired: undefined })]),
      heartbeatAction(A),
      { code: 'waiting-for-operator', facts: { server: D, order: [A, B, D] } },
    ],
    [
      'admits the new server',
      view(withProposal(replaced, { [B]: { greets: [D] } })(A)),
      { do: 'commit', order: replaced, generation: 2 },
      { code: 'committing', facts: { order: [A, B, D] } },
    ],
    [
      'turns HA off',
      view(withProposal([A])(A)),
      { do: 'commit', order: [A], generation: 2 },
      { code: 'committing', facts: { order: [A] } },
    ],
    [
      'is adopted from another member',
      view(withProposal(ORDER, { [B]: { desired: listed(swapped, 2) } })(C)),
      { do: 'adopt', order: swapped, generation: 2 },
      { code: 'new-list', facts: { order: [B, A, C] } },
    ],
    [
      'is adopted from the store',
      view(healthy(A, { [B]: { redis: following(A, { generation: 2, servers: swapped }) } })(B)),
      { do: 'adopt', order: swapped, generation: 2 },
      { code: 'new-list', facts: { order: [B, A, C] } },
    ],
    [
      'in the store wins over one of the same generation from a partitioned master',
      view(
        healthy(A, {
          [B]: { desired: listed([C, B, A], 2), redis: following(A, { generation: 2, servers: swapped }) },
        })(B),
      ),
      { do: 'adopt', order: swapped, generation: 2 },
      { code: 'new-list', facts: { order: [B, A, C] } },
    ],
    [
      'is not adopted from an unlinked replica, which may be outdated',
      view(healthy(A, { [B]: { redis: lost(A, { generation: 2, servers: swapped }) } })(B)),
      NO_ACTION,
      'waiting-for-link',
    ],
    [
      'without this server ends its membership',
      view(withProposal(ORDER, { [A]: { desired: listed(replaced, 2) } })(C)),
      { do: 'retire' },
      'replaced',
    ],
    [
      'without this server ends its membership when a peer reports it',
      reportsNewerList(A, [A, B, D])(C),
      { do: 'retire' },
      'replaced',
    ],
    [
      'of one server dissolves the cluster for the others',
      reportsNewerList(A, [A])(C),
      { do: 'retire', ended: ended([A]) },
      { code: 'ended-elsewhere', facts: { server: A } },
    ],
    [
      'of only this server takes effect once a replica has it, to avoid split brain',
      view(healthy(A, { [A]: { redis: asMaster({ generation: 2, servers: [A] }) } })(A)),
      { do: 'commit', order: [A], generation: 2 },
      'ending',
    ],
    [
      'of only this server takes effect once a departed peer reports it',
      reportsNewerList(B, [A])(A),
      { do: 'leave', generation: 2 },
      'ended-here',
    ],
  ])('%s', expectDecision)
})

describe('a Sentinel that still knows a removed server', () => {
  const stale = { sentinel: sentinel(A, { knows: [...ORDER, D] }) }
  const restart: ControlAction = { do: 'stop-sentinel', removedServers: [D] }
  test.each<DecisionCase>([
    [
      'is restarted',
      view(healthy(A, { [B]: stale })(B)),
      restart,
      { code: 'strangers', facts: { servers: [D] } },
    ],
    [
      'waits for the servers before it in the list',
      view(healthy(A, { [B]: stale, [C]: stale })(C)),
      NO_ACTION,
      'replica',
    ],
    [
      'is not restarted twice in a row',
      view(healthy(A, { [B]: stale })(B), { sinceSentinelRestartMs: 5000, restartedFor: [D] }),
      NO_ACTION,
      'replica',
    ],
    [
      'is restarted at once for a different removed server',
      view(healthy(A, { [B]: stale })(B), { sinceSentinelRestartMs: 5000, restartedFor: ['10.0.0.9'] }),
      restart,
      { code: 'strangers', facts: { servers: [D] } },
    ],
    [
      'is not restarted while the master is down',
      view([{ ...orphanedReplica(B), ...stale }, orphanedReplica(C)], { away: [A] }),
      NO_ACTION,
      'waiting-for-link',
    ],
    [
      'is not restarted during a failover',
      view(healthy(A, { [B]: stale, [C]: { sentinel: sentinel(A, { failover: true }) } })(B)),
      NO_ACTION,
      'replica',
    ],
    [
      'is not restarted before the store has its epoch, which it would lose',
      view(healthy(A, { [B]: { sentinel: sentinel(A, { knows: [...ORDER, D], epoch: 2 }) } })(B)),
      NO_ACTION,
      'replica',
    ],
  ])('%s', expectDecision)
})
