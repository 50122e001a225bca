/** The sensors table. Only vendors' MIBs have the state of power supplies. */

import type { SensorSample } from '../../contracts/protocol/samples.ts'
import { isRealTemperature } from '../../tables/host/sensor-devices.ts'
import { sensorsTable } from '../../tables/host/sensors.ts'
import type { TableReading } from '../driver.ts'
import { NOT_PROVIDED, type PartialRow, toReading } from '../readings.ts'
import type { CachedValue } from './cached-value.ts'
import { readEntitySensors, type SensorCatalog, type SensorReadings } from './entity-sensors.ts'
import { ENTITY_ENTRY } from './inventory.ts'
import { type Columns, defineColumns, ENTERPRISES, type MibReader } from './mib-reader.ts'
import { type SystemInfo, VENDORS } from './system.ts'
import { createNameNumberer, type MaybeValue, toInteger, toText } from './values.ts'

const ENVMON_OBJECTS = `${ENTERPRISES}.9.9.13.1`
const ENVMON_COLUMNS = {
  ...defineColumns(`${ENVMON_OBJECTS}.3.1`, { tempText: 2, celsius: 3, temp: 6 }),
  ...defineColumns(`${ENVMON_OBJECTS}.4.1`, { fanText: 2, fan: 3 }),
  ...defineColumns(`${ENVMON_OBJECTS}.5.1`, { psuText: 2, psu: 3 }),
}
/** By CiscoEnvMonState. */
const ENVMON_STATES = [
  undefined,
  'normal',
  'warning',
  'critical',
  'shutdown',
  'not present',
  'not functioning',
]
const ENVMON_NOT_PRESENT = 5
const TEMPERATURE_STATES: Readonly<Record<string, string>> = {
  warning: 'high',
  critical: 'crit',
  shutdown: 'crit',
}

/** NX-OS and IOS XE have these instead. The index is that of the entity. */
const FRU_COLUMNS = {
  ...defineColumns(`${ENTERPRISES}.9.9.117.1.1.2.1`, { psu: 2 }),
  ...defineColumns(`${ENTERPRISES}.9.9.117.1.4.1.1`, { fan: 1 }),
}
const FRU_ENTITY_COLUMNS = defineColumns(ENTITY_ENTRY, { class: 5, name: 7 })
const POWER_SUPPLY_CLASS = 6
/** `on` for a supply, and `up` for a fan. */
const FRU_OK = 2
const FAN_UNKNOWN = 1

/** The first arc of an index is the kind of component. */
const JUNIPER_COLUMNS = defineColumns(`${ENTERPRISES}.2636.3.1.13.1`, { name: 5, state: 6, celsius: 7 })
const JUNIPER_TYPES: Readonly<Record<string, string>> = { 2: 'psu', 4: 'fan' }
const JUNIPER_STATES = { unknown: 1, down: 6 } as const

export async function readSensors(
  mib: MibReader,
  system: SystemInfo,
  cache: CachedValue<SensorCatalog>,
): Promise<{ readonly reading: TableReading; readonly samples?: readonly SensorSample[] }> {
  const parts = [await readEntitySensors(mib, system, cache)]
  if (system.vendor === VENDORS.cisco) {
    const envMon = parseEnvMon(await mib.walkOptional(ENVMON_COLUMNS))
    parts.push(envMon.rows.length > 0 ? envMon : { rows: await readReplaceableUnits(mib), samples: [] })
  }
  if (system.vendor === VENDORS.juniper) parts.push(parseJuniper(await mib.walkOptional(JUNIPER_COLUMNS)))
  const [rows, samples] = [parts.flatMap((part) => part.rows), parts.flatMap((part) => part.samples)]
  return {
    reading: rows.length > 0 ? toReading(sensorsTable, rows) : NOT_PROVIDED,
    ...(samples.length > 0 && { samples }),
  }
}

/** Both MIBs have 0 for a component without a thermometer. */
function toTemperatures(name: string, value: MaybeValue): SensorSample[] {
  const celsius = toInteger(value)
  return celsius && isRealTemperature(celsius, 'other')
    ? [{ name, quantity: 'temperature', value: celsius }]
    : []
}

/** The descriptions include the state, so they are no names. An empty bay is not a fault. */
function parseEnvMon(columns: Columns<typeof ENVMON_COLUMNS>): SensorReadings {
  const rows = (['temp', 'fan', 'psu'] as const).flatMap((type) =>
    [...columns[type]].flatMap(([index, value]): PartialRow[] => {
      const reported = ENVMON_STATES[toInteger(value) ?? 0]
      const row = { type, name: `${type}${index}`, description: toText(columns[`${type}Text`].get(index)) }
      if (value === ENVMON_NOT_PRESENT) return []
      if (reported === 'normal') return [{ ...row, state: 'ok' }]
      if (reported === undefined) return [{ ...row, state: 'absent', message: 'its state is unknown' }]
      const state = (type === 'temp' && TEMPERATURE_STATES[reported]) || 'bad'
      return [{ ...row, state, message: `its state is "${reported}"` }]
    }),
  )
  return {
    rows,
    samples: [...columns.celsius].flatMap(([index, value]) => toTemperatures(`temp${index}`, value)),
  }
}

async function readReplaceableUnits(mib: MibReader): Promise<PartialRow[]> {
  const states = await mib.walkOptional(FRU_COLUMNS)
  const entities = await mib.getRows(FRU_ENTITY_COLUMNS, [...states.psu.keys(), ...states.fan.keys()])
  const toUniqueName = createNameNumberer()
  return (['psu', 'fan'] as const).flatMap((type) =>
    [...states[type]].flatMap(([index, state]): PartialRow[] => {
      // Line cards have a power state too.
      if (type === 'psu' && entities.class.get(index) !== POWER_SUPPLY_CLASS) return []
      const row = { type, name: toUniqueName(toText(entities.name.get(index), 100) || `${type}${index}`) }
      if (state === FRU_OK) return [{ ...row, state: 'ok' }]
      if (toInteger(state) === undefined || (type === 'fan' && state === FAN_UNKNOWN))
        return [{ ...row, state: 'absent', message: 'its state is unknown' }]
      return [{ ...row, state: 'bad', message: 'it is off, or reports a fault' }]
    }),
  )
}

/** Temperatures have no state here, so they are only samples. */
function parseJuniper(columns: Columns<typeof JUNIPER_COLUMNS>): SensorReadings {
  const [rows, samples]: [PartialRow[], SensorSample[]] = [[], []]
  const toUniqueName = createNameNumberer()
  for (const [index, value] of columns.state) {
    const name = toUniqueName(toText(columns.name.get(index), 100) || `component${index}`)
    const [type, state] = [JUNIPER_TYPES[index.split('.')[0]!], toInteger(value) ?? JUNIPER_STATES.unknown]
    samples.push(...toTemperatures(name, columns.celsius.get(index)))
    if (type === undefined || state === JUNIPER_STATES.unknown) continue
    const isDown = state === JUNIPER_STATES.down
    rows.push({ type, name, state: isDown ? 'bad' : 'ok', message: isDown ? 'its state is "down"' : null })
  }
  return { rows, samples }
}
