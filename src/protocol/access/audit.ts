import { z } from 'zod'
import { counterSchema, type SchemaOutput } from '../values/schemas.ts'
import { AUDIT_CATEGORIES } from './audit-events.ts'

/** The messages with which a server writes to the audit log on the master. */

export const MAX_AUDIT_BATCH_ENTRIES = 100
const MAX_AUDIT_ENTRY_CHARS = 16_000
/** A character takes up to three bytes. */
export const MAX_AUDIT_BODY_BYTES = 4 * MAX_AUDIT_BATCH_ENTRIES * MAX_AUDIT_ENTRY_CHARS

/** An entry on its way to the store. The master passes `text` on unparsed, so fields can be added to it. */
export const spooledAuditEntrySchema = z.object({
  /** Identifies one run of one cts-auth, which numbers its entries in ascending order. */
  sender: z.string().regex(/^[0-9a-f]{16}$/),
  sequence: counterSchema,
  category: z.enum(AUDIT_CATEGORIES),
  /** An AuditEntry as JSON. */
  text: z.string().max(MAX_AUDIT_ENTRY_CHARS),
})
export type SpooledAuditEntry = SchemaOutput<typeof spooledAuditEntrySchema>

export const auditEditSchema = z.object({
  /** A master of the last release requires it. */
  do: z.literal('append'),
  entries: z.array(spooledAuditEntrySchema).max(MAX_AUDIT_BATCH_ENTRIES).readonly(),
})
