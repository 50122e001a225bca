import { truncatePrintable } from '../../text/format/table.ts'
import type { EventDraft, EventType, Row } from './table.ts'

export { truncatePrintable }

/**
 * A field as it may stand in a message: one line without control characters, at most 120 of them. Undefined
 * if it is missing or neither a text nor a number: rows come over the network, from agents of any version, or
 * from whoever can reach the store.
 */
export function fieldText(row: Row | undefined, field: string): string | undefined {
  const value: unknown = row?.[field]
  if (typeof value === 'number') return String(value)
  if (typeof value !== 'string' || value === '') return undefined
  return truncatePrintable(value)
}

/**
 * A field before and after, if both are known and it changed; a row that is new or gone has changed in no
 * field.
 */
export function fieldChange(
  { before, after }: { readonly before?: Row; readonly after?: Row },
  field: string,
): { readonly from: string; readonly to: string } | undefined {
  const from = fieldText(before, field)
  const to = fieldText(after, field)
  return from === undefined || to === undefined || from === to ? undefined : { from, to }
}

/** Makes a happening of how bad it is and what happened; `recovers`: it ends a trouble. */
export type EventBuilder = (severity: EventDraft['severity'], text: string, recovers?: boolean) => EventDraft

/** @param prefix what all messages of this thing begin with, e.g. `LINK: leaf01 swp5` */
export function createEventBuilder(type: EventType, prefix: string, about: string): EventBuilder {
  return (severity, text, recovers = false) => ({
    type,
    severity,
    message: `${prefix}: ${text}`,
    about,
    ...(recovers ? { recovers } : {}),
  })
}

/** A thing's VRF as it stands behind its name: nothing where it is the default one. */
export function formatVrfSuffix(vrf: string): string {
  return vrf === 'default' ? '' : ` vrf ${vrf}`
}
