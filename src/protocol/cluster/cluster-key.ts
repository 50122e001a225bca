import { z } from 'zod'
import {
  counterSchema,
  optionalField,
  type SchemaOutput,
  safeNameSchema,
  safeTextSchema,
} from '../values/schemas.ts'

/** Limits the servers recorded as knowing a key. A key with this many is long due for rotation. */
export const MAX_KEY_HOLDERS = 32

/** Identifies a key without revealing it. `serial` counts the rotations that led to it. */
export type KeyIdentity = SchemaOutput<typeof keyIdentity>
const keyIdentity = z.object({ id: safeNameSchema, serial: counterSchema })

/** The cluster key that a server logs in with, and that server's progress in a rotation. */
export type ClusterKeyReport = SchemaOutput<typeof clusterKeyReportSchema>
export const clusterKeyReportSchema = keyIdentity.extend({
  /** When the key was generated, in epoch milliseconds. Unknown for the cluster's first key. */
  at: optionalField(z.number()),
  /** A new key that is accepted, but not used yet. */
  next: optionalField(keyIdentity),
  acceptsPrevious: z.boolean(),
  /** The servers that may know this key or the previous one, and are no longer members. */
  exposedTo: z.array(safeNameSchema).max(MAX_KEY_HOLDERS),
  /** True if an operator has asked this server to rotate the key. */
  isRequested: z.boolean(),
  /** The running processes whose credentials differ from the keyring. */
  unapplied: z.array(z.enum(['redis', 'sentinel'])).max(2),
  /** The error of the last step, if it failed. */
  problem: optionalField(safeTextSchema),
})
