import { parseJsonObject } from '../../base/text/parse/json.ts'
import type { EventDraft, Row } from '../../tables/core/table.ts'
import { findTable } from '../../tables/index.ts'
import { ALERT_KEY_PREFIX, type StoredAlert } from '../alerts/alert.ts'
import { CHANNEL_KEY_PREFIX } from '../alerts/duties.ts'
import type { Event } from '../alerts/notifications.ts'
import { toAlertEvent, toCorrectionEvent } from './alert-event.ts'
import { toChannelFailureEvent } from './channel-events.ts'
import { clusterChangeToEvent, type KeyedRowChange, toAgentEvent } from './system-events.ts'

/** A row change from the log. The rows are unvalidated JSON text from the network. */
export interface LoggedChange {
  readonly hostname: string
  readonly table: string
  readonly key: string
  readonly before?: string | undefined
  readonly after?: string | undefined
}

/** An event that has not been assigned its ID yet. */
export type EventWithoutId = Omit<Event, 'id'>

/**
 * Returns the event for a change, or undefined if the change is malformed or not worth reporting.
 * @param time when the master received the change, in epoch milliseconds
 */
export function changeToEvent(
  { hostname, table, key, ...texts }: LoggedChange,
  time: number,
): EventWithoutId | undefined {
  const before = parseLoggedRow(texts.before)
  const after = parseLoggedRow(texts.after)
  // A malformed new row must not be mistaken for a deletion.
  if (texts.after !== undefined && !after) return undefined
  // Only the servers write this table, so its rows need no validation.
  if (table === 'cluster' && key.startsWith(ALERT_KEY_PREFIX))
    return toAlertEvent(before as StoredAlert | undefined, after as StoredAlert | undefined, time)
  const change = { hostname, key, ...(before ? { before } : {}), ...(after ? { after } : {}) }
  const draft = toEventDraft(table, change)
  return draft && draftToEvent(hostname, time, draft)
}

/** A correction is sent to some receivers, but is not among the events that queries list. */
export function changeToCorrection(
  { table, key, before, after }: LoggedChange,
  time: number,
): EventWithoutId | undefined {
  if (table !== 'cluster' || !key.startsWith(ALERT_KEY_PREFIX)) return undefined
  const old = parseLoggedRow(before) as StoredAlert | undefined
  const current = parseLoggedRow(after) as StoredAlert | undefined
  return toCorrectionEvent(old, current, time)
}

function toEventDraft(table: string, change: KeyedRowChange): EventDraft | undefined {
  if (table === 'agent') return toAgentEvent(change)
  if (table === 'cluster' && change.key.startsWith(CHANNEL_KEY_PREFIX)) return toChannelFailureEvent(change)
  if (table === 'cluster') return clusterChangeToEvent(change)
  return findTable(table)?.toEvent?.(change)
}

/** @param time in epoch milliseconds */
export function draftToEvent(hostname: string, time: number, draft: EventDraft): EventWithoutId {
  const { type, kind, severity, message, about, recovers, isPlanned } = draft
  const subject = `${type} ${hostname} ${about}`
  const event = { time, hostname, type, severity, message, subject, recovers: recovers === true }
  return { ...event, ...(kind && { kind }), ...(isPlanned && { isPlanned }) }
}

export function parseLoggedRow(json: string | undefined): Row | undefined {
  return json ? (parseJsonObject(json) as Row | undefined) : undefined
}
