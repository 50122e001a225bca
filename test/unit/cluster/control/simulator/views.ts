import fc from 'fast-check'
import type { ControlDecisionInput } from '../../../../../src/cluster/control/decide/types.ts'
import type {
  ClusterChangeProposal,
  ClusterMembership,
  DesiredClusterConfig,
  PeerPollResult,
  RedisReport,
  ServerReport,
} from '../../../../../src/protocol/cluster/server-report.ts'
import {
  A,
  B,
  C,
  CLUSTER,
  configuredServer,
  D,
  following,
  freeTextReason,
  freeTextUnreachable,
  healthy,
  lost,
  member,
  ORDER,
  redis as redisOf,
  sentinel as sentinelOf,
} from '../../../../support/server/model/reports.ts'

const ips = [A, B, C, D] as const
const ip = fc.constantFrom(...ips)
const smallNumber = fc.nat(3)
/** Durations that include the decision thresholds, so that both sides of each are covered. */
const ms = fc.oneof(fc.constantFrom(0, 1499, 1500, 4000, 5000, 5001, 8000, 30_000), fc.nat(60_000))
const order = fc.oneof(
  { weight: 3, arbitrary: fc.constant(ORDER) },
  { weight: 2, arbitrary: fc.shuffledSubarray([...ips], { minLength: 3, maxLength: 3 }) },
)

/** An optional field. */
const maybe = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined, freq: 4 })

const redis: fc.Arbitrary<RedisReport> = fc
  .record({
    role: fc.constantFrom('master' as const, 'replica' as const),
    follows: maybe(ip),
    linkUp: fc.boolean(),
    everLinked: fc.boolean(),
    onlyTls: fc.constant(true),
    monitored: maybe(fc.record({ hosts: fc.constantFrom(0, 0, 1), devices: fc.constant(0) })),
    loading: fc.oneof({ weight: 5, arbitrary: fc.constant(false) }, fc.boolean()),
    syncing: fc.option(fc.nat(100), { nil: undefined, freq: 1 }),
    diskOk: fc.boolean(),
    offset: smallNumber,
    replicas: fc.uniqueArray(fc.record({ ip, lag: smallNumber, offset: smallNumber }), {
      selector: (r) => r.ip,
      maxLength: 3,
    }),
    minReplicas: fc.constantFrom(0, 1),
    priority: fc.constantFrom(1, 100),
    epoch: smallNumber,
    marker: smallNumber,
    markerTime: smallNumber,
    applied: smallNumber,
    clusterId: fc.constantFrom(CLUSTER, CLUSTER, ''),
    generation: smallNumber,
    servers: fc.oneof(order, fc.constant([])),
  })
  .map(clean) as fc.Arbitrary<RedisReport>

const sentinel = fc
  .record({
    master: ip,
    epoch: smallNumber,
    replicas: smallNumber,
    others: smallNumber,
    knows: fc.subarray([...ips]),
    quorum: fc.boolean(),
    noQuorumMs: ms,
    ownPriority: maybe(fc.constantFrom(1, 100)),
    tilt: fc.boolean(),
    onlyTls: fc.constant(true),
    failover: fc.oneof({ weight: 3, arbitrary: fc.constant(false) }, fc.boolean()),
    masterDown: fc.oneof({ weight: 3, arbitrary: fc.constant(false) }, fc.boolean()),
  })
  .map(clean)

const desired: fc.Arbitrary<DesiredClusterConfig> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.record({
      order,
      clusterId: fc.constantFrom(CLUSTER, CLUSTER, CLUSTER, 'other'),
      generation: smallNumber,
      formed: fc.constant(true),
    }),
  },
  {
    weight: 1,
    arbitrary: order.map((o) => ({ order: o, clusterId: '', generation: 0, formed: false })),
  },
)

/** A newer membership, as reported by a former peer. */
const newer: fc.Arbitrary<ClusterMembership> = fc.record({
  clusterId: fc.constant(CLUSTER),
  generation: smallNumber,
  order: fc.oneof(
    order,
    ip.map((item) => [item]),
  ),
})

const id = fc.constantFrom('p', 'q')
const proposal: fc.Arbitrary<ClusterChangeProposal> = fc.record({
  id,
  order,
  base: smallNumber,
  at: smallNumber,
})

