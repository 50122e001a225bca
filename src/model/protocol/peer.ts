import { z } from 'zod'
import { FINGERPRINT_PATTERN } from '../../text/net/fingerprint.ts'
import { type DeliveryRecord, type Event, SEVERITIES } from '../events/notifications.ts'
import { safeName, safeText as sentence } from '../messages/catalog.ts'
import { counterSchema, idSchema, ipv4Schema, type SchemaShape } from '../schemas.ts'
import { TOKEN_NAME_PATTERN, TOKEN_OUTCOMES, type TokenEdit } from '../settings/api-token.ts'
import { ENROLLMENT_MODES, type EnrollmentEdit, type EnrollmentOutcome } from '../settings/enrollment.ts'
import { type LimitEdit, type LimitName, limitNames, MAX_LIMIT_VALUE } from '../settings/limits.ts'
import { MIN_VALIDATION_INTERVAL_MS } from '../settings/validation.ts'
import { serverReportSchema } from './peer-report.ts'
import { STAGE_STEPS, STAGE_WRITE_COMMANDS } from './restore-stage.ts'

/**
 * What servers say to each other on port 9001, and how much of it. A server of another version may say more
 * than this one knows: it leaves that out. An answer that lacks something, has it of another kind, or is too
 * large does not count.
 */

/** Where the cts-auths of a cluster speak to each other: mutual TLS. */
export const PEER_PORT = 9001

/**
 * The header of every answer with which a server tells another, whose certificate is the pinned one, the
 * lists of clusters that this one is in no more (JSON): for a member that was away when it was replaced, or
 * when HA was turned off.
 */
export const MEMBERSHIPS_HEADER = 'x-netq-lists'

/** What an event says: a line that is shown, written to a file and sent on. */
const line = z.string().max(8000)

const event = z.object({
  id: z.string().max(200),
  time: z.number(),
  hostname: safeName,
  type: safeName,
  severity: z.enum(SEVERITIES),
  message: line,
  subject: line,
  recovers: z.boolean(),
} satisfies SchemaShape<Event>) satisfies z.ZodType<Event>

const deliveryRecord = z.object({
  time: z.number(),
  integration: line,
  filter: line,
  outcome: z.enum(['sent', 'refused', 'silenced']),
  tries: counterSchema,
  problem: z.exactOptional(line),
  event,
} satisfies SchemaShape<DeliveryRecord>) satisfies z.ZodType<DeliveryRecord>

/** Hosts that a master is asked to remove at a time, at most. */
export const MAX_HOSTS_PER_REQUEST = 200
/** Records of what was sent that are told at once, at most. */
export const MAX_RECORDS_PER_REQUEST = 50
/**
 * The settings of the notifier, in characters, at most: a hundred receivers with all their filters have some
 * 50,000.
 */
const MAX_NOTIFIER_SETTINGS_CHARS = 1_000_000
/** The most that a question or an answer about the notifier may have: JSON in JSON doubles some of it. */
export const MAX_NOTIFIER_BODY_BYTES = 4_000_000

/** The most that a report, or any answer but those with samples, may have; a report has 3 kB. */
export const MAX_PEER_RESPONSE_BYTES = 256_000
/** The same for samples: a minute of 1,000 agents with 48 interfaces has 40 MB. */
export const MAX_SAMPLES_BODY_BYTES = 128_000_000

/** What checks judge by: a blueprint, or the checks of a server, in characters at most. */
export const MAX_CHECK_INPUT_CHARS = 1_000_000

/**
 * The same for the past: a portion has some 1.5 MB, and more only where one host has very many rows.
 */
export const MAX_HISTORY_BODY_BYTES = 64_000_000
/** Parts of the past in one answer, at most. */
const MAX_CHUNKS_PER_RESPONSE = 20_000

/** A moment, in ms since the epoch, as is usual in the past. */
const timestamp = z.int().min(0)
/** Where a portion of the past ends; without `ms` at the end of the table. */
const hostTable = z.object({ host: z.string().max(253), table: z.string().max(100) })
const corruptRanges = z
  .array(hostTable.extend({ from: timestamp, until: timestamp }))
  .max(1000)
  .readonly()
