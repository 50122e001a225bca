import { truncatePrintable } from '../../base/text/format/table.ts'
import type { EventDraft, EventKind, EventType, Row } from './table.ts'

/**
 * Returns a field as message text: one line, without control characters, at most 120 characters. Returns
 * undefined unless it is a non-empty string or a number, because rows are untrusted: any agent version or
 * store client may have written them.
 */
export function formatFieldForEvent(row: Row | undefined, field: string): string | undefined {
  const value: unknown = row?.[field]
  if (typeof value === 'number') return String(value)
  if (typeof value !== 'string' || value === '') return undefined
  return truncatePrintable(value)
}

/** Returns a field's old and new value if both are known and differ. Undefined for added and removed rows. */
export function getFieldChange(
  { before, after }: { readonly before?: Row; readonly after?: Row },
  field: string,
): { readonly from: string; readonly to: string } | undefined {
  const from = formatFieldForEvent(before, field)
  const to = formatFieldForEvent(after, field)
  return from === undefined || to === undefined || from === to ? undefined : { from, to }
}

/** Builds an event about one object. `recovers` marks an event that resolves an earlier problem. */
export type EventBuilder = (severity: EventDraft['severity'], text: string, recovers?: boolean) => EventDraft

/** @param prefix the start of every message about this object, e.g. `LINK: leaf01 swp5` */
export function createEventBuilder(
  type: EventType,
  prefix: string,
  about: string,
  kind?: EventKind,
): EventBuilder {
  return (severity, text, recovers = false) => ({
    type,
    ...(kind && { kind }),
    severity,
    message: `${prefix}: ${text}`,
    about,
    ...(recovers ? { recovers } : {}),
  })
}

/** Joins values for a message, with the same limits as `formatFieldForEvent`. */
export const formatListForEvent = (values: readonly string[]): string => truncatePrintable(values.join(', '))

/** Returns ` vrf NAME`, or an empty string for the default VRF. */
export function formatVrfSuffix(vrf: string): string {
  return vrf === 'default' ? '' : ` vrf ${vrf}`
}
