import { z } from 'zod'
import {
  counterSchema,
  optionalField,
  type SchemaOutput,
  safeNameSchema,
  safeTextSchema,
} from '../values/schemas.ts'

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
export const owedDataSchema = dataVersionSchema.extend({
  intactUntil: dataDamageSchema.shape.intactUntil,
  /** True if the record of the version is unreadable. The version is then one that no data reaches. */
  isUnknown: optionalField(z.boolean()),
})

/** A file or a directory of the store that `user`, who runs Redis, may not open. `remedy` is a command. */
export type DeniedFile = SchemaOutput<typeof deniedFileSchema>
export const deniedFileSchema = z.object({
  path: safeTextSchema,
  owner: safeNameSchema,
  mode: safeNameSchema,
  user: safeNameSchema,
  remedy: safeTextSchema,
})

export const formatDeniedFile = ({ path, owner, mode, user, remedy }: DeniedFile): string =>
  `permission denied: the user ${user} may not open ${path}, which belongs to ${owner} and has the mode ${mode}. As root, run: ${remedy}`
