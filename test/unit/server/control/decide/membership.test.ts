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
  healthy,
  lost,
  member,
  ORDER,
  online,
  said,
  sentinel,
  silent,
  view,
} from '../../../../support/server/model/reports.ts'
import { check, marks, nothing, orphan, type Row } from '../simulator/decided.ts'

/**
 * The list of generation 2, as a server tells it that has left because of it, or replaced the one that looks.
 */
const ended = (order: readonly string[]) => ({ clusterId: CLUSTER, generation: 2, order })
/** A healthy cluster of A, of which `by` tells the one that looks this list. */
const tells = (by: string, order: readonly string[]) => (self: string) => {
  const seen = view(healthy(A)(self))
  const told = { unreachable: silent('it is in the cluster no more'), newer: ended(order) }
  return { ...seen, peers: new Map<string, PeerObservation>([...seen.peers, [by, told]]) }
}
const proposal = (order: readonly string[], base = 1) => ({ id: 'p', order, base, at: 1 })

describe('a new list', () => {
  const listed = (order: readonly string[], generation: number) => ({
    order,
    clusterId: CLUSTER,
    generation,
    formed: true,
  })
  const swapped = [B, A, C]
  const replaced = [A, B, D]
  const ready = { redis: following(A, { priority: 1 }), sentinel: sentinel(A, { ownPriority: 1 }) }
  const asked = (order: readonly string[], changed: Parameters<typeof healthy>[1] = {}, base = 1) =>
    healthy(A, { ...changed, [C]: { proposal: proposal(order, base), ...changed[C] } })
  const rejected = (why: RegExp): [ControlAction, RegExp] => [
    { do: 'refuse', id: 'p', reason: expect.anything() },
    why,
  ]
  test.each<Row>([
    [
      'has its master prepare itself',
      view(asked(swapped)(B)),
      { do: 'prioritize', priority: 1 },
      /next master/,
    ],
    ['waits for that', view(asked(swapped)(A)), marks(A), /10.0.0.6 prepares/],
    [
      'waits until it has caught up',
      view(asked(swapped, { [A]: { redis: asMaster({ replicas: [{ ip: B, lag: 9, offset: 0 }] }) } })(A)),
      marks(A),
      /caught up/,
    ],
    [
      'waits for calm Sentinels (trap 12)',
      view(asked(swapped, { [B]: ready, [C]: { sentinel: sentinel(A, { tilt: true }) } })(A)),
      marks(A),
      /Sentinels are calm/,
    ],
    [
      'is then handed over to (trap 1)',
      view(asked(swapped, { [B]: ready })(A)),
      { do: 'switch-over', to: B },
      /is to be the master/,
    ],
    [
      'is written down by its master',
      view(asked([A, C, B])(A)),
      { do: 'commit', order: [A, C, B], generation: 2 },
      /10.0.0.5 10.0.0.7 10.0.0.6/,
    ],
    [
      'is not written down while the Sentinels name another master',
      view(
        [
          member(B, { redis: asMaster({ replicas: online(C) }), sentinel: sentinel(A) }),
          member(C, { redis: following(B), sentinel: sentinel(A), proposal: proposal(swapped) }),
        ],
        { away: [A] },
      ),
      marks(B),
      /Sentinels are calm/,
    ],
    [
      'is not written down where no replica can confirm it',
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
      marks(A),
      /waiting for a replica that can confirm/,
    ],
    ['that is the known one changes nothing (trap 20)', view(asked(ORDER)(A)), marks(A), /is the master/],
    [
      'is refused where another change came first (trap 19)',
      view(asked(swapped, {}, 0)(A)),
      ...rejected(/changed meanwhile/),
    ],
    [
      'waits where its first is no replica now: a hand-over that was interrupted leaves it so for a while',
      view(asked(swapped, { [A]: { redis: asMaster({ replicas: online(C) }) } })(A)),
      marks(A),
      /waiting until 10.0.0.6 is a replica that is online/,
    ],
    [
      'is refused where it was taken back',
      view(healthy(A, { [B]: ready, [C]: { proposal: { ...proposal(swapped), cancelled: B } } })(A)),
      ...rejected(/It was taken back on 10.0.0.6/),
    ],
    [
      'that was taken back has nobody prepare for it',
      view(healthy(A, { [B]: ready, [C]: { proposal: { ...proposal(swapped), cancelled: B } } })(B)),
      { do: 'prioritize', priority: 100 },
      /equal priority/,
    ],
    ['is refused where it replaces two', view(asked([A, D, '10.0.0.9'])(A)), ...rejected(/Only one server/)],
    [
      'is refused where a new server is the first',
      view(asked([D, B, C])(A)),
      ...rejected(/cannot be the first/),
    ],
    [
      'waits without a quorum',
      view(asked(swapped, { [B]: ready, [A]: { sentinel: sentinel(A, { quorum: false }) } })(A)),
      marks(A),
      /waiting until the Sentinels have a quorum/,
    ],
    [
      'is refused once',
      view(asked(swapped, { [A]: { refusal: { id: 'p', reason: said('no') } } })(A)),
      marks(A),
      /is the master/,
    ],
    [
      'waits for a new server',
      view(asked(replaced)(A), { away: [D] }),
      marks(A),
      /waiting for 10.0.0.8: .*not running/,
    ],
    [
      'waits for the new server’s operator',
      view([...asked(replaced)(A), member(D, { desired: undefined })]),
      marks(A),
      /run netq config ts add server 10.0.0.5 10.0.0.6 10.0.0.8 there too/,
    ],
    [
      'takes the new server in',
      view(asked(replaced, { [B]: { greets: [D] } })(A)),
      { do: 'commit', order: replaced, generation: 2 },
      /10.0.0.8/,
    ],
    ['turns HA off', view(asked([A])(A)), { do: 'commit', order: [A], generation: 2 }, /10.0.0.5/],
    [
      'is taken over from another member',
      view(asked(ORDER, { [B]: { desired: listed(swapped, 2) } })(C)),
      { do: 'adopt', order: swapped, generation: 2 },
      /are 10.0.0.6/,
    ],
    [
      'is taken over from the store',
      view(healthy(A, { [B]: { redis: following(A, { generation: 2, servers: swapped }) } })(B)),
      { do: 'adopt', order: swapped, generation: 2 },
      /are 10.0.0.6/,
    ],
    [
      'of the store counts if two masters that did not see each other made one of the same number each',
      view(
        healthy(A, {
          [B]: { desired: listed([C, B, A], 2), redis: following(A, { generation: 2, servers: swapped }) },
        })(B),
      ),
      { do: 'adopt', order: swapped, generation: 2 },
      /are 10.0.0.6/,
    ],
    [
      'is not taken from a store without a link, which may be old',
      view(healthy(A, { [B]: { redis: lost(A, { generation: 2, servers: swapped }) } })(B)),
      nothing,
      /waiting for the link/,
    ],
    [
      'without this server ends its membership',
      view(asked(ORDER, { [A]: { desired: listed(replaced, 2) } })(C)),
      { do: 'retire' },
      /replaced/,
    ],
    ['that this server was told of ends it too', tells(A, [A, B, D])(C), { do: 'retire' }, /replaced/],
    [
      'of one server ends the cluster for the others',
      tells(A, [A])(C),
      { do: 'retire', ended: ended([A]) },
      /HA was turned off: 10.0.0.5 goes on alone/,
    ],
    [
      'of this server alone is followed once another has it: it would else go on beside those that do not know',
      view(healthy(A, { [A]: { redis: asMaster({ generation: 2, servers: [A] }) } })(A)),
      { do: 'commit', order: [A], generation: 2 },
      /waiting until a replica knows it too/,
    ],
    [
      'of this server alone is followed when one that has left because of it says so',
      tells(B, [A])(A),
      { do: 'leave', generation: 2 },
      /goes on alone/,
    ],
  ])('%s', check)
})

