import { z } from 'zod'
import { MAX_THROTTLED_ADDRESSES, type PolicingStatus } from '../cluster/connections.ts'
import {
  type ClusterMembership,
  MAX_REVOKED_SESSIONS,
  type Proposal,
  type RedisReport,
  type SentinelReport,
  type ServerReport,
} from '../cluster/report.ts'
import { backupStatusSchema } from '../cluster/view.ts'
import { type ControllerReason, controllerReasons } from '../messages/controller-reasons.ts'
import {
  counterSchema,
  idSchema,
  ipv4Schema,
  lenientEnum,
  type SchemaShape,
  safeName,
  safeText as sentence,
  serverListSchema,
  serverOrderSchema,
  uncheckedField,
} from '../schemas.ts'
import { formatLegacyReason, parseLegacyReason } from './legacy-reasons.ts'
import { PROTOCOL, resolveProtocol } from './version.ts'

/** The wire format of a server report (cluster/report.ts), compatible with other versions. */

/** Decodes a reason, falling back to its text if the peer sent no code or an unknown one. */
function decodeReason({ sentence, reason }: { sentence: string; reason?: unknown }): ControllerReason {
  const parsed = controllerReasons.schema.safeParse(reason)
  return parsed.data ?? parseLegacyReason(sentence)
}

const proposal = z.object({
  id: idSchema,
  order: serverOrderSchema,
  base: counterSchema,
  at: z.number(),
  restore: z.exactOptional(sentence),
  cancelled: z.exactOptional(ipv4Schema),
} satisfies SchemaShape<Proposal>) satisfies z.ZodType<Proposal>

const membership = z.object({
  clusterId: z.string().max(100),
  generation: counterSchema,
  order: serverOrderSchema,
}) satisfies z.ZodType<ClusterMembership>

/** A server sends at most the list of its current cluster and that of a cluster dissolved on it. */
export const membershipListSchema = z.array(membership).max(8)

const load = z.object({
  memoryUsed: z.number(),
  memoryMax: z.number(),
  aofBytes: z.number(),
  diskFree: z.number(),
  diskTotal: z.number(),
  connections: z.number(),
} satisfies SchemaShape<NonNullable<RedisReport['load']>>)

const redis = z.object({
  role: z.enum(['master', 'replica']),
  follows: z.exactOptional(safeName),
  linkUp: z.boolean(),
  everLinked: z.boolean(),
  silentSeconds: z.exactOptional(z.number()),
  lost: z.exactOptional(lenientEnum('refuses', 'silent')),
  loading: z.boolean(),
  closed: z.exactOptional(z.boolean()),
  letsFormerIn: z.exactOptional(z.boolean()),
  syncing: z.exactOptional(z.number()),
  offset: z.number(),
  load: z.exactOptional(load),
  replicas: z.array(z.object({ ip: safeName, lag: z.number(), offset: z.number() })).max(50),
  minReplicas: z.number(),
  epoch: counterSchema,
  marker: counterSchema,
  applied: counterSchema,
  markerTime: z.number(),
  clusterId: z.string().max(100),
  generation: counterSchema,
  servers: serverListSchema,
  priority: z.number(),
  tls: z.exactOptional(z.boolean()),
  onlyTls: z.exactOptional(z.boolean()),
  clearText: z.exactOptional(lenientEnum('refused')),
  certificates: z.exactOptional(z.string().max(2000)),
  staged: z.exactOptional(
    z.object({ id: idSchema, ready: z.boolean(), fenced: z.boolean(), at: z.number() }),
  ),
  restored: z.exactOptional(z.object({ id: idSchema, time: z.number(), name: sentence })),
  diskOk: z.boolean(),
  memoryFull: z.exactOptional(z.boolean()),
  filled: z.exactOptional(
    z.object({ taken: z.number(), most: z.number(), log: z.number(), stats: z.number() }),
  ),
} satisfies SchemaShape<RedisReport>)

