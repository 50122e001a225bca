import { z } from 'zod'
import { counterSchema, ipSchema, type SchemaOutput, SETTING_NAME_PATTERN } from '../values/schemas.ts'

/** Keeps a report below the 64 KB limit of the route. */
export const MAX_TOKEN_USES_PER_REPORT = 200

/** `created` tells a token from a deleted one of the same name. */
export const tokenReferenceSchema = z.object({
  name: z.string().regex(SETTING_NAME_PATTERN),
  created: z.number(),
})

/** The requests of one client address with one token and one result. */
const tokenUseSchema = z.object({
  /** Absent if the token is unknown. */
  token: z.exactOptional(tokenReferenceSchema),
  /** Absent if there were too many clients to tell apart. */
  address: z.exactOptional(ipSchema),
  /** The error code, if the requests were refused. */
  refusal: z.exactOptional(z.enum(['unknown-token', 'expired-token', 'insufficient-scope'])),
  count: counterSchema,
  /** The time of the latest request, in epoch milliseconds. */
  at: z.int().min(0),
})
export type TokenUse = SchemaOutput<typeof tokenUseSchema>

export const tokenUseReportSchema = z.object({
  uses: z.array(tokenUseSchema).max(MAX_TOKEN_USES_PER_REPORT).readonly(),
})
