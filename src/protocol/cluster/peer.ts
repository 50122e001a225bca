import { z } from 'zod'
import { FINGERPRINT_PATTERN } from '../../base/text/net/fingerprint.ts'
import { type DeliveryRecord, SEVERITIES } from '../alerts/notifications.ts'
import {
  counterSchema,
  idSchema,
  ipSchema,
  type SchemaShape,
  safeNameSchema,
  safeTextSchema,
} from '../values/schemas.ts'
import { reportEnvelopeSchema } from './peer-report.ts'
import { RESTORE_STAGING_STEPS, STAGING_REDIS_COMMANDS } from './restore-staging.ts'

/**
 * The schemas and size limits of the messages between servers. Unknown fields from other versions are
 * dropped. A response that is too large, or has missing or mistyped fields, is rejected.
 */

/** The port on which cts-auth serves its peers, over mutual TLS. */
export const PEER_PORT = 9001

/**
 * The response header that tells a peer with a pinned certificate about the server lists that exclude it, as
 * JSON. This is how a server learns that it was replaced, or that HA was turned off, while it was down.
 */
export const MEMBERSHIPS_HEADER = 'x-netq-lists'
/** Request header with the sender's announced address, which NAT may hide. */
export const SENDER_HEADER = 'netq-sender'

/** Single-line text from an event, which is displayed, logged and forwarded. */
const line = z.string().max(8000)

const event = z.object({
  id: z.string().max(200),
  time: z.number(),
  hostname: safeNameSchema,
  type: safeNameSchema,
  severity: z.enum(SEVERITIES),
  message: line,
  subject: line,
  recovers: z.boolean(),
} satisfies SchemaShape<DeliveryRecord['event']>) satisfies z.ZodType<DeliveryRecord['event']>

const deliveryRecord = z.object({
  time: z.number(),
  integration: line,
  filter: line,
  outcome: z.enum(['sent', 'refused', 'silenced', 'missed']),
  tries: counterSchema,
  problem: z.exactOptional(line),
  event,
} satisfies SchemaShape<DeliveryRecord>) satisfies z.ZodType<DeliveryRecord>

export const MAX_HOSTS_PER_REQUEST = 200
/** The maximum number of delivery records in one request. */
export const MAX_RECORDS_PER_REQUEST = 50
/** For scale: a hundred receivers with their filters take about 50,000 characters. */
export const MAX_NOTIFIER_SETTINGS_CHARS = 1_000_000
/** Leaves room for the escaping of JSON nested in JSON, which can double its size. */
export const MAX_NOTIFIER_BODY_BYTES = 4_000_000

/** The default response limit. A report is about 3 kB. */
export const MAX_PEER_RESPONSE_BYTES = 256_000
/** One minute of samples from 1,000 agents with 48 interfaces each is 40 MB. */
export const MAX_SAMPLES_BODY_BYTES = 128_000_000

/** Limits one staging request. A log entry can be 1 MiB plus its previous rows, and larger as JSON. */
export const MAX_RESTORE_STAGING_BODY_BYTES = 64_000_000

/** A page of history is about 1.5 MB, and larger only if a host has very many rows. */
export const MAX_HISTORY_BODY_BYTES = 64_000_000
const MAX_CHUNKS_PER_RESPONSE = 20_000

const readonlyList = <T extends z.ZodType>(item: T, maxItems: number) =>
  z.array(item).max(maxItems).readonly()

/** In epoch milliseconds. */
const timestamp = z.int().min(0)
/** Identifies one host's table. In a cursor, an absent `ms` means the end of that table. */
const hostTable = z.object({ host: z.string().max(253), table: z.string().max(100) })
const corruptRanges = readonlyList(hostTable.extend({ from: timestamp, until: timestamp }), 1000)
const historyCursor = hostTable.extend({ ms: z.exactOptional(timestamp) })
const base64Chunk = z
  .string()
  .max(MAX_HISTORY_BODY_BYTES)
  .regex(/^[\w+/=]*$/)
export const MAX_POINT_CHARS = 4096
const samplePoint = z
  .string()
  .max(MAX_POINT_CHARS)
  .regex(/^[^\r\n]*$/)
const hostNames = z.array(z.string().max(253)).max(MAX_HOSTS_PER_REQUEST)

const clusterKey = z.string().regex(/^[0-9a-f]{64}$/)
const keyringEntry = z.object({
  key: clusterKey,
  serial: counterSchema,
  createdAt: z.exactOptional(timestamp),
})
const keyring = z.object({
  active: keyringEntry,
  next: z.exactOptional(keyringEntry),
  previous: z.exactOptional(clusterKey),
})

