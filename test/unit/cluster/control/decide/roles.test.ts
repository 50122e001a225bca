import { describe, test } from 'vitest'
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
  online,
  redis,
  sentinel,
  view,
} from '../../../../support/server/model/reports.ts'
import {
  type DecisionCase,
  expectDecision,
  fencedMember,
  formingServer,
  heartbeatAction,
  NO_ACTION,
  orphanedReplica,
} from '../simulator/decision-cases.ts'

describe('a replica', () => {
  const alone = [member(C, { redis: lost(A) }), member(B, { redis: asMaster({ replicas: [] }) })] as const
  test.each<DecisionCase>([
    [
      'that follows the master needs no action',
      view(healthy(A)(B)),
      NO_ACTION,
      { code: 'replica', facts: { server: A } },
    ],
    [
      'that is loading needs no action',
      view(healthy(A, { [B]: { redis: redis({ loading: true }) } })(B)),
      NO_ACTION,
      'redis-loading',
    ],
    [
      'that is fenced follows the master',
      view(healthy(A, { [B]: { redis: redis() } })(B)),
      { do: 'follow', master: A },
      { code: 'following', facts: { server: A } },
    ],
    [
      'that follows the wrong master is left to the Sentinels at first',
      view(healthy(A, { [B]: { redis: following(C) }, [C]: { redis: undefined } })(B), {
        wrongMasterMs: 1000,
      }),
      NO_ACTION,
      { code: 'replica', facts: { server: C } },
    ],
    [
      'that follows the demoted master of a switchover is repointed at once',
      view(healthy(A, { [B]: { redis: following(C) } })(B)),
      { do: 'follow', master: A },
      'following',
    ],
    [
      'that keeps following the wrong master is repointed',
      view(healthy(A, { [B]: { redis: following(C) } })(B), { wrongMasterMs: 6000 }),
      { do: 'follow', master: A },
      'following',
    ],
    [
      'that lost its master follows the elected one if no Sentinel is running',
      view([...alone], { away: [A] }),
      { do: 'follow', master: B },
      { code: 'following', facts: { server: B } },
    ],
    [
      'of another replica follows the master if no Sentinel is running',
      view([
        member(C, { redis: following(A) }),
        member(A, { redis: following(B) }),
        member(B, { redis: asMaster({ replicas: online(A) }) }),
      ]),
      { do: 'follow', master: B },
      { code: 'following', facts: { server: B } },
    ],
    [
      'keeps a live link to a master whose cts-auth is unreachable',
      view([member(C, { redis: following(A) }), member(B, { redis: asMaster({ replicas: [] }) })], {
        away: [A],
      }),
      NO_ACTION,
      { code: 'replica', facts: { server: A } },
    ],
    [
      'starts its Sentinel once it is linked, in the highest known epoch',
      view(
        healthy(A, { [B]: { redis: following(A, { epoch: 4 }), sentinel: undefined }, [C]: { voted: 7 } })(B),
      ),
      { do: 'start-sentinel', master: A, epoch: 7 },
      'watching-master',
    ],
    [
      'starts its Sentinel in a new epoch if another Sentinel has a different master',
      view(healthy(A, { [B]: { sentinel: undefined }, [C]: { sentinel: sentinel(C) } })(B)),
      { do: 'start-sentinel', master: A, epoch: 2 },
      'watching-master',
    ],
    [
      'does not start its Sentinel before it is linked',
      view(healthy(A, { [B]: { redis: lost(A), sentinel: undefined } })(B)),
      NO_ACTION,
      'waiting-for-link',
    ],
    [
      'does not start a second Sentinel while one is unresponsive',
      view(healthy(A, { [B]: { sentinel: undefined, sentinelProblem: 'it does not answer' } })(B)),
      NO_ACTION,
      'replica',
    ],
    [
      'resets its priority, which could otherwise get a lagging replica promoted',
      view(healthy(A, { [B]: { redis: following(A, { priority: 1 }) } })(B)),
      { do: 'prioritize', priority: 100 },
      'equal-priority',
    ],
  ])('%s', expectDecision)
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
  const oldMaster = member(A, { redis: following(B), sentinel: sentinel(A) })
  /** The Sentinels still report A as master, and A's cts-auth is unreachable. */
  const withDeadOldMaster = (overrides: Parameters<typeof asMaster>[0] = {}) =>
    view(
      [
        { ...successor, redis: asMaster({ replicas: online(A), priority: 1, ...overrides }) },
        member(C, { redis: following(A), sentinel: sentinel(A) }),
      ],
      { away: [A] },
    )
  test.each<DecisionCase>([
    ['writes heartbeats', view(healthy(A)(A)), heartbeatAction(A), 'idle'],
    [
      'requires a replica for writes once it has one',
      view(healthy(A, { [A]: { redis: asMaster({ minReplicas: 0 }) } })(A)),
      { do: 'apply-settings', minReplicas: 1 },
      'master-settings',
    ],
    [
      'keeps requiring a replica after losing all, so that writes stop',
      view(healthy(A, { [A]: { redis: asMaster({ replicas: [] }) } })(A), { isConfigApplied: false }),
      { do: 'apply-settings', minReplicas: 1 },
      'master-settings',
    ],
    [
      'accepts writes while it forms the cluster',
      view(
        [
          member(A, { redis: asMaster({ minReplicas: 0, replicas: [] }) }),
          formingServer(B),
          formingServer(C),
        ],
        {
          isConfigApplied: false,
        },
      ),
      { do: 'apply-settings', minReplicas: 0 },
      'master-settings',
    ],
    [
      'starts the first Sentinel when every replica is online',
      view([member(A, { redis: asMaster() }), fencedMember(B), fencedMember(C)]),
      { do: 'start-sentinel', master: A, epoch: 1 },
      'watching-replicas',
    ],
    [
      'does not start the first Sentinel before that',
      view([member(A, { redis: asMaster({ replicas: online(B) }) }), fencedMember(B), fencedMember(C)]),
      heartbeatAction(A),
      'idle',
    ],
    ['yields to a later master', two(old, fresh, 2000), { do: 'follow', master: B }, 'giving-way'],
    [
      'does not yield at once, because a switchover looks the same',
      two(old, fresh, 100),
      NO_ACTION,
      'rival-master',
    ],
    ['does not yield during a failover', two(old, failing, 2000), NO_ACTION, 'rival-master'],
    [
      'yields to a master of the same epoch with newer data',
      view(
        [member(B, { redis: asMaster({ replicas: [] }) }), member(A, { redis: asMaster({ marker: 11 }) })],
        { splitBrainMs: 2000 },
      ),
      { do: 'follow', master: A },
      'giving-way',
    ],
    [
      'does not yield to a master of the same epoch with older data',
      view(
        [member(A, { redis: asMaster({ marker: 11 }) }), member(B, { redis: asMaster({ replicas: [] }) })],
        { splitBrainMs: 2000 },
      ),
      { do: 'start-sentinel', master: A, epoch: 1 },
      'watching-replicas',
    ],
    ['does not yield to an older master', two(fresh, old, 2000), heartbeatAction(B), 'idle'],
    [
      'does not return to the dead master that the Sentinels still report',
      view([member(B, { redis: asMaster({ replicas: [] }), sentinel: sentinel(A) }), orphanedReplica(C)], {
        away: [A],
      }),
      heartbeatAction(B),
      'idle',
    ],
    [
      'informs the Sentinels after a switchover',
      view([successor, oldMaster]),
      { do: 'finish-switchover' },
      'took-over',
    ],
    [
      'does not inform them again while they fail over',
      view([successor, { ...oldMaster, sentinel: sentinel(A, { failover: true }) }]),
      NO_ACTION,
      'sentinels-learning',
    ],
    [
      'does not inform them if one already knows',
      view([
        successor,
        oldMaster,
        member(C, { redis: oldMaster.redis!, sentinel: sentinel(B, { epoch: 9 }) }),
      ]),
      heartbeatAction(B),
      'idle',
    ],
    [
      'informs them even if the cts-auth of the old master is dead',
      withDeadOldMaster(),
      { do: 'finish-switchover' },
      'took-over',
    ],
    [
      'does not inform them if its epoch is older than theirs',
      withDeadOldMaster({ epoch: 0 }),
      heartbeatAction(B),
      'idle',
    ],
    [
      'does not inform them if it was never prepared for a switchover',
      withDeadOldMaster({ priority: 100 }),
      heartbeatAction(B),
      'idle',
    ],
    [
      'does not inform them if the old master no longer acknowledges',
      withDeadOldMaster({ replicas: [{ ip: A, lag: 2, offset: 100 }] }),
      heartbeatAction(B),
      'idle',
    ],
  ])('%s', expectDecision)
})

