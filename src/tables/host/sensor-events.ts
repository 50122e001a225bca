import { truncatePrintable } from '../../text/format/table.ts'
import { createEventBuilder, fieldChange, fieldText } from '../core/event-builder.ts'
import type { EventDraft, EventType, TableChange } from '../core/table.ts'

const EVENT_TYPE_BY_SENSOR: Readonly<Record<string, EventType>> = { temp: 'Temp', fan: 'Fan', psu: 'PSU' }
const SEVERITY_BY_STATE: Readonly<Record<string, EventDraft['severity']>> = {
  ok: 'INFO',
  high: 'WARNING',
  crit: 'CRITICAL',
  absent: 'WARNING',
  bad: 'ERROR',
}

/**
 * Reports state changes, e.g. `SENSORS: leaf01 temp coretemp-temp1 (Core 0): state changed from ok to high`.
 */
export function toSensorEvent(change: TableChange): EventDraft | undefined {
  const row = change.after ?? change.before
  const [kind, name, previous] = [
    fieldText(row, 'type'),
    fieldText(row, 'name'),
    fieldText(change.before, 'state'),
  ]
  const type =
    kind === undefined || !Object.hasOwn(EVENT_TYPE_BY_SENSOR, kind) ? undefined : EVENT_TYPE_BY_SENSOR[kind]
  if (type === undefined || name === undefined || previous === undefined) return undefined
  const description = fieldText(row, 'description')
  const event = createEventBuilder(
    type,
    `SENSORS: ${truncatePrintable(change.hostname)} ${kind} ${name}${description ? ` (${description})` : ''}`,
    name,
  )
  if (!change.after)
    return event(
      previous === 'ok' ? 'WARNING' : 'INFO',
      `is gone; its state was ${previous}`,
      previous !== 'ok',
    )
  const state = fieldChange(change, 'state')
  if (!state) return undefined
  const message = fieldText(change.after, 'message')
  const text = `state changed from ${state.from} to ${state.to}${message ? ` (${message})` : ''}`
  const severity = Object.hasOwn(SEVERITY_BY_STATE, state.to) ? SEVERITY_BY_STATE[state.to]! : 'ERROR'
  return event(severity, text, state.to === 'ok')
}
