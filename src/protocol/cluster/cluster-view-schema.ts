import { z } from 'zod'
import { reportedDutiesSchema } from '../alerts/duties.ts'
import { decodeServerStatus } from '../messages/server-status.ts'
import { optionalField, type SchemaOutput, uncheckedField } from '../values/schemas.ts'
import { MAX_THROTTLED_ADDRESSES } from './connection-stats.ts'
import { certificateValiditySchema } from './installed-certificate.ts'
import { backupStatusSchema, searchingAgentsSchema } from './server-report.ts'

const bytes = z.number()
const shortText = z.string().max(2000)
/** In epoch milliseconds. */
const time = z.number()

const resourceUsage = z.object({ memoryUsed: bytes, memoryMax: bytes, diskFree: bytes, diskTotal: bytes })

/** A server is low on memory or disk space when less than this fraction is free. */
export const LOW_FREE_SPACE_FRACTION = 0.1

export function computeFreeSpaceFractions(usage: SchemaOutput<typeof resourceUsage>) {
  return { memory: 1 - usage.memoryUsed / usage.memoryMax, disk: usage.diskFree / usage.diskTotal }
}

const server = z
  .object({
    server: shortText,
    role: shortText,
    status: shortText,
    state: uncheckedField,
    /** Absent while the server is unreachable. */
    room: optionalField(resourceUsage),
    /** The server's clock. All servers are polled at the same time. */
    clock: optionalField(time),
    /** The expiry of its certificate. */
    certificateEnd: optionalField(time),
    /** See ServerReport. */
    installedCertificate: optionalField(certificateValiditySchema),
    backups: optionalField(backupStatusSchema),
    /** The addresses that it is throttling. */
    held: optionalField(z.array(shortText).max(MAX_THROTTLED_ADDRESSES)),
    /** See ServerReport. */
    notifierSilentSeconds: optionalField(z.number()),
    checksColdSeconds: optionalField(z.number()),
    auditBacklog: optionalField(z.number()),
    searchingAgents: optionalField(searchingAgentsSchema),
    isDrill: optionalField(z.literal(true)),
  })
  .transform(({ status, state, ...rest }) => ({ ...rest, status: decodeServerStatus({ status, state }) }))

/** A change of master, with its write gap (base/text/format/failover-write-gap.ts) if known. */
const masterChange = z.object({
  time,
  to: shortText,
  why: shortText,
  gap: optionalField(z.number()),
  exact: optionalField(z.boolean()),
  stopped: optionalField(z.boolean()),
})

/** The cluster view for the other local daemons. Their version may differ, so unknown fields are dropped. */
export const clusterViewSchema = z.object({
  /** This server's address. */
  self: shortText,
  /** True if this server is a cluster member. */
  formed: z.boolean(),
  servers: z.array(server).max(10),
  lastChange: optionalField(masterChange),
  /** The server list of a pending change. */
  proposed: optionalField(z.array(shortText).max(10)),
  /** Only from a standalone server without an address of its own: where others reach it, if known. */
  reachableAt: optionalField(shortText),
  /** See ServerReport. */
  duties: optionalField(reportedDutiesSchema),
  /** Only from a misplaced server, which lists no servers: true if a member accepts writes. */
  acceptsWrites: optionalField(z.boolean()),
  /** Set if all servers are in order, and `viewChangeRoute` will tell when one changes. */
  isResting: optionalField(z.literal(true)),
})

export const MAX_VIEW_WAIT_MS = 30_000
export const viewChangeSchema = z.object({ hasChanged: z.boolean() })
