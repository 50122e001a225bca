import { z } from 'zod'
import { toPrintable } from '../../text/format/table.ts'
import { MAX_COMMENT_CHARS } from '../alerts/alert.ts'

/** The route of cts-auth to which netqd passes the acknowledgments that arrive through the REST API. */
export const TOKEN_ACKNOWLEDGMENT_PATH = '/v1/alerts/by-token'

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
      isAcceptance: z.exactOptional(z.literal(true)),
    }),
  ),
})

/** Anything but `OK` is the reason that nothing was changed. */
export const acknowledgmentOutcomeSchema = z.enum(['OK', 'UNKNOWN', 'PENDING', 'RESOLVED'])

/** It carries the token itself, so that no process of the service user can invent a name. */
export const tokenAcknowledgmentSchema = z.object({
  token: z.string().max(200),
  address: z.string().max(100),
  do: z.enum(['ack', 'unack', 'accept']),
  id: z.string().max(100),
  comment: z.unknown().optional(),
})
export type TokenAcknowledgmentRequest = z.infer<typeof tokenAcknowledgmentSchema>