describe('a lost master', () => {
  /** A replica of A that has detected how A was lost. */
  const detectedLoss = (
    ip: string,
    how: 'refuses' | 'silent' | undefined,
    overrides: Parameters<typeof sentinel>[1] = {},
  ) => member(ip, { redis: lost(A, { lost: how }), sentinel: sentinel(A, overrides) })
  /** A replica that has not replicated since it started, and so leaves the promotion to Sentinel. */
  const restarted = (ip: string, how: 'refuses' | 'silent', overrides: Parameters<typeof sentinel>[1]) =>
    member(ip, { redis: lost(A, { lost: how, everLinked: false }), sentinel: sentinel(A, overrides) })
  const withData = (ip: string, data: Parameters<typeof lost>[1]) =>
    member(ip, { redis: lost(A, { lost: 'silent', ...data }), sentinel: sentinel(A) })
  const afterReset = { replicas: 0, masterDown: true }
  const promoted = member(B, {
    redis: asMaster({ replicas: [] }),
    sentinel: sentinel(A, { failover: true }),
  })
  test.each<DecisionCase>([
    [
      'is replaced by the first server once a majority has detected the loss',
      view([detectedLoss(B, 'refuses'), detectedLoss(C, 'refuses')], { away: [A] }),
      { do: 'take-over', epoch: 2 },
      { code: 'replacing-here', facts: { server: A, seenBy: [B, C] } },
    ],
    [
      'is replaced by the replica with the higher offset, so that the other needs no full sync',
      view([withData(C, { offset: 900 }), withData(B, { offset: 800 })], { away: [A] }),
      { do: 'take-over', epoch: 2 },
      'replacing-here',
    ],
    [
      'is replaced by the replica with the newer heartbeat, whatever the offsets',
      view([withData(C, { offset: 900 }), withData(B, { offset: 5, marker: 11 })], { away: [A] }),
      NO_ACTION,
      { code: 'replacing-there', facts: { server: A, by: B } },
    ],
    [
      'is replaced through Sentinel if the other replica has not replicated since it started',
      view([detectedLoss(B, 'refuses'), withData(C, { everLinked: false })], { away: [A] }),
      { do: 'fail-over', from: A },
      'replacing-here',
    ],
    [
      'has the other replica follow although Redis still reports the silent link as up',
      view([withData(C, { linkUp: true }), { ...promoted, sentinel: sentinel(B, { epoch: 2 }) }], {
        away: [A],
      }),
      { do: 'follow', master: B },
      'promoted',
    ],
    [
      'is not also replaced by the second server',
      view([detectedLoss(C, 'silent'), detectedLoss(B, 'refuses')], { away: [A] }),
      NO_ACTION,
      { code: 'replacing-there', facts: { server: A, by: B } },
    ],
    [
      'is replaced by the second server if the first Sentinel is in TILT',
      view([detectedLoss(C, 'silent'), restarted(B, 'silent', { tilt: true })], { away: [A] }),
      { do: 'fail-over', from: A },
      'replacing-here',
    ],
    [
      'is replaced by an election if a RESET made the Sentinels forget the replicas',
      view([detectedLoss(B, 'refuses', afterReset), detectedLoss(C, 'refuses', afterReset)], {
        away: [A],
        leaderlessMs: 21_000,
      }),
      { do: 'stop-sentinel' },
      'electing',
    ],
    [
      'is not replaced on the report of one server, which may be partitioned',
      view([detectedLoss(B, 'silent'), member(C, { redis: following(A), sentinel: sentinel(A) })], {
        away: [A],
      }),
      NO_ACTION,
      'waiting-for-link',
    ],
    [
      'is not replaced if its own server reports it running',
      view([detectedLoss(B, 'silent'), detectedLoss(C, 'silent'), member(A, { redis: asMaster() })]),
      NO_ACTION,
      'waiting-for-link',
    ],
    [
      'is replaced only once',
      view([detectedLoss(B, 'refuses'), detectedLoss(C, 'refuses', { failover: true })], { away: [A] }),
      NO_ACTION,
      'waiting-for-link',
    ],
    [
      'is replaced by another server if the Sentinel enters TILT in mid-failover',
      view([detectedLoss(C, 'refuses'), restarted(B, 'refuses', { failover: true, tilt: true })], {
        away: [A],
      }),
      { do: 'fail-over', from: A },
      'replacing-here',
    ],
    [
      'has its other replica follow the promoted one before the Sentinels repoint it',
      view([detectedLoss(C, 'refuses'), promoted], { away: [A] }),
      { do: 'follow', master: B },
      { code: 'promoted', facts: { server: B } },
    ],
    [
      'has it follow even when the promoting Sentinel has the new epoch but the old master',
      view(
        [detectedLoss(C, 'refuses'), { ...promoted, sentinel: sentinel(A, { failover: true, epoch: 2 }) }],
        {
          away: [A],
        },
      ),
      { do: 'follow', master: B },
      { code: 'promoted', facts: { server: B } },
    ],
    [
      'does not have it follow a master that no Sentinel promoted',
      view([detectedLoss(C, 'refuses'), { ...promoted, sentinel: sentinel(A) }], { away: [A] }),
      NO_ACTION,
      'waiting-for-link',
    ],
  ])('%s', expectDecision)
})
