/** The rules by which a duty moves between the servers, without I/O. README.md explains them. */

import { randomUUID } from 'node:crypto'
import type { DutyRecord, HandoverCause } from '../../protocol/alerts/duties.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'

/** A holder whose pulse has stopped for this long loses its duties. A restart takes less. */
export const SILENCE_MS = 10_000
/** A server that has a problem of its own leaves a silent holder's duty to the other for this long. */
const UNFIT_DELAY_MS = 2000
/** The head start of each server over the next in line. It allows for replication and a TLS handshake. */
const TURN_MS = 700
/** A notifier that has worked for this long has recovered, and its checks have results or count as cold. */
export const RECOVERED_MS = STALE_MS + 5000
/** Only a notification tests the master's path to a receiver, and a failed test delays it. */
export const RETRY_MASTER_MS = 5 * 60_000
/** One restart is an upgrade or an operator. */
const CRASH_LOOP_RESTARTS = 2
const MAX_PROBLEM_CHARS = 300

/** This notifier's place in the cluster. */
export interface Seat {
  readonly self: string
  readonly process: string
  /** The master's address, which may be `self`. */
  readonly master: string
  readonly reign: string
  readonly members: readonly string[]
}

/** What this notifier has seen of a duty. Durations are by its monotonic clock, so no clock matters. */
export interface DutyObservation {
  /** For how long the holder has given no sign of life. */
  readonly silentMs: number
  /** For how long the offer has been open, after any Retry-After. Negative until then. */
  readonly offeredMs: number
  /** For how long the holder has had the duty. */
  readonly termMs: number
  /** For how long this server has been able to do the duty. Undefined if it is not. */
  readonly fitMs: number | undefined
  /** False if only an attempt can show that a failure has ended. */
  readonly isFitnessKnown: boolean
}

/** Returns the record to store in place of this one, or undefined to leave it. */
export function decideDuty(
  record: DutyRecord | undefined,
  seat: Seat,
  seen: DutyObservation,
): DutyRecord | undefined {
  const isMaster = seat.self === seat.master
  // A master's replication ID also changes when its first replica connects.
  if (record?.process === seat.process && (isMaster || record.reign === seat.reign))
    return decideAsHolder(record, seat, seen)
  const isSilent = seen.silentMs >= SILENCE_MS + (seen.fitMs === undefined ? UNFIT_DELAY_MS : 0)
  if (!record || record.reign !== seat.reign || !seat.members.includes(record.server))
    return isMaster || isSilent ? claim(record, seat, 'silent') : undefined
  if (record.server === seat.self) return inherit(record, seat)
  if (record.offer && hasTurn(record, seat, seen)) return claim(record, seat, record.offer.cause)
  if (isSilent) return claim(record, seat, 'silent')
  if (seen.isFitnessKnown && seen.fitMs !== undefined && findFailure(record, seat.self))
    return withoutFailures(record, [seat.self])
  if (!isMaster || record.wantedBy === seat.process || record.offer) return undefined
  const waitMs = findFailure(record, seat.self) ? RETRY_MASTER_MS : RECOVERED_MS
  const isDue = seen.termMs >= waitMs && (seen.fitMs ?? 0) >= RECOVERED_MS
  return isDue ? { ...record, wantedBy: seat.process } : undefined
}

function decideAsHolder(record: DutyRecord, seat: Seat, seen: DutyObservation): DutyRecord | undefined {
  if (record.reign !== seat.reign || record.server !== seat.self)
    return { ...claim(record, seat, 'silent'), term: record.term }
  if (record.offer) return hasTurn(record, seat, seen) ? omit(record, 'offer') : undefined
  return record.restarts && seen.termMs >= RECOVERED_MS ? omit(record, 'restarts') : undefined
}

/** Servers that have not failed go first, then the others in the order of their failures, then the holder. */
function hasTurn(record: DutyRecord, { self, master, members }: Seat, seen: DutyObservation): boolean {
  const failed = record.failures.map(({ server }) => server)
  const getRank = (server: string) => (server === record.server ? Infinity : failed.indexOf(server))
  const line = [master, ...members.filter((server) => server !== master)].toSorted(
    (a, b) => getRank(a) - getRank(b),
  )
  return seen.fitMs !== undefined && seen.offeredMs >= line.indexOf(self) * TURN_MS
}

function claim(record: DutyRecord | undefined, seat: Seat, cause: HandoverCause): DutyRecord {
  const { self, process, master, reign, members } = seat
  // The cause is why the duty left the master, also after it has moved between the replicas.
  const firstCause = (record?.reign === reign && record.cause) || cause
  return {
    server: self,
    process,
    term: randomUUID(),
    reign,
    failures: record?.failures.filter(({ server }) => members.includes(server)) ?? [],
    tried: record?.tried.filter((server) => members.includes(server)) ?? [],
    ...(record?.failingSince && { failingSince: record.failingSince }),
    ...(self !== master && { cause: firstCause }),
  }
}

/** A restarted notifier continues at once. One that keeps restarting may never get to send. */
function inherit(record: DutyRecord, seat: Seat): DutyRecord {
  const restarts = (record.restarts ?? 0) + 1
  const claimed = { ...claim(record, seat, 'silent'), restarts }
  const isLooping = restarts >= CRASH_LOOP_RESTARTS && seat.members.length > 1
  return isLooping ? withOffer(claimed, 'restarting') : claimed
}

/** Returns the duty to the master that has asked for it. */
export const handBack = (record: DutyRecord, seat: Seat): DutyRecord =>
  claim(record, { ...seat, self: seat.master, process: record.wantedBy! }, 'silent')

export const withOffer = (record: DutyRecord, cause: HandoverCause): DutyRecord => ({
  ...omit(record, 'wantedBy'),
  offer: { id: randomUUID(), cause },
})

export const findFailure = ({ failures }: DutyRecord, server: string) =>
  failures.find((failure) => failure.server === server)

export function withFailure(record: DutyRecord, server: string, problem: string, time: number): DutyRecord {
  const failure = { server, problem: problem.slice(0, MAX_PROBLEM_CHARS), time }
  return { ...record, failures: [...withoutFailures(record, [server]).failures, failure] }
}

export const withoutFailures = (record: DutyRecord, servers: readonly string[]): DutyRecord => ({
  ...record,
  failures: record.failures.filter(({ server }) => !servers.includes(server)),
})

export function omit(record: DutyRecord, key: 'offer' | 'restarts' | 'wantedBy' | 'failingSince' | 'waitMs') {
  const { [key]: _, ...rest } = record
  return rest as DutyRecord
}
