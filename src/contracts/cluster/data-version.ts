import { z } from 'zod'
import { counterSchema, optionalField, type SchemaOutput, safeNameSchema } from '../schemas.ts'

/** How new a copy of the store is. A copy has every confirmed write of a copy that is not newer. */
export type DataVersion = SchemaOutput<typeof dataVersionSchema>
export const dataVersionSchema = z.object({ epoch: counterSchema, marker: counterSchema })

export const isOlderData = (a: DataVersion, b: DataVersion): boolean =>
  a.epoch === b.epoch ? a.marker < b.marker : a.epoch < b.epoch

/** Damage to data that a server may have confirmed as on disk, and what cutting it off would leave. */
export type DataDamage = SchemaOutput<typeof dataDamageSchema>
export const dataDamageSchema = z.object({
  file: safeNameSchema,
  /** What the server had confirmed. Absent if its files have no record of that. */
  confirmed: optionalField(dataVersionSchema),
  /** The time of the last heartbeat before the damage, in epoch milliseconds. Absent if nothing is intact. */
  intactUntil: optionalField(z.number()),
})

/** What a server had confirmed when it archived damaged data, and up to when that archive is intact. */
export type OwedData = SchemaOutput<typeof owedDataSchema>
export const owedDataSchema = dataVersionSchema.extend({ intactUntil: dataDamageSchema.shape.intactUntil })
