import { createEventBuilder, fieldChange, fieldText, truncatePrintable } from '../core/event-builder.ts'
import type { EventDraft, EventType, TableChange } from '../core/table.ts'

/** The filter's names of the types of sensors. */
const types: Readonly<Record<string, EventType>> = { temp: 'Temp', fan: 'Fan', psu: 'PSU' }
const severities: Readonly<Record<string, EventDraft['severity']>> = {
  ok: 'INFO',
  high: 'WARNING',
  crit: 'CRITICAL',
  absent: 'WARNING',
  bad: 'ERROR',
}

/**
 * Sensors whose state changes, e.g.
 * `SENSORS: leaf01 temp coretemp-temp1 (Core 0): state changed from ok to high`.
 */
export function toSensorEvent(change: TableChange): EventDraft | undefined {
  const row = change.after ?? change.before
  const [kind, name, was] = [
    fieldText(row, 'type'),
    fieldText(row, 'name'),
    fieldText(change.before, 'state'),
  ]
  const type = kind === undefined || !Object.hasOwn(types, kind) ? undefined : types[kind]
  if (type === undefined || name === undefined || was === undefined) return undefined
  const description = fieldText(row, 'description')
  const tell = createEventBuilder(
    type,
    `SENSORS: ${truncatePrintable(change.hostname)} ${kind} ${name}${description ? ` (${description})` : ''}`,
    name,
  )
  if (!change.after)
    return tell(was === 'ok' ? 'WARNING' : 'INFO', `is gone; its state was ${was}`, was !== 'ok')
  const state = fieldChange(change, 'state')
  if (!state) return undefined
  const message = fieldText(change.after, 'message')
  const what = `state changed from ${state.from} to ${state.to}${message ? ` (${message})` : ''}`
  const severity = Object.hasOwn(severities, state.to) ? severities[state.to]! : 'ERROR'
  return tell(severity, what, state.to === 'ok')
}
