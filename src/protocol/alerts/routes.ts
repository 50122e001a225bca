import type { AdminRoute, Zod } from '../core/route.ts'
import { describeTokenCaller } from '../core/route.ts'

/** The handler checks the values, with the same errors for the CLI and the REST API. */
const buildAlertSchema = (z: Zod) =>
  z
    .object({ id: z.unknown().optional(), comment: z.unknown().optional(), for: z.unknown().optional() })
    .catch({})

export const acknowledgeAlertRoute = {
  path: '/v1/alerts/ack',
  role: 'operator',
  auditName: 'netq ack alert',
  schema: buildAlertSchema,
} satisfies AdminRoute

export const unacknowledgeAlertRoute = {
  path: '/v1/alerts/unack',
  role: 'operator',
  auditName: 'netq unack alert',
  schema: buildAlertSchema,
} satisfies AdminRoute

export const acceptAlertRoute = {
  path: '/v1/alerts/accept',
  role: 'operator',
  auditName: 'netq accept alert',
  schema: buildAlertSchema,
} satisfies AdminRoute

export const alertByTokenRoute = {
  path: '/v1/alerts/by-token',
  role: 'service',
  auditName: 'acknowledgment by API token',
  schema: (z) =>
    z.object({
      ...describeTokenCaller(z),
      do: z.enum(['ack', 'unack', 'accept']),
      id: z.string().max(100),
      comment: z.unknown().optional(),
      for: z.unknown().optional(),
    }),
  invalid: 'invalid acknowledgment',
} satisfies AdminRoute

const buildUnacceptSchema = (z: Zod) =>
  z.union([z.object({ name: z.string().min(1).max(100) }), z.object({ alert: z.string().max(100) })])

export const unacceptRoute = {
  path: '/v1/acceptances/delete',
  role: 'operator',
  auditName: 'netq unaccept',
  schema: buildUnacceptSchema,
  invalid: 'invalid name of an acceptance',
} satisfies AdminRoute

export const unacceptByTokenRoute = {
  path: '/v1/acceptances/by-token',
  role: 'service',
  auditName: 'undoing an acceptance by API token',
  schema: (z) => z.object({ ...describeTokenCaller(z), request: buildUnacceptSchema(z) }),
  invalid: 'invalid name of an acceptance',
} satisfies AdminRoute

/** `id` is that of one loss, or `all`. */
export const acceptLossRoute = {
  path: '/v1/baseline/accept',
  role: 'operator',
  auditName: 'netq accept loss',
  schema: (z) => z.object({ id: z.string().toLowerCase().regex(LOSS_SELECTOR_PATTERN) }),
  invalid: { code: 'bad-loss-id', facts: {} },
} satisfies AdminRoute

export const LOSS_SELECTOR_PATTERN = /^([0-9a-f]{6}|all)$/

export const learnBaselineRoute = {
  path: '/v1/baseline/learn',
  role: 'administrator',
  auditName: 'netq learn baseline',
} satisfies AdminRoute
