import { z } from 'zod'
import { commentSchema } from '../../protocol/alerts/acknowledgment.ts'
import { FILTER_RULE_KEYS } from '../../protocol/alerts/notifications.ts'

const patternSchema = z.string().min(1).max(1000)
/** As on the command line, or in epoch seconds. */
const timeSchema = z.union([z.string().max(100), z.number().transform(String)]).optional()
const windowFields = {
  from: timeSchema,
  until: timeSchema,
  for: z.string().max(100).optional(),
  weekly: z.boolean().optional(),
  comment: commentSchema.optional(),
}

/** `netq silence`, and the body of its counterpart in the REST API. */
export const nodeSilenceSchema = z.strictObject({
  hostnames: patternSchema,
  interface: patternSchema.optional(),
  ...windowFields,
})

/** `netq add notifier silence ... from ...` */
export const ruleSilenceSchema = z.strictObject({
  rule: z.tuple([z.enum(FILTER_RULE_KEYS), patternSchema]),
  ...windowFields,
})

export type SilenceRequest = z.infer<typeof nodeSilenceSchema | typeof ruleSilenceSchema>

/** `name` may also be the hostnames that were silenced. */
export const unsilenceSchema = z.strictObject({ name: patternSchema, interface: patternSchema.optional() })
export type UnsilenceRequest = z.infer<typeof unsilenceSchema>
