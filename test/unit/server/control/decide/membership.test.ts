import { describe, expect, test } from 'vitest'
import type { PeerObservation } from '../../../../../src/model/cluster/report.ts'
import type { ControlAction } from '../../../../../src/server/control/decide/types.ts'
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
    unreachable: freeTextUnreachable('it is in the cluster no more'),
    newer: ended(order),
  }
  return { ...base, peers: new Map<string, PeerObservation>([...base.peers, [by, observation]]) }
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
  const rejected = (reason: RegExp): [ControlAction, RegExp] => [
    { do: 'refuse', id: 'p', reason: expect.anything() },
    reason,
  ]
  test.each<DecisionCase>([
    [
      'makes the candidate raise its priority',
      view(withProposal(swapped)(B)),
      { do: 'prioritize', priority: 1 },
      /next master/,
    ],
    [
      'waits until the candidate is prepared',
      view(withProposal(swapped)(A)),
      heartbeatAction(A),
      /10.0.0.6 prepares/,
    ],
    [
      'waits until the candidate has caught up',
      view(
        withProposal(swapped, { [A]: { redis: asMaster({ replicas: [{ ip: B, lag: 9, offset: 0 }] }) } })(A),
      ),
      heartbeatAction(A),
      /caught up/,
    ],
    [
      'waits while a Sentinel is in TILT',
      view(withProposal(swapped, { [B]: ready, [C]: { sentinel: sentinel(A, { tilt: true }) } })(A)),
      heartbeatAction(A),
      /Sentinels are calm/,
    ],
    [
      'causes a switchover, not a forced failover',
      view(withProposal(swapped, { [B]: ready })(A)),
      { do: 'switch-over', to: B },
      /is to be the master/,
    ],
    [
      'is committed by the master at its head',
      view(withProposal([A, C, B])(A)),
      { do: 'commit', order: [A, C, B], generation: 2 },
      /10.0.0.5 10.0.0.7 10.0.0.6/,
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
      /Sentinels are calm/,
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
      /waiting for a replica that can confirm/,
    ],
    [
      'that equals the current list changes nothing',
      view(withProposal(ORDER)(A)),
      heartbeatAction(A),
      /is the master/,
    ],
    [
      'is rejected if another change came first',
      view(withProposal(swapped, {}, 0)(A)),
      ...rejected(/changed meanwhile/),
    ],
    [
      'waits while the candidate is not a replica, as after an interrupted switchover',
      view(withProposal(swapped, { [A]: { redis: asMaster({ replicas: online(C) }) } })(A)),
      heartbeatAction(A),
      /waiting until 10.0.0.6 is a replica that is online/,
    ],
    [
      'is rejected if it was canceled',
      view(healthy(A, { [B]: ready, [C]: { proposal: { ...proposal(swapped), cancelled: B } } })(A)),
      ...rejected(/It was taken back on 10.0.0.6/),
    ],
    [
      'that was canceled makes the candidate reset its priority',
      view(healthy(A, { [B]: ready, [C]: { proposal: { ...proposal(swapped), cancelled: B } } })(B)),
      { do: 'prioritize', priority: 100 },
      /equal priority/,
    ],
    [
      'is rejected if it replaces two servers',
      view(withProposal([A, D, '10.0.0.9'])(A)),
      ...rejected(/Only one server/),
    ],
    [
      'is rejected if it starts with a new server',
      view(withProposal([D, B, C])(A)),
      ...rejected(/cannot be the first/),
    ],
    [
      'waits without a quorum',
      view(withProposal(swapped, { [B]: ready, [A]: { sentinel: sentinel(A, { quorum: false }) } })(A)),
      heartbeatAction(A),
      /waiting until the Sentinels have a quorum/,
    ],
    [
      'is rejected only once',
      view(withProposal(swapped, { [A]: { refusal: { id: 'p', reason: freeTextReason('no') } } })(A)),
      heartbeatAction(A),
      /is the master/,
    ],
    [
      'waits for a new server',
      view(withProposal(replaced)(A), { away: [D] }),
      heartbeatAction(A),
      /waiting for 10.0.0.8: .*not running/,
    ],
    [
      'waits for the new server’s operator',
      view([...withProposal(replaced)(A), member(D, { desired: undefined })]),
      heartbeatAction(A),
      /run netq config ts add server 10.0.0.5 10.0.0.6 10.0.0.8 there too/,
    ],
    [
      'admits the new server',
      view(withProposal(replaced, { [B]: { greets: [D] } })(A)),
      { do: 'commit', order: replaced, generation: 2 },
      /10.0.0.8/,
    ],
    ['turns HA off', view(withProposal([A])(A)), { do: 'commit', order: [A], generation: 2 }, /10.0.0.5/],
    [
      'is adopted from another member',
      view(withProposal(ORDER, { [B]: { desired: listed(swapped, 2) } })(C)),
      { do: 'adopt', order: swapped, generation: 2 },
      /are 10.0.0.6/,
    ],
    [
      'is adopted from the store',
      view(healthy(A, { [B]: { redis: following(A, { generation: 2, servers: swapped }) } })(B)),
      { do: 'adopt', order: swapped, generation: 2 },
      /are 10.0.0.6/,
    ],
    [
      'in the store wins over one of the same generation from a partitioned master',
      view(
        healthy(A, {
          [B]: { desired: listed([C, B, A], 2), redis: following(A, { generation: 2, servers: swapped }) },
        })(B),
      ),
      { do: 'adopt', order: swapped, generation: 2 },
      /are 10.0.0.6/,
    ],
    [
      'is not adopted from an unlinked replica, which may be outdated',
      view(healthy(A, { [B]: { redis: lost(A, { generation: 2, servers: swapped }) } })(B)),
      NO_ACTION,
      /waiting for the link/,
    ],
    [
      'without this server ends its membership',
      view(withProposal(ORDER, { [A]: { desired: listed(replaced, 2) } })(C)),
      { do: 'retire' },
      /replaced/,
    ],
    [
      'without this server ends its membership when a peer reports it',
      reportsNewerList(A, [A, B, D])(C),
      { do: 'retire' },
      /replaced/,
    ],
    [
      'of one server dissolves the cluster for the others',
      reportsNewerList(A, [A])(C),
      { do: 'retire', ended: ended([A]) },
      /HA was turned off: 10.0.0.5 goes on alone/,
    ],
    [
      'of only this server takes effect once a replica has it, to avoid split brain',
      view(healthy(A, { [A]: { redis: asMaster({ generation: 2, servers: [A] }) } })(A)),
      { do: 'commit', order: [A], generation: 2 },
      /waiting until a replica knows it too/,
    ],
    [
      'of only this server takes effect once a departed peer reports it',
      reportsNewerList(B, [A])(A),
      { do: 'leave', generation: 2 },
      /goes on alone/,
    ],
  ])('%s', expectDecision)
})

