import { CHANNEL_KEY_PREFIX, type DutyStatus } from '../protocol/alerts/duties.ts'
import { isRecent } from '../protocol/core/recency.ts'
import { CLUSTER_PSEUDO_HOST } from './status-change-observer.ts'
import type { ObservedStatusRow } from './store/notifier-store.ts'

/** A restart of a receiver pages nobody. */
const FAILURE_HOLD_MS = 60_000
/**
 * Longer than the pause between two attempts. The stored time alone may be from a wrong clock, or from before
 * a downtime of the servers.
 */
const CONFIRMATION_MS = 25_000
const FIELD_PREFIX = `cluster\t${CLUSTER_PSEUDO_HOST}\t${CHANNEL_KEY_PREFIX}`

/** Keeps one cluster row for each channel that has failed for a minute. Its changes are the events. */
export class ChannelObserver {
  /** When this process first saw each failure, on its monotonic clock. By receiver and start. */
  private seenAt: ReadonlyMap<string, number> = new Map()

  /** @param observed the stored rows, keyed by `<table>\t<host>\t<key>` */
  findChanges(
    duties: readonly DutyStatus[],
    observed: Readonly<Record<string, string>>,
  ): ObservedStatusRow[] {
    const now = performance.now()
    const failing = duties.filter(({ failingSince }) => failingSince !== undefined)
    const seenAt = new Map(failing.map(identifyFailure).map((id) => [id, this.seenAt.get(id) ?? now]))
    this.seenAt = seenAt
    const reported = Object.keys(observed).flatMap((field) =>
      field.startsWith(FIELD_PREFIX) ? field.slice(FIELD_PREFIX.length) : [],
    )
    const overdue = failing
      .filter(({ name }) => !reported.includes(name))
      .filter(({ failingSince }) => !isRecent(failingSince!, Date.now(), FAILURE_HOLD_MS))
      .filter((duty) => now - seenAt.get(identifyFailure(duty))! >= CONFIRMATION_MS)
    // Another error or another server does not end a reported failure.
    const ended = reported.filter((name) => !failing.some((duty) => duty.name === name))
    return [
      ...ended.map((name) => toRow(name, undefined)),
      ...overdue.map(({ name, failures }) => toRow(name, { problem: failures.at(-1)?.problem })),
    ]
  }
}

const identifyFailure = ({ name, failingSince }: DutyStatus): string => `${name} ${failingSince}`

const toRow = (name: string, row: object | undefined): ObservedStatusRow => ({
  table: 'cluster',
  host: CLUSTER_PSEUDO_HOST,
  key: `${CHANNEL_KEY_PREFIX}${name}`,
  row,
})
