import { z } from 'zod'
import { type LimitEdit, type LimitName, limitNames, MAX_LIMIT_VALUE } from './schema.ts'

/** Forwards a change of a limit to the master. */
export const limitWriteRoute = {
  path: '/v1/settings/limit',
  request: z.object({
    name: z.enum(limitNames as [LimitName, ...LimitName[]]),
    amount: z.exactOptional(z.int().min(1).max(MAX_LIMIT_VALUE)),
    table: z.exactOptional(z.string().regex(/^[a-z-]{1,40}$/)),
  }) satisfies z.ZodType<LimitEdit>,
  response: z.object({}),
}