describe('a Sentinel that still knows a removed server', () => {
  const stale = { sentinel: sentinel(A, { knows: [...ORDER, D] }) }
  const restart: ControlAction = { do: 'stop-sentinel', removedServers: [D] }
  test.each<DecisionCase>([
    ['is restarted', view(healthy(A, { [B]: stale })(B)), restart, /still knows 10.0.0.8/],
    [
      'waits for the servers before it in the list',
      view(healthy(A, { [B]: stale, [C]: stale })(C)),
      NO_ACTION,
      /a replica/,
    ],
    [
      'is not restarted twice in a row',
      view(healthy(A, { [B]: stale })(B), { sinceSentinelRestartMs: 5000, restartedFor: [D] }),
      NO_ACTION,
      /a replica/,
    ],
    [
      'is restarted at once for a different removed server',
      view(healthy(A, { [B]: stale })(B), { sinceSentinelRestartMs: 5000, restartedFor: ['10.0.0.9'] }),
      restart,
      /still knows 10.0.0.8/,
    ],
    [
      'is not restarted while the master is down',
      view([{ ...orphanedReplica(B), ...stale }, orphanedReplica(C)], { away: [A] }),
      NO_ACTION,
      /waiting for the link|choosing/,
    ],
    [
      'is not restarted during a failover',
      view(healthy(A, { [B]: stale, [C]: { sentinel: sentinel(A, { failover: true }) } })(B)),
      NO_ACTION,
      /a replica/,
    ],
    [
      'is not restarted before the store has its epoch, which it would lose',
      view(healthy(A, { [B]: { sentinel: sentinel(A, { knows: [...ORDER, D], epoch: 2 }) } })(B)),
      NO_ACTION,
      /a replica/,
    ],
  ])('%s', expectDecision)
})