const historyCursor = hostTable.extend({ ms: z.exactOptional(timestamp) })

/** Host names that servers speak of at a time. */
const hostNames = z.array(z.string().max(253)).max(MAX_HOSTS_PER_REQUEST)

/** What is kept of a token. */
const storedToken = z.object({
  name: z.string().regex(TOKEN_NAME_PATTERN),
  created: z.number(),
  by: sentence,
})

/** Each answer by its question. */
export const peerResponseSchemas = {
  report: serverReportSchema,
  join: z.object({ key: z.string().regex(/^[0-9a-f]{64}$/) }),
  vote: z.object({ granted: z.boolean() }),
  done: z.object({}),
  /**
   * The settings as they are now; or that they are others than those that were to be changed; or that it is
   * done.
   */
  notifier: z.union([
    z.object({ version: counterSchema, text: z.string().max(MAX_NOTIFIER_SETTINGS_CHARS) }),
    z.object({ stale: sentence }),
    z.object({ recorded: z.literal(true) }),
  ]),
  /** Those that were removed, and those whose agents were heard meanwhile. */
  decommission: z.object({ gone: hostNames, heard: hostNames }),
  token: z.object({ outcome: z.enum(TOKEN_OUTCOMES) }),
  enrolment: z.object({
    outcome: z.enum(TOKEN_OUTCOMES),
    changed: hostNames,
  }) satisfies z.ZodType<EnrollmentOutcome>,
  stats: z.union([
    z.object({
      points: z
        .array(
          z
            .string()
            .max(4096)
            .regex(/^[^\r\n]*$/),
        )
        .max(1_000_000),
    }),
    z.object({ counts: z.array(z.tuple([z.int(), z.int()])).max(100_000), upTo: z.number() }),
  ]),
  /** Of which time a server knows the past; or a portion of it, in pieces as they are kept (base64). */
  past: z.union([
    z.object({
      begin: timestamp,
      settled: z.int(),
      restoredUntil: z.exactOptional(timestamp),
      gaps: z
        .array(z.object({ from: timestamp, until: timestamp }))
        .max(1000)
        .readonly(),
      shortened: z
        .array(z.object({ host: z.string().max(253), since: timestamp }))
        .max(100_000)
        .readonly(),
      tables: z
        .array(z.object({ table: safeName, since: timestamp }))
        .max(100)
        .readonly(),
      damages: corruptRanges,
    }),
    z.object({
      parts: z
        .array(
          historyCursor.required().extend({
            bytes: z
              .string()
              .max(MAX_HISTORY_BODY_BYTES)
              .regex(/^[\w+/=]*$/),
          }),
        )
        .max(MAX_CHUNKS_PER_RESPONSE),
      damages: corruptRanges,
      next: z.exactOptional(historyCursor),
    }),
  ]),
}

