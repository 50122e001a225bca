/** Measurements, from ENTITY-SENSOR-MIB or Cisco's forerunner of it, with the vendors' temperature limits. */

import type { SensorSample } from '../../protocol/stats/samples.ts'
import {
  isRealFanSpeed,
  isRealTemperature,
  isRealTemperatureLimit,
} from '../../tables/host/sensor-devices.ts'
import type { PartialRow } from '../readings.ts'
import type { CachedValue } from './cached-value.ts'
import { ENTITY_ENTRY } from './inventory.ts'
import { type Columns, defineColumns, ENTERPRISES, MIB_2, type MibReader } from './mib-reader.ts'
import { type SystemInfo, VENDORS } from './system.ts'
import { createNameNumberer, toInteger, toText } from './values.ts'

const defineSensorTable = (entry: string) => ({
  units: defineColumns(entry, { type: 1, scale: 2, precision: 3 }),
  values: defineColumns(entry, { value: 4, status: 5 }),
})
const STANDARD_TABLE = defineSensorTable(`${MIB_2}.99.1.1.1`)
const CISCO_TABLE = defineSensorTable(`${ENTERPRISES}.9.9.91.1.1.1.1`)
const NAME_COLUMNS = defineColumns(ENTITY_ENTRY, { description: 2, name: 7 })
const ARISTA_LIMIT_COLUMNS = defineColumns(`${ENTERPRISES}.30065.3.12.1.1.1`, { max: 3, crit: 4 })
const CISCO_LIMIT_COLUMNS = defineColumns(`${ENTERPRISES}.9.9.91.1.2.1.1`, {
  severity: 2,
  relation: 3,
  value: 4,
})

/** By EntitySensorDataType. */
const QUANTITIES: Readonly<Record<number, SensorSample['quantity']>> = {
  ...{ 3: 'voltage', 4: 'voltage', 6: 'power' },
  ...{ 8: 'temperature', 10: 'fan' },
}
/** The scale `units`. Each step is a factor of 1,000. */
const UNIT_SCALE = 9
const STATUS = { ok: 1, nonoperational: 3 } as const
/** `greaterThan` and `greaterOrEqual`. */
const CISCO_UPPER_RELATIONS: readonly unknown[] = [3, 4]
const CISCO_SEVERITIES = { minor: 10, major: 20, critical: 30 } as const
/** These come and go with their modules, and are unavailable while a port is down. */
export const TRANSCEIVER_SENSOR =
  /transceiver|xcvr|\bDOM\b|sfp|module temperature|supply voltage sensor|(transmit|receive) power/i

/** Unscaled, like the sensor's value. */
interface Limits {
  readonly max?: number | undefined
  readonly crit?: number | undefined
}

interface Sensor {
  readonly index: string
  readonly name: string
  readonly description: string | undefined
  readonly quantity: SensorSample['quantity']
  /** The power of ten that turns a value into the quantity's unit. */
  readonly exponent: number
  readonly limits: Limits
}

/** What rarely changes about the sensors. */
export interface SensorCatalog {
  readonly sensors: readonly Sensor[]
  /** The indexes of all sensors, also of those that are not read. */
  readonly signature: string
}

export interface SensorReadings {
  readonly rows: readonly PartialRow[]
  readonly samples: readonly SensorSample[]
}

/** Limits can be configured, so they are read again at every tenth poll. */
const CATALOG_PERIOD = 10

export async function readEntitySensors(
  mib: MibReader,
  system: SystemInfo,
  cache: CachedValue<SensorCatalog>,
): Promise<SensorReadings> {
  for (const table of system.vendor === VENDORS.cisco ? [CISCO_TABLE, STANDARD_TABLE] : [STANDARD_TABLE]) {
    const columns = await mib.walkOptional(table.values)
    if (columns.value.size === 0) continue
    const signature = [...columns.value.keys()].join()
    const read = async () => ({ sensors: await readCatalog(mib, system, table), signature })
    const isCurrent = cache.value?.signature === signature
    const { sensors } = await (isCurrent ? cache.getPeriodically(CATALOG_PERIOD, read) : cache.refresh(read))
    return parseSensors(sensors, columns)
  }
  return { rows: [], samples: [] }
}

