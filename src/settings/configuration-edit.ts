/** The one form in which settings are written: the argument of `netq_configure` (store/lua). */

import { z } from 'zod'
import { safeNameSchema } from '../protocol/values/schemas.ts'

const MAX_ITEMS = 20_000
const fieldSchema = z.string().max(253)
const maxRecords = z.int().min(1)

/** The master decides these, so an edit that reads nothing also works on a replica that lags. */
const preconditionSchema = z.discriminatedUnion('is', [
  /** The stored text is `previous`, which is empty for none. Otherwise TAKEN. */
  z.object({ is: z.literal('unchanged'), previous: z.string() }),
  /** The field is stored. Otherwise UNKNOWN. */
  z.object({ is: z.literal('existing') }),
  /** The field is stored, or the hash has room for it. Otherwise FULL. */
  z.object({ is: z.literal('within-limit'), maxRecords }),
  /** A record has `field` as its name, and that one is written. Otherwise UNKNOWN. */
  z.object({ is: z.literal('known-name') }),
  /** No record that is in effect has this one's name, and there is room. Otherwise TAKEN or FULL. */
  z.object({ is: z.literal('free-name'), maxRecords }),
  /** The credential is stored, and no device uses it. Otherwise UNKNOWN or USED. */
  z.object({ is: z.literal('unused-credential') }),
  /** The device's name is not an agent's. Otherwise TAKEN. */
  z.object({ is: z.literal('no-agent') }),
  /** The device fits the other devices, the credentials and the agents. See store/lua/devices.lua. */
  z.object({
    is: z.literal('valid-device'),
    maxRecords,
    /** Without it, a device of that name at another address is left as it is. */
    mayMove: z.boolean(),
    /** The `created` of the record that is replaced, or 0 for none. */
    replaces: z.number().optional(),
  }),
])

const recordWriteSchema = z.object({
  /** Without the prefix `c:`. */
  hash: z.string().max(40),
  field: fieldSchema,
  /** Empty text deletes the record. */
  text: z.string(),
  /** A value that does not derive from the stored one needs none. */
  requires: preconditionSchema.optional(),
  /** For a credential: the master holds the devices that an API token has pointed it at. */
  holdsDevices: z.literal(true).optional(),
  /** For the notifier's settings: the names of all receivers, each of which has a cursor. */
  receivers: z.array(z.string()).max(MAX_ITEMS).optional(),
})

/** What a plan has read of a hash. If that has changed, the outcome is TAKEN. */
const guardSchema = z.object({
  hash: z.string().max(40),
  fields: z.array(fieldSchema).max(MAX_ITEMS),
  isWhole: z.boolean(),
  digest: z.hex(),
})

export const configurationEditSchema = z.object({
  records: z.array(recordWriteSchema).max(MAX_ITEMS),
  guards: z.array(guardSchema).max(MAX_ITEMS).optional(),
})

export const editResultSchema = z.object({
  /** Unless it is OK, nothing was stored. */
  outcome: z.enum([
    ...['OK', 'TAKEN', 'UNKNOWN', 'FULL'],
    ...['USED', 'NOCREDENTIAL', 'AGENT', 'ADDRESS', 'NAME', 'CHANGED'],
  ] as const),
  /** True if the edit has replaced or deleted a record. */
  hasReplaced: z.boolean(),
  /** The devices that are held, or in the way. */
  devices: z.array(safeNameSchema),
})

export type ConfigurationEdit = z.infer<typeof configurationEditSchema>
export type EditResult = z.infer<typeof editResultSchema>
export type RecordWrite = z.infer<typeof recordWriteSchema>
export type Guard = z.infer<typeof guardSchema>

/** Stores a value as JSON, or deletes the record. */
export const toRecordWrite = (hash: string, field: string, value: object | undefined): RecordWrite => ({
  hash,
  field,
  text: value ? JSON.stringify(value) : '',
})
