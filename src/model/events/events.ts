import type { EventDraft, Row } from '../../tables/core/table.ts'
import { findTable } from '../../tables/index.ts'
import type { Event } from './notifications.ts'
import { happeningOfAgent, happeningOfCluster, type KeyedChange } from './system-events.ts'

/** A change as the log has it. The rows are JSON texts; anybody on the network can send what is none. */
export interface LoggedChange {
  readonly hostname: string
  readonly table: string
  readonly key: string
  readonly before?: string | undefined
  readonly after?: string | undefined
}

/** An event without what tells it from another of the same kind. */
export type Told = Omit<Event, 'id'>

/**
 * What a change means to an operator; undefined: nothing, as with all that makes no sense. Pure.
 * @param time when the master learned of it, ms since the epoch
 */
export function eventIn({ hostname, table, key, ...texts }: LoggedChange, time: number): Told | undefined {
  const [before, after] = [rowOf(texts.before), rowOf(texts.after)]
  // What is no row is not the end of one either.
  if (texts.after !== undefined && !after) return undefined
  const change = { hostname, key, ...(before ? { before } : {}), ...(after ? { after } : {}) }
  const happening = happeningOf(table, change)
  return happening && eventOf(hostname, time, happening)
}

function happeningOf(table: string, change: KeyedChange): EventDraft | undefined {
  if (table === 'agent') return happeningOfAgent(change)
  if (table === 'cluster') return happeningOfCluster(change)
  return findTable(table)?.toEvent?.(change)
}

/** @param time ms since the epoch */
export function eventOf(
  hostname: string,
  time: number,
  { type, severity, message, about, recovers }: EventDraft,
): Told {
  const subject = `${type} ${hostname} ${about}`
  return { time, hostname, type, severity, message, subject, recovers: recovers === true }
}

function rowOf(json: string | undefined): Row | undefined {
  try {
    const value: unknown = JSON.parse(json || 'null')
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Row) : undefined
  } catch {
    return undefined
  }
}