/** Each question that says anything. */
export const peerRequestSchemas = {
  vote: z.object({ epoch: counterSchema }),
  /** Build f0105f5 sends no epoch. */
  failover: z.object({ epoch: counterSchema.default(0) }),
  cancel: z.object({ id: idSchema }),
  trust: z.object({ server: ipv4Schema, fingerprint: z.string().regex(FINGERPRINT_PATTERN) }),
  takeOver: z.object({ offset: z.int().min(0) }),
  renewSentinel: z.object({ master: ipv4Schema, epoch: counterSchema }),
  /** Bytes of what is staged are written as the characters of the same numbers. */
  stage: z.union([
    z.object({ step: z.enum(STAGE_STEPS), id: idSchema }),
    z.object({
      writes: z.array(z.tuple([z.enum(STAGE_WRITE_COMMANDS), z.string()], z.string())).max(100_000),
    }),
  ]),
  /** What is read and written in the store of the master for the notifiers of all servers. */
  notifier: z.discriminatedUnion('do', [
    z.object({ do: z.literal('settings') }),
    z.object({
      do: z.literal('publish'),
      version: counterSchema,
      text: z.string().max(MAX_NOTIFIER_SETTINGS_CHARS),
    }),
    z.object({ do: z.literal('record'), records: z.array(deliveryRecord).max(MAX_RECORDS_PER_REQUEST) }),
  ]),
  decommission: z.object({ hosts: hostNames, thoughHeard: z.exactOptional(z.boolean()) }),
  limit: z.object({
    name: z.enum(limitNames as [LimitName, ...LimitName[]]),
    amount: z.exactOptional(z.int().min(1).max(MAX_LIMIT_VALUE)),
    table: z.exactOptional(z.string().regex(/^[a-z-]{1,40}$/)),
  }) satisfies z.ZodType<LimitEdit>,
  clearText: z.object({ refused: z.boolean() }),
  token: z.union([
    z.object({
      do: z.literal('add'),
      digest: z.string().regex(/^[0-9a-f]{64}$/),
      token: storedToken,
    }),
    z.object({ do: z.literal('del'), name: z.string().max(100) }),
    z.object({ do: z.literal('add-moment'), moment: storedToken.extend({ time: z.int() }) }),
    z.object({ do: z.literal('del-moment'), name: z.string().max(100) }),
    z.object({
      do: z.literal('add-suppression'),
      suppression: storedToken.extend({
        check: z.string().max(40),
        tests: z.exactOptional(z.string().max(253)),
        hostname: z.exactOptional(z.string().max(253)),
        about: z.exactOptional(z.string().max(253)),
        until: z.exactOptional(z.int()),
      }),
    }),
    z.object({ do: z.literal('del-suppression'), name: z.string().max(100) }),
    z.object({
      do: z.literal('add-validation'),
      validation: storedToken.extend({
        check: z.string().max(40),
        every: z.int().min(MIN_VALIDATION_INTERVAL_MS),
        args: z.record(z.string().max(40), z.union([z.literal(true), z.string().max(1000)])),
      }),
    }),
    z.object({ do: z.literal('del-validation'), name: z.string().max(100) }),
    z.object({
      do: z.literal('set-basis'),
      name: z.string().max(100),
      text: z.string().max(MAX_CHECK_INPUT_CHARS),
    }),
  ]) satisfies z.ZodType<TokenEdit>,
  enrolment: z.discriminatedUnion('do', [
    z.object({ do: z.literal('choose'), choice: z.enum(ENROLLMENT_MODES) }),
    z.object({
      do: z.literal('accept'),
      agents: z
        .array(z.object({ host: z.string().max(253), digest: z.string().regex(/^(-|[0-9a-f]{16,40})$/) }))
        .max(MAX_HOSTS_PER_REQUEST),
    }),
    z.object({ do: z.literal('add'), digest: z.string().regex(/^[0-9a-f]{40}$/), token: storedToken }),
    z.object({ do: z.literal('del'), name: z.string().max(100) }),
  ]) satisfies z.ZodType<EnrollmentEdit>,
  stats: z.object({ what: z.enum(['holding', 'points']), from: z.int(), to: z.int() }),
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

/** Hosts that are to be removed, and whether also those that are heard. */
export type DecommissionPeerRequest = z.infer<typeof peerRequestSchemas.decommission>
/** What became of hosts that were to be removed; one that is not known is in neither. */
export type DecommissionPeerResponse = z.infer<typeof peerResponseSchemas.decommission>
export type NotifierPeerRequest = z.infer<typeof peerRequestSchemas.notifier>
export type NotifierPeerResponse = z.infer<typeof peerResponseSchemas.notifier>
export type HistoryPeerRequest = z.infer<typeof peerRequestSchemas.past>
export type HistoryPeerResponse = z.infer<typeof peerResponseSchemas.past>
export type StagePeerRequest = z.infer<typeof peerRequestSchemas.stage>
/**
 * The most of a backup that is staged at once: an entry of the log is 1 MiB with the rows before it, and more
 * as JSON.
 */
export const MAX_STAGE_BODY_BYTES = 64_000_000
