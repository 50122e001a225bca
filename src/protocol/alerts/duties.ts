/** Which server evaluates the alerts, and which delivers to each receiver. See notifier/duties/README.md. */

import { z } from 'zod'
import { isRecent } from '../core/recency.ts'
import {
  idSchema,
  optionalField,
  type SchemaOutput,
  safeNameSchema,
  safeTextSchema,
} from '../values/schemas.ts'

/** The duty to evaluate alerts. The others have a receiver's name, which cannot contain a space. */
export const ALERTS_DUTY = 'alert evaluation'
/** With a receiver's name, it identifies the finding of `check cluster` and the event about its failure. */
export const CHANNEL_KEY_PREFIX = 'channel '
/** Longer than it takes to find that two servers get no response, and that the third does. */
const UNREACHABLE_AFTER_MS = 15_000
/** Bounds a server's report. */
const MAX_REPORTED_DUTIES = 20

/** Why a duty has left the master. */
const handoverCause = z.enum(['failed', 'silent', 'restarting'])
export type HandoverCause = z.infer<typeof handoverCause>

const dutyStatus = z.object({
  /** The holder's address. */
  server: safeNameSchema,
  cause: optionalField(handoverCause),
  /** The servers whose latest attempt failed, the longest ago first. Times are in epoch milliseconds. */
  failures: z.array(z.object({ server: safeNameSchema, problem: safeTextSchema, time: z.number() })).max(10),
  /** Set while a notification is due and every attempt has failed. */
  failingSince: optionalField(z.number()),
})

/** A duty as it is stored. */
export const dutyRecordSchema = dutyStatus.extend({
  /** Identifies the holder's run of netq-notifier. */
  process: idSchema,
  /** Changes with the holder. The store accepts a receiver's cursor only from the current term. */
  term: idSchema,
  /** The master's replication ID. A record from another master binds nobody. */
  reign: idSchema,
  /** The servers that have failed since the last delivery. */
  tried: z.array(safeNameSchema).max(10),
  /** Set while another server may take the duty. */
  offer: optionalField(z.object({ id: idSchema, cause: handoverCause })),
  /** What remained of the receiver's Retry-After when the record was written. */
  waitMs: optionalField(z.number()),
  /** The master's process, once it asks for the duty back. */
  wantedBy: optionalField(idSchema),
  /** How often the holder's notifier has restarted in quick succession. */
  restarts: optionalField(z.int()),
})
export type DutyRecord = SchemaOutput<typeof dutyRecordSchema>

const namedDutyStatus = dutyStatus.extend({ name: safeNameSchema })
export type DutyStatus = SchemaOutput<typeof namedDutyStatus>
export const reportedDutiesSchema = z.array(namedDutyStatus).max(MAX_REPORTED_DUTIES)

/** Selects the duties that fail or are not the master's. If there are too many, the failing ones go first. */
export const selectReportedDuties = (duties: readonly DutyStatus[]): DutyStatus[] =>
  duties
    .filter(({ cause, failures }) => cause !== undefined || failures.length > 0)
    .toSorted((a, b) => Number(b.failingSince !== undefined) - Number(a.failingSince !== undefined))
    .slice(0, MAX_REPORTED_DUTIES)

/** True if a notification is overdue because no server can deliver it. */
export const isUnreachable = ({ failingSince }: DutyStatus, now: number): boolean =>
  failingSince !== undefined && !isRecent(failingSince, now, UNREACHABLE_AFTER_MS)

/** Says why a duty is not with the master. */
export function describeHandover({ cause, failures }: DutyStatus, master: string | undefined): string {
  if (cause === 'silent') return 'the notifier on the master stopped responding'
  if (cause === 'restarting') return 'the notifier on the master kept restarting'
  const failure = failures.find(({ server }) => server === master)
  return failure ? `the master failed (${failure.problem})` : 'the master failed a moment ago'
}

/** Lists the problems, each with the servers that have it. */
export function describeFailures({ failures }: Pick<DutyStatus, 'failures'>): string {
  const groups = [...Map.groupBy(failures, ({ problem }) => problem)]
  const listServers = (group: DutyStatus['failures']) => group.map(({ server }) => server).toSorted()
  return groups.map(([problem, group]) => `${problem} (from ${listServers(group).join(', ')})`).join('; ')
}
