import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, getFieldChange } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter, matchesFilter } from '../core/filters.ts'
import type { EventDraft, EventType, QueryArguments, StoredRow, Table, TableChange } from '../core/table.ts'
import { classifySensorDevice } from './sensor-devices.ts'

const keys = ['type', 'name']

/** Starts the `message` of an `absent` part for whose reported state the device's profile has no entry. */
export const UNMAPPED_STATE_MESSAGE = 'its profile does not know the state'

/**
 * Temperature sensors, fans, power supplies and voltage regulators. `state` is ok, high, crit, absent
 * (unreadable or unplugged) or bad (faulty, or a fan below its minimum speed). `message` gives the
 * thresholds. Readings are not stored: they differ on every poll, which would flood history and make
 * `Last Changed` meaningless.
 */
export const sensorsTable: Table = {
  name: 'sensors',
  fields: [...keys, 'description', 'state', 'message'],
  keys,
  shows: [
    {
      name: 'sensors',
      usage: `show sensors all|psu|temp|fan|regulator [<name>] ${COMMON_QUERY_USAGE}`,
      summary: 'state of temperature sensors, fans, power supplies and voltage regulators',
      columns: toColumns('Hostname', 'Name', 'Description?', 'State', 'Message?', 'Last Changed'),
      filter: buildFilter,
    },
  ],
  toEvent: toSensorEvent,
}

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const type = ['psu', 'temp', 'fan', 'regulator'].find((keyword) => args[keyword])
  const name = createNameFilter(args, 'name')
  return ({ row }) => matchesFilter(type, row.type) && name(row.name)
}

/** Regulators have the type PSU, so that one filter selects all alarms about power. */
const EVENT_TYPE_BY_SENSOR: Readonly<Record<string, EventType>> = {
  temp: 'Temp',
  fan: 'Fan',
  psu: 'PSU',
  regulator: 'PSU',
}
const SEVERITY_BY_STATE: Readonly<Record<string, EventDraft['severity']>> = {
  ok: 'INFO',
  high: 'WARNING',
  crit: 'CRITICAL',
  absent: 'WARNING',
  bad: 'ERROR',
}

/** True for the types of sensor whose removal is no repair. */
export const isReplaceablePart = (type: unknown): boolean => type === 'psu' || type === 'fan'

/** Reports state changes, e.g. `SENSORS: leaf01 fan fan1: state changed from ok to absent`. */
function toSensorEvent(change: TableChange): EventDraft | undefined {
  const row = change.after ?? change.before
  const kind = formatFieldForEvent(row, 'type')
  const name = formatFieldForEvent(row, 'name')
  const previous = formatFieldForEvent(change.before, 'state')
  const type =
    kind === undefined || !Object.hasOwn(EVENT_TYPE_BY_SENSOR, kind) ? undefined : EVENT_TYPE_BY_SENSOR[kind]
  if (type === undefined || name === undefined || previous === undefined) return undefined
  // For stored rows: agents of 0.1.0 listed regulators as supplies, and their upgrade replaces those rows.
  if (!change.after && kind === 'psu' && classifySensorDevice(name) === 'regulator') return undefined
  const description = formatFieldForEvent(row, 'description')
  const sensor = `${kind} ${name}${description ? ` (${description})` : ''}`
  const event = createEventBuilder(type, `SENSORS: ${truncatePrintable(change.hostname)} ${sensor}`, name)
  // A supply is unplugged, and so fails, before it is pulled. A slot that was `absent` may always have been.
  const isLoss = previous === 'ok' || (isReplaceablePart(kind) && previous !== 'absent')
  if (!change.after) return event(isLoss ? 'WARNING' : 'INFO', `is gone; its state was ${previous}`, !isLoss)
  const state = getFieldChange(change, 'state')
  if (!state) return undefined
  const message = formatFieldForEvent(change.after, 'message')
  const text = `state changed from ${state.from} to ${state.to}${message ? ` (${message})` : ''}`
  const severity = Object.hasOwn(SEVERITY_BY_STATE, state.to) ? SEVERITY_BY_STATE[state.to]! : 'ERROR'
  return event(severity, text, state.to === 'ok')
}
