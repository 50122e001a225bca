import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import type { AdminRoute, Zod } from '../../protocol/core/route.ts'
import { namedRequest } from '../framework/routes.ts'

export const MAX_RULE_CHANNELS = 20
export const MAX_SCOPE_PATTERN_CHARS = 253
const MAX_SUPPRESS_SECONDS = 366 * 24 * 3600

/** `eventId` adds a rule, and `tcaId` changes one. */
function describeThresholdRequest(z: Zod) {
  const wordSchema = z.string().max(2 * MAX_SCOPE_PATTERN_CHARS + 1)
  const channelsSchema = z.array(z.string().min(1).max(200)).max(MAX_RULE_CHANNELS)
  return z
    .object({
      eventId: wordSchema,
      tcaId: wordSchema,
      name: wordSchema,
      scope: wordSchema,
      severity: z.enum(SEVERITIES),
      isActive: z.boolean(),
      suppressSeconds: z.int().min(0).max(MAX_SUPPRESS_SECONDS),
      thresholdType: z.enum(['user_set', 'vendor_set']),
      threshold: z.number(),
      /** Null removes it. */
      recovery: z.number().nullable(),
      forMs: z.int().min(0),
      channels: channelsSchema,
      dropChannels: channelsSchema,
      json: z.boolean(),
    })
    .partial()
}

export const addThresholdRoute = {
  path: '/v1/thresholds/add',
  role: 'administrator',
  auditName: 'netq add tca',
  schema: describeThresholdRequest,
  invalid: 'invalid threshold rule',
} satisfies AdminRoute

export const deleteThresholdRoute = {
  path: '/v1/thresholds/delete',
  role: 'administrator',
  auditName: 'netq del tca',
  ...namedRequest,
} satisfies AdminRoute
