import { defineExecSource, type JsonObject } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import {
  isRealFanLimit,
  isRealReading,
  isRealTemperatureLimit,
  type SensorReading,
} from '../../../tables/host/sensor-devices.ts'
import { parseJsonObjects } from '../core/json.ts'
import { getString } from '../core/json-getters.ts'

/**
 * The sensors of Cumulus Linux's smond, which knows the platform's thresholds and reads the presence of fans
 * and power supplies from registers that hwmon lacks. smonctl is a Python program, so it runs once a minute.
 */
export const smonctlSource = defineExecSource(['smonctl', '-j'], { pollEvery: 4 })

/** smond's other types, such as `volt`, have no counterpart in the table. */
const SENSOR_TYPES: ReadonlyMap<unknown, string> = new Map([
  ['temp', 'temp'],
  ['fan', 'fan'],
  ['power', 'psu'],
])

const SENSOR_STATES: ReadonlyMap<unknown, string> = new Map(
  Object.entries({
    OK: 'ok',
    HIGH: 'high',
    CRITICAL: 'crit',
    LOW: 'bad',
    LCRITICAL: 'bad',
    BAD: 'bad',
    ABSENT: 'absent',
  }),
)

/** Parses the output of `smonctlSource`, which is undefined on other systems. */
export function parseSmonctl(output: string | undefined): Row[] {
  if (output === undefined) return []
  return parseJsonObjects(output, smonctlSource, ['name']).flatMap((sensor) => {
    const name = getString(sensor, 'name')!
    const type = /^PSU\d+$/i.test(name) ? 'psu' : SENSOR_TYPES.get(sensor.type)
    if (type === undefined) return []
    const reported = getString(sensor, 'state')?.toUpperCase() ?? 'no state'
    // Any other state, such as UNKNOWN, is treated like a sensor that cannot be read.
    const state = SENSOR_STATES.get(reported) ?? 'absent'
    const isVerdictOnly = state === 'bad' || state === 'absent'
    const message = isVerdictOnly ? `smond reports ${reported}` : formatLimits(type, sensor)
    return { type, name, description: getString(sensor, 'description') || null, state, message }
  })
}

const QUANTITY_BY_TYPE: ReadonlyMap<unknown, SensorReading['quantity']> = new Map([
  ['temp', 'temperature'],
  ['fan', 'fan'],
  ['power', 'power'],
  ['volt', 'voltage'],
] as const)

/** Returns the readings of the sensors that smond can read. */
export function parseSmonctlReadings(output: string): SensorReading[] {
  return parseJsonObjects(output, smonctlSource, ['name']).flatMap((sensor) => {
    const quantity = QUANTITY_BY_TYPE.get(sensor.type)
    const state = SENSOR_STATES.get(getString(sensor, 'state')?.toUpperCase()) ?? 'absent'
    if (!quantity || state === 'absent') return []
    const reading = {
      name: getString(sensor, 'name')!,
      quantity,
      value: Number.parseFloat(String(sensor.input)),
    }
    return isRealReading(reading, 'other') ? [reading] : []
  })
}

/** smond's own `msg` is not used, because it contains the reading and would change on every poll. */
function formatLimits(type: string, sensor: JsonObject): string | null {
  const isSet = (value: number) =>
    type === 'fan' ? isRealFanLimit(value) : isRealTemperatureLimit(value, 'other')
  const format = (limit: string, unit: string) =>
    isSet(Number(sensor[limit])) ? `${limit} ${Number(sensor[limit])} ${unit}` : []
  if (type === 'psu') return null
  const limits = type === 'fan' ? ['min', 'max'] : ['max', 'crit']
  const unit = type === 'fan' ? 'RPM' : 'C'
  return limits.flatMap((limit) => format(limit, unit)).join(', ') || null
}
