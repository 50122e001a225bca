import { z } from 'zod'
import { safeNameSchema, safeTextSchema } from '../values/schemas.ts'

/** Link and session state, and counters, are read at the first interval, and all tables at the second. */
export const POLL_INTERVALS_MS = { state: 15_000, tables: 60_000 } as const

/** A poller reports to the master every second. After this much silence, its devices move to the others. */
export const POLLER_TIMEOUT_MS = 5000

/** Fits the command that accepts a certificate, with the longest name. */
export const MAX_REASON_CHARS = 350

/** The UDP port for SNMP traps and informs. The poller has no privilege for port 162. */
export const TRAP_PORT = 9162

/** The store's owner of a polled device's hostname, in place of the digest of an agent's secret. */
export const POLLED_OWNER = 'polled'

/**
 * Why a table is unreadable until its first poll ends, which is no fault. Short, so that no heartbeat cuts
 * it.
 */
export const AWAITING_FIRST_POLL = 'no poll yet'

/** What a poller adds to the heartbeat of a device. Times are epoch milliseconds by the poller's clock. */
export const pollStatusSchema = z.object({
  driver: safeNameSchema,
  address: safeTextSchema,
  /** The address of the server whose poller reads the device. */
  poller: safeNameSchema,
  /** A device is `unreachable` only after several polls in a row have failed. */
  state: z.enum(['ok', 'unreachable', 'login-refused']),
  /** The first poll with this outcome. It is kept when the device moves to another poller. */
  since: z.number(),
  /** Why the state is not `ok`: a lowercase clause without a final period. */
  reason: safeTextSchema.optional(),
  /** The last time that the device answered, if it ever did. */
  answered: z.number().optional(),
  /** The watermarks: when the last successful poll of each kind began. */
  observed: z.object({ state: z.number(), tables: z.number() }).partial().optional(),
  /** While logins are refused: the next attempt. */
  retry: z.number().optional(),
  /** The refusal is the poller's own: it sent no credential, for example to a changed host key. */
  isWithheld: z.boolean().optional(),
  /** With `ok`: the device has never answered, or its login is queued. Its state is not known. */
  isPending: z.boolean().optional(),
  /** The name that the device gives itself, and by which its LLDP neighbors know it. */
  systemName: safeTextSchema.optional(),
  /** When the device or its credential was last added. A newer one resets what is remembered here. */
  configured: z.number(),
})
export type PollStatus = Readonly<z.infer<typeof pollStatusSchema>>

/** Which poller reads a device. `epoch` rises at each move, and the store accepts only the current one. */
export interface DeviceAssignment {
  readonly epoch: number
  readonly server: string
}

export type ReachOutcome = 'silent' | 'answered'
/** By server: how a device has responded since its poller last found it silent. */
export type DeviceReach = Readonly<Partial<Record<string, ReachOutcome>>>
