import { z } from 'zod'
import { MOST_HELD, type Policed } from '../cluster/connections.ts'
import {
  type ClusterList,
  MOST_LOGGED_OUT,
  type Proposal,
  type RedisReport,
  type SentinelReport,
  type ServerReport,
} from '../cluster/report.ts'
import { backupsSchema } from '../cluster/view.ts'
import { name, text as sentence } from '../messages/catalog.ts'
import { type Reason, reasons } from '../messages/controller-reasons.ts'
import { anything, counter, type Every, id, ip, known, order, servers } from './primitives.ts'
import { PROTOCOL, resolveProtocol } from './version.ts'

/** The report of a server (report.ts) as it goes over the wire, also to and from other versions. */

/**
 * What a server of another version says in a sentence only, or with a code that is not known here, is known
 * by it, or stays it.
 */
function heard({ sentence, reason }: { sentence: string; reason?: unknown }): Reason {
  const known = reasons.schema.safeParse(reason)
  return known.data ?? reasons.ofWords(sentence) ?? reasons.of('said', { sentence })
}

const proposal = z.object({
  id,
  order,
  base: counter,
  at: z.number(),
  restore: z.exactOptional(sentence),
  cancelled: z.exactOptional(ip),
} satisfies Every<Proposal>) satisfies z.ZodType<Proposal>

const clusterList = z.object({
  clusterId: z.string().max(100),
  generation: counter,
  order,
}) satisfies z.ZodType<ClusterList>

/** A server tells one list of the cluster that it is in, and one of the cluster that ended there. */
export const lists = z.array(clusterList).max(8)

const load = z.object({
  memoryUsed: z.number(),
  memoryMax: z.number(),
  aofBytes: z.number(),
  diskFree: z.number(),
  diskTotal: z.number(),
  connections: z.number(),
} satisfies Every<NonNullable<RedisReport['load']>>)

const redis = z.object({
  role: z.enum(['master', 'replica']),
  follows: z.exactOptional(name),
  linkUp: z.boolean(),
  everLinked: z.boolean(),
  silentSeconds: z.exactOptional(z.number()),
  lost: z.exactOptional(known('refuses', 'silent')),
  loading: z.boolean(),
  closed: z.exactOptional(z.boolean()),
  letsFormerIn: z.exactOptional(z.boolean()),
  syncing: z.exactOptional(z.number()),
  offset: z.number(),
  load: z.exactOptional(load),
  replicas: z.array(z.object({ ip: name, lag: z.number(), offset: z.number() })).max(50),
  minReplicas: z.number(),
  epoch: counter,
  marker: counter,
  applied: counter,
  markerTime: z.number(),
  clusterId: z.string().max(100),
  generation: counter,
  servers,
  priority: z.number(),
  tls: z.exactOptional(z.boolean()),
  onlyTls: z.exactOptional(z.boolean()),
  clearText: z.exactOptional(known('refused')),
  certificates: z.exactOptional(z.string().max(2000)),
  staged: z.exactOptional(z.object({ id, ready: z.boolean(), fenced: z.boolean(), at: z.number() })),
  restored: z.exactOptional(z.object({ id, time: z.number(), name: sentence })),
  diskOk: z.boolean(),
  memoryFull: z.exactOptional(z.boolean()),
  filled: z.exactOptional(
    z.object({ taken: z.number(), most: z.number(), log: z.number(), stats: z.number() }),
  ),
} satisfies Every<RedisReport>)

const sentinel = z.object({
  master: name,
  epoch: counter,
  replicas: z.number(),
  others: z.number(),
  knows: z.array(name).max(100),
  quorum: z.boolean(),
  noQuorumMs: z.number(),
  ownPriority: z.exactOptional(z.number()),
  slow: z.exactOptional(z.boolean()),
  tilt: z.boolean(),
  failover: z.boolean(),
  masterDown: z.boolean(),
  onlyTls: z.exactOptional(z.boolean()),
} satisfies Every<SentinelReport>)

const refusal = z
  .object({ id, sentence, reason: anything })
  .transform(({ id, ...said }) => ({ id, reason: heard(said) }))

const policed = z.object({
  held: z.array(ip).max(MOST_HELD),
  off: z.exactOptional(sentence),
} satisfies Every<Policed>)

const fields = z.object({
  ip,
  version: name,
  protocol: anything,
  fingerprint: name,
  certificate: z.exactOptional(z.string().max(4000)),
  doorFingerprint: z.exactOptional(name),
  clock: z.exactOptional(z.number()),
  desired: z.exactOptional(
    z.object({ order, clusterId: z.string().max(100), generation: counter, formed: z.boolean() }),
  ),
  doing: sentence,
  proposal: z.exactOptional(proposal),
  refusal: z.exactOptional(refusal),
  aside: z.exactOptional(z.object({ id, done: z.boolean(), problem: z.exactOptional(sentence) })),
  stepsDown: z.exactOptional(z.object({ to: z.exactOptional(ip) })),
  greets: z.array(ip).max(10),
  left: z.exactOptional(clusterList),
  voted: counter,
  redis: z.exactOptional(redis),
  redisProblem: z.exactOptional(sentence),
  sentinel: z.exactOptional(sentinel),
  sentinelProblem: z.exactOptional(sentence),
  outdated: z.exactOptional(
    z
      .array(known('redis', 'sentinel'))
      .max(10)
      .transform((all) => all.filter((one) => one !== undefined)),
  ),
  notifierSilentSeconds: z.exactOptional(z.number()),
  refuses: z.exactOptional(known('redis', 'sentinel')),
  policed: z.exactOptional(policed),
  backups: z.exactOptional(backupsSchema),
  loggedOut: z.exactOptional(
    z.array(z.object({ id: z.string().max(100), until: z.number() })).max(MOST_LOGGED_OUT),
  ),
} satisfies Every<ServerReport>)

/** `doing` is a sentence on the wire, for former versions; `reason` beside it is the same as a value. */
export const report = fields
  .extend({ reason: anything, ownAdmin: z.exactOptional(z.boolean()) })
  .transform(({ doing, reason, protocol, ownAdmin, ...rest }) => ({
    ...rest,
    protocol: resolveProtocol(protocol, ownAdmin === true),
    doing: heard({ sentence: doing, reason }),
  })) satisfies z.ZodType<ServerReport>

/** A report as it goes over the wire, and as it is shown in JSON. */
export function reportOnWire({ doing, refusal, ...rest }: ServerReport): object {
  return {
    ...rest,
    // Protocol 2 servers treat a peer without `ownAdmin` as protocol 1.
    ...(rest.protocol >= PROTOCOL.localAdministration ? { ownAdmin: true } : {}),
    doing: reasons.words(doing),
    reason: doing,
    ...(refusal
      ? { refusal: { id: refusal.id, sentence: reasons.words(refusal.reason), reason: refusal.reason } }
      : {}),
  }
}