describe('a Sentinel that knows a server that is gone (trap 9)', () => {
  const stale = { sentinel: sentinel(A, { knows: [...ORDER, D] }) }
  const again: ControlAction = { do: 'stop-sentinel', removedServers: [D] }
  test.each<Row>([
    ['is restarted', view(healthy(A, { [B]: stale })(B)), again, /still knows 10.0.0.8/],
    [
      'after those before it in the list',
      view(healthy(A, { [B]: stale, [C]: stale })(C)),
      nothing,
      /a replica/,
    ],
    [
      'not twice in a row',
      view(healthy(A, { [B]: stale })(B), { sinceSentinelRestartMs: 5000, restartedFor: [D] }),
      nothing,
      /a replica/,
    ],
    [
      'at once where it is another one than last time',
      view(healthy(A, { [B]: stale })(B), { sinceSentinelRestartMs: 5000, restartedFor: ['10.0.0.9'] }),
      again,
      /still knows 10.0.0.8/,
    ],
    [
      'not while the master is down (trap 10)',
      view([{ ...orphan(B), ...stale }, orphan(C)], { away: [A] }),
      nothing,
      /waiting for the link|choosing/,
    ],
    [
      'not while a failover is going on (trap 10)',
      view(healthy(A, { [B]: stale, [C]: { sentinel: sentinel(A, { failover: true }) } })(B)),
      nothing,
      /a replica/,
    ],
    [
      'not before the store has its epoch, which it would begin without (trap 11)',
      view(healthy(A, { [B]: { sentinel: sentinel(A, { knows: [...ORDER, D], epoch: 2 }) } })(B)),
      nothing,
      /a replica/,
    ],
  ])('%s', check)
})
