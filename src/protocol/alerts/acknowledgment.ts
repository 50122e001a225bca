import { z } from 'zod'
import { toPrintable } from '../../base/text/format/table.ts'
import { MAX_COMMENT_CHARS } from './alert.ts'

export const alertIdSchema = z.string().regex(/^\d{1,15}$/)
export const commentSchema = z.string().max(MAX_COMMENT_CHARS).transform(toPrintable)

/** Sets or, without `acknowledgment`, removes the acknowledgment of a firing alert. */
export const acknowledgmentEditSchema = z.object({
  id: alertIdSchema,
  acknowledgment: z.exactOptional(
    z.object({
      user: z.string().max(200),
      time: z.int(),
      comment: z.exactOptional(commentSchema),
      /** From a server of release 0.5.0. The store's migration makes it an acceptance. */
      isAcceptance: z.exactOptional(z.literal(true)),
    }),
  ),
})

/** Anything but `OK` is the reason that nothing was changed. */
export const acknowledgmentOutcomeSchema = z.enum(['OK', 'UNKNOWN', 'PENDING', 'RESOLVED'])