export const peerResponseSchemas = {
  acceptLoss: z.object({ archive: z.exactOptional(safeTextSchema) }),
  report: reportEnvelopeSchema,
  /** `key` is the cluster's first key. */
  join: z.object({ key: clusterKey, keyring }),
  vote: z.object({ granted: z.boolean() }),
  done: z.object({}),
  health: z.object({ isLoaded: z.boolean(), acceptsWrites: z.boolean() }),
  /** The current settings, a version conflict, or an acknowledgment. */
  notifier: z.union([
    z.object({ version: counterSchema, text: z.string().max(MAX_NOTIFIER_SETTINGS_CHARS) }),
    z.object({ stale: safeTextSchema }),
    z.object({ recorded: z.literal(true) }),
  ]),
  /** `gone` were removed; `heard` were kept because their agents reported in the meantime. */
  decommission: z.object({ gone: hostNames, heard: hostNames }),
  stats: z.union([
    z.object({ points: z.array(samplePoint).max(1_000_000) }),
    z.object({
      counts: z.array(z.tuple([z.int(), z.int()])).max(100_000),
      upTo: z.number(),
      /** Repeats `gauges` of the request. Without it, release 0.5.0 ignores the counts of gauges. */
      gauges: z.exactOptional(z.boolean()),
    }),
  ]),
  /** The time range that a server has history for, or a page of stored chunks in base64. */
  past: z.union([
    z.object({
      begin: timestamp,
      settled: z.int(),
      restoredUntil: z.exactOptional(timestamp),
      gaps: readonlyList(z.object({ from: timestamp, until: timestamp }), 1000),
      shortened: readonlyList(z.object({ host: z.string().max(253), since: timestamp }), 100_000),
      tables: readonlyList(z.object({ table: safeNameSchema, since: timestamp }), 100),
      damages: corruptRanges,
    }),
    z.object({
      parts: z.array(historyCursor.required().extend({ bytes: base64Chunk })).max(MAX_CHUNKS_PER_RESPONSE),
      damages: corruptRanges,
      next: z.exactOptional(historyCursor),
    }),
  ]),
}

/** The schemas of the peer requests that have a body. */
export const peerRequestSchemas = {
  /** Release 0.5.0 shares a rotated key only with a server that states its protocol. */
  join: z.object({ protocol: counterSchema }),
  vote: z.object({ epoch: counterSchema }),
  failover: z.object({ epoch: counterSchema }),
  cancel: z.object({ id: idSchema }),
  trust: z.object({ server: ipSchema, fingerprint: z.string().regex(FINGERPRINT_PATTERN) }),
  takeOver: z.object({ offset: z.int().min(0) }),
  /** A point in Redis' replication stream. */
  flush: z.object({ replid: z.string().regex(/^[0-9a-f]{40}$/), offset: z.int().min(0) }),
  renewSentinel: z.object({ master: ipSchema, epoch: counterSchema }),
  /** Staged binary data is encoded as latin1, one character per byte. */
  stage: z.union([
    z.object({ step: z.enum(RESTORE_STAGING_STEPS), id: idSchema }),
    z.object({
      writes: z.array(z.tuple([z.enum(STAGING_REDIS_COMMANDS), z.string()], z.string())).max(100_000),
      id: idSchema,
    }),
  ]),
  /** Notifier reads and writes that a replica forwards to the master's store. */
  notifier: z.discriminatedUnion('do', [
    z.object({ do: z.literal('settings') }),
    z.object({
      // Only until the store's migration.
      do: z.literal('publish'),
      version: counterSchema,
      text: z.string().max(MAX_NOTIFIER_SETTINGS_CHARS),
    }),
    z.object({ do: z.literal('record'), records: z.array(deliveryRecord).max(MAX_RECORDS_PER_REQUEST) }),
  ]),
  decommission: z.object({ hosts: hostNames, thoughHeard: z.exactOptional(z.boolean()) }),
  stats: z.object({
    what: z.enum(['holding', 'points']),
    from: z.int(),
    to: z.int(),
    /** Selects resources and optics instead of interface counters. */
    gauges: z.exactOptional(z.boolean()),
  }),
  past: z.discriminatedUnion('what', [
    z.object({ what: z.literal('span') }),
    z.object({
      what: z.literal('parts'),
      from: timestamp,
      until: timestamp,
      after: z.exactOptional(historyCursor),
      only: z.exactOptional(hostTable),
    }),
  ]),
}

/** The hosts to remove. `thoughHeard` also removes hosts whose agents are still reporting. */
export type DecommissionPeerRequest = z.infer<typeof peerRequestSchemas.decommission>
/** An unknown host appears in neither list. */
export type DecommissionPeerResponse = z.infer<typeof peerResponseSchemas.decommission>
export type MemberHealth = z.infer<typeof peerResponseSchemas.health>
export type SharedKeys = z.infer<typeof peerResponseSchemas.join>
export type SharedKeyring = z.infer<typeof keyring>
export type ReplicationPosition = z.infer<typeof peerRequestSchemas.flush>
export type NotifierPeerRequest = z.infer<typeof peerRequestSchemas.notifier>
export type NotifierPeerResponse = z.infer<typeof peerResponseSchemas.notifier>
export type HistoryPeerRequest = z.infer<typeof peerRequestSchemas.past>
export type HistoryPeerResponse = z.infer<typeof peerResponseSchemas.past>
export type RestoreStagingPeerRequest = z.infer<typeof peerRequestSchemas.stage>
