import { z } from 'zod'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { isNodePattern } from '../../base/text/net/node-selector.ts'
import { DURATION_EXAMPLES, isSnapshotName, parseDuration } from '../../base/text/parse/time.ts'
import { commentSchema } from '../alerts/acknowledgment.ts'
import { ApiError, apiErrors } from '../messages/errors.ts'
import { safeTextSchema } from '../values/schemas.ts'
import { findPatternProblem } from './patterns.ts'
import { DEFAULT_END_TIMEOUT_MS, DEFAULT_SETTLE_MS } from './report.ts'
import { gateReportSchema } from './report-schema.ts'

export const MAX_PATTERNS = 100
/** The removal of further addresses, or of further rows with events, has to be accepted by hand. */
export const MAX_DECLARED_ROWS = 1000
const MAX_DURATION_MS = 7 * 86_400_000

const name = z
  .string()
  .refine(
    isSnapshotName,
    'must be 1 to 64 letters, digits, dots, dashes or underscores, must start with a letter, and cannot be `now`',
  )
const duration = z
  .string()
  .max(100)
  .transform((text) => parseDuration(text) ?? 0)
  .refine(
    (ms) => ms >= 1000 && ms <= MAX_DURATION_MS,
    `must be a duration from 1s to 1w: ${DURATION_EXAMPLES}`,
  )
const pattern = z
  .string()
  .max(200)
  .superRefine((text, context) => {
    const message = findPatternProblem(text)
    if (message) context.addIssue({ code: 'custom', message })
  })
const patterns = z.array(pattern).max(MAX_PATTERNS).default([])

export const beginRequestSchema = z
  .strictObject({
    name,
    nodes: z
      .string()
      .max(1000)
      .refine(
        (text) => text.split(',').every(isNodePattern),
        'must be hostnames, wildcards or labels, such as leaf01,spine*',
      )
      .optional(),
    silence: duration.optional(),
    expect: patterns,
    ignore: patterns,
    comment: commentSchema.optional(),
  })
  .refine(({ nodes, silence }) => nodes || !silence, '`silence` needs `nodes`')

export const endRequestSchema = z
  .strictObject({
    name,
    expect: patterns,
    ignore: patterns,
    settle: duration.default(DEFAULT_SETTLE_MS),
    timeout: duration.default(DEFAULT_END_TIMEOUT_MS),
    again: z.boolean().optional(),
    /** From the previous reply. The client holds the state of the wait, so any server can continue it. */
    since: z.number().optional(),
  })
  .refine(
    ({ settle, timeout }) => settle < timeout,
    '`timeout` (default: 5m) must be longer than `settle` (default: 20s)',
  )
export type EndRequest = z.infer<typeof endRequestSchema>

export const deleteRequestSchema = z.strictObject({ name })

/** The reply to `end` while there is no result yet. */
export interface SettlingReply {
  readonly state: 'settling'
  /** The start of the wait, in epoch seconds. */
  readonly since: number
  readonly reason: string
}

/** The argument of `EVALUATE_CHANGE_QUERY`. Times are in epoch milliseconds by the master's clock. */
export const evaluationRequestSchema = z.object({
  name,
  expect: patterns,
  /** The patterns that the removal may consist of. The default is all of `expect`. */
  acceptable: z.array(z.string()).optional(),
  ignore: patterns,
  /** The start of the wait. */
  since: z.number(),
  settleMs: z.number(),
  /** The report must reach this time, by which the agents had delivered their changes. */
  deliveredAt: z.number(),
  /** Describes the agents that have not reported since the start of the wait, if any. */
  silentAgents: z.string().optional(),
  /** The time is up, so the reply must be a report. */
  isFinal: z.boolean(),
})
export type EvaluationRequest = z.infer<typeof evaluationRequestSchema>

/** The argument of `DECLARED_ADDRESSES_QUERY`. Without `at`, it is about the present. */
export const addressRequestSchema = z.object({ expect: patterns, at: z.number().optional() })
export type AddressRequest = z.infer<typeof addressRequestSchema>

/** An interface's address, with its prefix length, that a change may remove. */
export const declaredAddressSchema = z.object({ hostname: z.string(), address: z.string() })
export type DeclaredAddress = z.infer<typeof declaredAddressSchema>

export const addressReplySchema = z.object({ addresses: z.array(declaredAddressSchema) })

/** What a change has declared, and is gone at its end. */
export const changeRemovalSchema = z.object({
  /** The patterns that name it. */
  expect: z.array(z.string()).readonly(),
  /** Those of its rows whose removal raises an event. */
  rows: z.array(z.object({ hostname: z.string(), table: z.string(), key: z.string() })).readonly(),
})
export type ChangeRemoval = z.infer<typeof changeRemovalSchema>

export const evaluationReplySchema = z.union([
  z.object({ report: gateReportSchema, removal: changeRemovalSchema.optional() }),
  z.object({ reason: safeTextSchema }),
])
export type EvaluationReply = z.infer<typeof evaluationReplySchema>

export const createChangeRefusal = (problem: string): ApiError =>
  new ApiError(apiErrors.create('bad-change', { problem: truncatePrintable(problem, 1000) }))

export function parseChangeRequest<Request>(schema: z.ZodType<Request>, body: unknown): Request {
  const { data, error } = schema.safeParse(body)
  if (!error) return data
  const { path, message } = error.issues[0]!
  throw createChangeRefusal(path.length > 0 ? `Invalid ${String(path[0])}: ${message}` : message)
}
