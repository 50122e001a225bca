import type { EventDraft, Row } from '../../tables/core/table.ts'
import { findTable } from '../../tables/index.ts'
import type { Event } from './notifications.ts'
import { type KeyedChange, toAgentEvent, toClusterEvent } from './system-events.ts'

/** A change as the log has it. The rows are JSON texts; anybody on the network can send what is none. */
export interface LoggedChange {
  readonly hostname: string
  readonly table: string
  readonly key: string
  readonly before?: string | undefined
  readonly after?: string | undefined
}

/** An event without what tells it from another of the same kind. */
export type UnidentifiedEvent = Omit<Event, 'id'>

/**
 * What a change means to an operator; undefined: nothing, as with all that makes no sense. Pure.
 * @param time when the master learned of it, ms since the epoch
 */
export function changeToEvent(
  { hostname, table, key, ...texts }: LoggedChange,
  time: number,
): UnidentifiedEvent | undefined {
  const [before, after] = [parseRow(texts.before), parseRow(texts.after)]
  // What is no row is not the end of one either.
  if (texts.after !== undefined && !after) return undefined
  const change = { hostname, key, ...(before ? { before } : {}), ...(after ? { after } : {}) }
  const draft = toEventDraft(table, change)
  return draft && draftToEvent(hostname, time, draft)
}

function toEventDraft(table: string, change: KeyedChange): EventDraft | undefined {
  if (table === 'agent') return toAgentEvent(change)
  if (table === 'cluster') return toClusterEvent(change)
  return findTable(table)?.toEvent?.(change)
}

/** @param time ms since the epoch */
export function draftToEvent(
  hostname: string,
  time: number,
  { type, severity, message, about, recovers }: EventDraft,
): UnidentifiedEvent {
  const subject = `${type} ${hostname} ${about}`
  return { time, hostname, type, severity, message, subject, recovers: recovers === true }
}

function parseRow(json: string | undefined): Row | undefined {
  try {
    const value: unknown = JSON.parse(json || 'null')
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Row) : undefined
  } catch {
    return undefined
  }
}
