/** The sensors table, from the standard MIB and from the device's profile. */

import type { SensorSample } from '../../protocol/stats/samples.ts'
import { type SensorSource, STATE_PATTERN } from '../../settings/devices/profile.ts'
import { isRealReading } from '../../tables/host/sensor-devices.ts'
import { sensorsTable, UNMAPPED_STATE_MESSAGE } from '../../tables/host/sensors.ts'
import type { TableReading } from '../driver.ts'
import { NOT_PROVIDED, type PartialRow, toReading } from '../readings.ts'
import type { CachedValue } from './cached-value.ts'
import {
  evaluateTemperature,
  readEntitySensors,
  type SensorCatalog,
  type SensorReadings,
  TRANSCEIVER_SENSOR,
} from './entity-sensors.ts'
import type { MibReader } from './mib-reader.ts'
import type { MergedProfile } from './profiles/profile-set.ts'
import { type CatalogRow, RowCatalog, toLowercaseText, toMeasurement } from './row-catalog.ts'
import type { SystemInfo } from './system.ts'
import { createNameNumberer, type MaybeValue, toText } from './values.ts'

const QUANTITIES = { temp: 'temperature', fan: 'fan', psu: 'power' } as const
/** `absent` is a state that is not known. */
const STATES_BY_SEVERITY: readonly unknown[] = ['absent', 'ok', 'high', 'crit', 'bad']
/** Keeps the samples within the store's limit for one document. */
const MAX_SAMPLES = 500
const MAX_NAME_LENGTH = 100

interface Verdict {
  readonly state: string
  readonly message?: string | null
}

export const createSensorCatalog = ({ sensors }: MergedProfile): RowCatalog<SensorSource> =>
  new RowCatalog(sensors, ({ value, state, name, description, high, crit }) => ({
    live: [value, state],
    fixed: [name, description, high, crit],
  }))

export async function readSensors(
  mib: MibReader,
  system: SystemInfo,
  cache: CachedValue<SensorCatalog>,
  catalog: RowCatalog<SensorSource>,
): Promise<{ readonly reading: TableReading; readonly samples?: readonly SensorSample[] }> {
  const parts = [await readEntitySensors(mib, system, cache)]
  await catalog.discover(mib)
  await catalog.refresh(mib)
  for (const [source, rows] of Map.groupBy(catalog.rows, (row) => row.source)) {
    const hasOtherSource = parts
      .slice(1)
      .some(
        (part) =>
          part.rows.some(({ type }) => type === source.type) ||
          (!source.state && part.samples.some(({ quantity }) => quantity === QUANTITIES[source.type])),
      )
    if (!(source.fallback && hasOtherSource)) parts.push(parseSource(catalog, rows))
  }
  // Several entries may describe one sensor.
  const rows = [
    ...Map.groupBy(
      parts.flatMap((part) => part.rows),
      ({ type, name }) => `${type} ${name}`,
    ).values(),
  ].map(findWorst)
  const samples = [
    ...new Map(
      parts.flatMap((part) => part.samples).map((one) => [`${one.quantity} ${one.name}`, one]),
    ).values(),
  ]
  // A chassis has thousands of voltages, which have no row.
  if (samples.length > MAX_SAMPLES)
    samples.sort((a, b) => Number(a.quantity === 'voltage') - Number(b.quantity === 'voltage'))
  const leftOut = samples.slice(MAX_SAMPLES).filter(({ quantity }) => quantity !== 'voltage').length
  return {
    reading: rows.length + leftOut > 0 ? toReading(sensorsTable, rows, leftOut) : NOT_PROVIDED,
    ...(samples.length > 0 && { samples: samples.slice(0, MAX_SAMPLES) }),
  }
}

const findWorst = <T extends { readonly state?: unknown }>(verdicts: readonly T[]): T =>
  verdicts.reduce((a, b) =>
    STATES_BY_SEVERITY.indexOf(b.state) > STATES_BY_SEVERITY.indexOf(a.state) ? b : a,
  )

function parseSource(
  catalog: RowCatalog<SensorSource>,
  found: readonly CatalogRow<SensorSource>[],
): SensorReadings {
  const rows: PartialRow[] = []
  const samples: SensorSample[] = []
  const toUniqueName = createNameNumberer()
  for (const row of found) {
    const { source, index } = row
    const { type, label, scale = 1 } = source
    const readText = (column?: string) => toText(catalog.getCell(row, column), MAX_NAME_LENGTH) || undefined
    // Dividing keeps 28.2 from becoming 28.200000000000003.
    const readNumber = (column?: string) => toMeasurement(catalog.getCell(row, column)) / (1 / scale)
    const name = toUniqueName(
      readText(source.name) ?? (label && index === '0' ? label : `${label ?? type}${index}`),
    )
    const reported = parseState(source, catalog.getCell(row, source.state))
    if (reported?.state === 'empty' || (type === 'temp' && TRANSCEIVER_SENSOR.test(name))) continue
    const sample = { name, quantity: QUANTITIES[type], value: readNumber(source.value) }
    // Most MIBs have 0 for a component without a thermometer.
    const isMeasured =
      Number.isFinite(sample.value) &&
      isRealReading(sample, 'other') &&
      (type !== 'temp' || sample.value !== 0)
    if (isMeasured) samples.push(sample)
    const verdicts = reported ? [reported] : []
    if (isMeasured && type === 'temp') {
      const limited = evaluateTemperature(sample.value, [source.high, source.crit].map(readNumber))
      // Without a limit or a state, nothing says that it is good.
      if (limited.message) verdicts.unshift(limited)
    }
    if (verdicts.length > 0)
      rows.push({ type, name, description: readText(source.description), ...findWorst(verdicts) })
  }
  return { rows, samples }
}

function parseState({ states }: SensorSource, value: MaybeValue): Verdict | undefined {
  if (!states || value === undefined) return undefined
  const text = toLowercaseText(value)
  const rule = Object.entries(states).find(([key]) => key.toLowerCase() === text)?.[1] ?? states.other
  if (rule === undefined) return { state: 'absent', message: `${UNMAPPED_STATE_MESSAGE} "${text}"` }
  const [, state = '', reason = text] = STATE_PATTERN.exec(rule)!
  if (state === 'unknown') return { state: 'absent', message: 'its state is unknown' }
  return state === 'ok' ? { state } : { state, message: `its state is "${reason}"` }
}