/** Generates the optional fields of a report, with these probabilities in percent. */
function optionalFields(often: number, rarely: number) {
  const some = <T>(arbitrary: fc.Arbitrary<T>, share: number) =>
    fc.integer({ min: 1, max: 100 }).chain((n) => (n <= share ? arbitrary : fc.constant(undefined)))
  return fc.record({
    greets: some(fc.subarray([D]), often),
    voted: some(smallNumber, often),
    desired: some(desired, often),
    proposal: some(proposal, often),
    refusal: some(fc.record({ id, reason: fc.constant(freeTextReason('no')) }), rarely),
    redis: some(redis, often),
    redisProblem: some(fc.constant('redis runs, but it does not answer'), rarely),
    sentinel: some(sentinel, often),
    sentinelProblem: some(fc.constant('it does not answer'), rarely),
  })
}

function report(of: string): fc.Arbitrary<ServerReport> {
  return optionalFields(80, 20).map(
    (all) => clean({ ...member(of, { desired: undefined }), ...clean(all) }) as ServerReport,
  )
}

const ready = {
  redis: following(A, { priority: 1 }),
  sentinel: sentinelOf(A, { ownPriority: 1 }),
}
const proposed = (list: readonly string[]) => ({ proposal: { id: 'r', order: list, base: 1, at: 0 } })
/** Typical cluster states, as the three servers report them. */
const typicalStates: readonly (readonly ServerReport[])[] = [
  healthy(A)(A),
  healthy(A, { [B]: ready, [C]: proposed([B, A, C]) })(A),
  healthy(A, { [B]: proposed([A, C, B]) })(A),
  ORDER.map((of) => configuredServer(of, ORDER)),
  ORDER.map((of) => member(of, { redis: redisOf() })),
  ORDER.map((of) =>
    member(of, of === A ? {} : { redis: lost(A), sentinel: sentinelOf(A, { masterDown: true }) }),
  ),
]

/** A typical state with random changes. */
const nearTypical: fc.Arbitrary<Map<string, PeerPollResult>> = fc
  .tuple(
    fc.constantFrom(...typicalStates),
    fc.tuple(optionalFields(8, 3), optionalFields(8, 3), optionalFields(8, 3)),
    fc.subarray([A, B, C], { minLength: 2 }),
    observation(D),
  )
  .map(([three, changes, answering, fourth]) => {
    const reports = three.map((item, i) => clean({ ...item, ...clean(changes[i]!) }) as ServerReport)
    const all = reports.map((item): [string, PeerPollResult] => [
      item.ip,
      answering.some((ip) => ip === item.ip)
        ? { report: item }
        : { unreachable: freeTextUnreachable('it does not answer') },
    ])
    return new Map<string, PeerPollResult>([...all, [D, fourth]])
  })

const peers = fc
  .tuple(...ips.map((of) => fc.tuple(fc.constant(of), observation(of), fc.boolean())))
  .map(
    (all) =>
      new Map(all.flatMap(([of, item, proposed]) => (proposed || of !== D ? [[of, item] as const] : []))),
  )

function observation(of: string): fc.Arbitrary<PeerPollResult> {
  return fc.oneof(
    { weight: 4, arbitrary: report(of).map((item) => ({ report: item })) },
    { weight: 1, arbitrary: fc.constant({ unreachable: freeTextUnreachable('it does not answer') }) },
    {
      weight: 1,
      arbitrary: newer.map((list) => ({ unreachable: freeTextUnreachable('it was replaced'), newer: list })),
    },
  )
}

/** Any view, reachable or not. The server may even be missing from its own list. */
export const anyView: fc.Arbitrary<ControlDecisionInput> = fc
  .record({
    self: fc.constantFrom(A, B, C),
    own: fc.tuple(report(A), report(B), report(C)),
    peers: fc.oneof({ weight: 1, arbitrary: peers }, { weight: 2, arbitrary: nearTypical }),
    leaderlessMs: ms,
    sinceLocalMasterDiedMs: maybe(ms),
    splitBrainMs: ms,
    sinceSentinelRestartMs: ms,
    restartedFor: fc.subarray([...ips]),
    wrongMasterMs: ms,
    sentinelDisagreesMs: ms,
    isConfigApplied: fc.boolean(),
  })
  .map(({ self, own: localReports, peers: all, ...rest }) => {
    const observed = all.get(self)!
    const mine = 'report' in observed ? observed.report : localReports.find((item) => item.ip === self)!
    const others = new Map([...all].filter(([of]) => of !== self))
    return clean({ self, mine, peers: others, ...rest }) as ControlDecisionInput
  })

/** Removes undefined fields, which real reports never have. */
function clean<T extends object>(record: T): T {
  return Object.fromEntries(Object.entries(record).filter(([, value]) => value !== undefined)) as T
}
