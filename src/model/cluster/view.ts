import { z } from 'zod'
import { decodeStatus } from '../messages/server-status.ts'
import { optional, type Parsed, uncheckedField } from '../schemas.ts'
import { MAX_THROTTLED_ADDRESSES } from './connections.ts'
import { backupStatusSchema } from './report.ts'

const bytes = z.number()
const shortText = z.string().max(2000)
/** In epoch milliseconds. */
const time = z.number()

const resourceUsage = z.object({ memoryUsed: bytes, memoryMax: bytes, diskFree: bytes, diskTotal: bytes })

/** A server is low on memory or disk space when less than this fraction is free. */
export const LOW_FREE_FRACTION = 0.1

export function computeFreeFractions(usage: Parsed<typeof resourceUsage>) {
  return { memory: 1 - usage.memoryUsed / usage.memoryMax, disk: usage.diskFree / usage.diskTotal }
}

const server = z
  .object({
    server: shortText,
    role: shortText,
    status: shortText,
    state: uncheckedField,
    /** Absent while the server is unreachable. */
    room: optional(resourceUsage),
    /** The server's clock. All servers are polled at the same time. */
    clock: optional(time),
    /** The expiry of its certificate. */
    certificateEnd: optional(time),
    backups: optional(backupStatusSchema),
    /** The addresses that it is throttling. */
    held: optional(z.array(shortText).max(MAX_THROTTLED_ADDRESSES)),
    /** See ServerReport. */
    notifierSilentSeconds: optional(z.number()),
  })
  .transform(({ status, state, ...rest }) => ({ ...rest, status: decodeStatus({ status, state }) }))

/** A change of master, with its write gap (text/format/write-gap.ts) if known. */
const masterChange = z.object({
  time,
  to: shortText,
  why: shortText,
  gap: optional(z.number()),
  exact: optional(z.boolean()),
  stopped: optional(z.boolean()),
})

/** The cluster view for the other local daemons. Their version may differ, so unknown fields are dropped. */
export const clusterViewSchema = z.object({
  /** This server's address. */
  self: shortText,
  /** True if this server is a cluster member. */
  formed: z.boolean(),
  servers: z.array(server).max(10),
  lastChange: optional(masterChange),
})