const sentinel = z.object({
  master: safeName,
  epoch: counterSchema,
  replicas: z.number(),
  others: z.number(),
  knows: z.array(safeName).max(100),
  quorum: z.boolean(),
  noQuorumMs: z.number(),
  ownPriority: z.exactOptional(z.number()),
  slow: z.exactOptional(z.boolean()),
  tilt: z.boolean(),
  failover: z.boolean(),
  masterDown: z.boolean(),
  onlyTls: z.exactOptional(z.boolean()),
} satisfies SchemaShape<SentinelReport>)

const refusal = z
  .object({ id: idSchema, sentence, reason: uncheckedField })
  .transform(({ id, ...encoded }) => ({ id, reason: decodeReason(encoded) }))

const policed = z.object({
  held: z.array(ipv4Schema).max(MAX_THROTTLED_ADDRESSES),
  off: z.exactOptional(sentence),
} satisfies SchemaShape<PolicingStatus>)

const fields = z.object({
  ip: ipv4Schema,
  version: safeName,
  protocol: uncheckedField,
  fingerprint: safeName,
  certificate: z.exactOptional(z.string().max(4000)),
  doorFingerprint: z.exactOptional(safeName),
  clock: z.exactOptional(z.number()),
  desired: z.exactOptional(
    z.object({
      order: serverOrderSchema,
      clusterId: z.string().max(100),
      generation: counterSchema,
      formed: z.boolean(),
    }),
  ),
  doing: sentence,
  proposal: z.exactOptional(proposal),
  refusal: z.exactOptional(refusal),
  aside: z.exactOptional(z.object({ id: idSchema, done: z.boolean(), problem: z.exactOptional(sentence) })),
  stepsDown: z.exactOptional(z.object({ to: z.exactOptional(ipv4Schema) })),
  greets: z.array(ipv4Schema).max(10),
  left: z.exactOptional(membership),
  voted: counterSchema,
  redis: z.exactOptional(redis),
  redisProblem: z.exactOptional(sentence),
  sentinel: z.exactOptional(sentinel),
  sentinelProblem: z.exactOptional(sentence),
  outdated: z.exactOptional(
    z
      .array(lenientEnum('redis', 'sentinel'))
      .max(10)
      .transform((processes) => processes.filter((process) => process !== undefined)),
  ),
  notifierSilentSeconds: z.exactOptional(z.number()),
  refuses: z.exactOptional(lenientEnum('redis', 'sentinel')),
  policed: z.exactOptional(policed),
  backups: z.exactOptional(backupStatusSchema),
  loggedOut: z.exactOptional(
    z.array(z.object({ id: z.string().max(100), until: z.number() })).max(MAX_REVOKED_SESSIONS),
  ),
} satisfies SchemaShape<ServerReport>)

/** On the wire `doing` is text, for older versions, and `reason` has the same information as a value. */
export const serverReportSchema = fields
  .extend({ reason: uncheckedField, ownAdmin: z.exactOptional(z.boolean()) })
  .transform(({ doing, reason, protocol, ownAdmin, ...rest }) => ({
    ...rest,
    protocol: resolveProtocol(protocol, ownAdmin === true),
    doing: decodeReason({ sentence: doing, reason }),
  })) satisfies z.ZodType<ServerReport>

/** Encodes a report for peers and for JSON output. */
export function encodeServerReport({ doing, refusal, ...rest }: ServerReport): object {
  return {
    ...rest,
    // Protocol 2 servers treat a peer without `ownAdmin` as protocol 1.
    ...(rest.protocol >= PROTOCOL.localAdministration ? { ownAdmin: true } : {}),
    doing: formatLegacyReason(doing),
    reason: doing,
    ...(refusal
      ? {
          refusal: {
            id: refusal.id,
            sentence: controllerReasons.format(refusal.reason),
            reason: refusal.reason,
          },
        }
      : {}),
  }
}