async function readCatalog(
  mib: MibReader,
  system: SystemInfo,
  table: typeof STANDARD_TABLE,
): Promise<Sensor[]> {
  const units = await mib.walk(table.units)
  const getQuantity = (index: string) => QUANTITIES[toInteger(units.type.get(index)) ?? 0]
  const indexes = [...units.type.keys()].filter(getQuantity)
  const names = await mib.getRows(NAME_COLUMNS, indexes)
  const getLimits = await readLimits(mib, system)
  const toUniqueName = createNameNumberer()
  return indexes.flatMap((index) => {
    const name = toText(names.name.get(index), 100)
    const description = toText(names.description.get(index), 100)
    if (TRANSCEIVER_SENSOR.test(`${name} ${description}`)) return []
    const scale = toInteger(units.scale.get(index)) ?? UNIT_SCALE
    return {
      index,
      name: toUniqueName(name || description || `sensor${index}`),
      description: name && description !== name ? description || undefined : undefined,
      quantity: getQuantity(index)!,
      exponent: 3 * (scale - UNIT_SCALE) - (toInteger(units.precision.get(index)) ?? 0),
      limits: getLimits(index),
    }
  })
}

async function readLimits(mib: MibReader, { vendor }: SystemInfo): Promise<(index: string) => Limits> {
  if (vendor === VENDORS.arista) {
    const { max, crit } = await mib.walk(ARISTA_LIMIT_COLUMNS)
    return (index) => ({ max: toInteger(max.get(index)), crit: toInteger(crit.get(index)) })
  }
  if (vendor !== VENDORS.cisco) return () => ({})
  const { severity, relation, value } = await mib.walk(CISCO_LIMIT_COLUMNS)
  const upper = [...value.keys()].filter((key) => CISCO_UPPER_RELATIONS.includes(relation.get(key)))
  const keysBySensor = Map.groupBy(upper, (key) => key.split('.')[0])
  return (index) => {
    const find = (level: number) =>
      toInteger(value.get(keysBySensor.get(index)?.find((key) => severity.get(key) === level) ?? ''))
    const { minor, major, critical } = CISCO_SEVERITIES
    return { max: find(minor), crit: find(major) ?? find(critical) }
  }
}

/** Dividing keeps 28.2 from becoming 28.200000000000003. */
const scaleValue = (value: number | undefined, exponent: number) =>
  value === undefined ? Number.NaN : exponent < 0 ? value / 10 ** -exponent : value * 10 ** exponent

function parseSensors(sensors: readonly Sensor[], columns: Columns<typeof STANDARD_TABLE.values>) {
  const rows: PartialRow[] = []
  const samples: SensorSample[] = []
  for (const sensor of sensors) {
    const { index, name, description, quantity, limits } = sensor
    const value = scaleValue(toInteger(columns.value.get(index)), sensor.exponent)
    const status = columns.status.get(index) ?? STATUS.ok
    const isReal =
      quantity === 'temperature'
        ? isRealTemperature(value, 'other')
        : Number.isFinite(value) && (quantity !== 'fan' || isRealFanSpeed(value))
    const isValid = status === STATUS.ok && isReal
    if (isValid) samples.push({ name, quantity, value })
    if (quantity !== 'temperature' && quantity !== 'fan') continue
    const row = { type: quantity === 'fan' ? 'fan' : 'temp', name, description }
    if (status === STATUS.nonoperational)
      rows.push({ ...row, state: 'bad', message: 'the sensor reports a fault' })
    else if (!isValid) rows.push({ ...row, state: 'absent', message: 'the sensor has no valid reading' })
    else
      rows.push({
        ...row,
        ...(quantity === 'fan'
          ? { state: 'ok' }
          : evaluateTemperature(
              value,
              [limits.max, limits.crit].map((limit) => scaleValue(limit, sensor.exponent)),
            )),
      })
  }
  return { rows, samples }
}

/** @param limits the high and the critical one, or NaN */
export function evaluateTemperature(
  celsius: number,
  limits: readonly number[],
): { state: string; message: string | null } {
  const [max, crit] = limits.map((limit) => (isRealTemperatureLimit(limit, 'other') ? limit : undefined))
  const message = [max && `max ${max} C`, crit && `crit ${crit} C`].filter(Boolean).join(', ') || null
  return { state: crit && celsius >= crit ? 'crit' : max && celsius >= max ? 'high' : 'ok', message }
}
