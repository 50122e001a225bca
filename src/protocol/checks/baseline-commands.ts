/** The peer call with which a server has the master edit the baseline. */

import { z } from 'zod'
import { alertIdSchema } from '../alerts/acknowledgment.ts'
import { LOSS_SELECTOR_PATTERN } from '../alerts/routes.ts'
import { SETTING_NAME_PATTERN, safeTextSchema } from '../values/schemas.ts'

/** The time that the master waits for its netqd, which may first have to load the network. */
export const BASELINE_QUERY_TIMEOUT_MS = 45_000
/** Further accepted losses are only counted. */
export const MAX_LISTED_LOSSES = 1000
export const MAX_BASELINE_RESPONSE_BYTES = 16_000_000

/** Of the acceptance that the edit belongs to. */
const name = z.string().regex(SETTING_NAME_PATTERN)

/** These are also the arguments of `EDIT_BASELINE_QUERY`. */
export const baselineCommandSchema = z.union([
  z.object({ accept: z.string().regex(LOSS_SELECTOR_PATTERN), name: name.optional() }),
  z.object({ alert: alertIdSchema, name: name.optional() }),
  // The losses that follow from the removals which the acceptance `change` declares.
  z.object({ change: name, name }),
  z.object({ undo: name }),
  z.object({ learn: z.literal(true) }),
])
export type BaselineCommand = z.infer<typeof baselineCommandSchema>

export const baselineOutcomeSchema = z.union([
  z.object({
    accepted: z
      .array(z.object({ id: safeTextSchema, hostname: safeTextSchema, reason: safeTextSchema }))
      .max(MAX_LISTED_LOSSES),
    acceptedCount: z.int().min(0),
    destinations: z.int().min(0),
    isIncomplete: z.boolean().optional(),
  }),
  // Why the master changed nothing. An error response would leave that open.
  z.object({ problem: safeTextSchema }),
])
export type BaselineOutcome = z.infer<typeof baselineOutcomeSchema>
