/** Temperatures, fans, power supplies and transceivers. */

import type { OpticsSample, SensorSample } from '../../protocol/stats/samples.ts'
import { sensorsTable } from '../../tables/host/sensors.ts'
import type { PartialRow } from '../readings.ts'
import { buildRows } from '../vendors/rows.ts'
import {
  type Fields,
  getAt,
  requireValue,
  toBoolean,
  toEntries,
  toList,
  toNumber,
  toObject,
  toText,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { EosOutputs } from './commands.ts'

const listAt = (parent: unknown, ...keys: string[]) => keys.flatMap((key) => toList(getAt(parent, key)))

const listThermometers = ({ temperature }: EosOutputs): Fields[] =>
  [temperature, ...listAt(temperature, 'cardSlots', 'powerSupplySlots')]
    .flatMap((slot) => listAt(slot, 'tempSensors'))
    .map(toObject)

const listSupplies = ({ power }: EosOutputs): Fields[] =>
  toEntries(getAt(power, 'powerSupplies')).map(([slot, entry]) => ({
    ...toObject(entry),
    name: `PowerSupply${slot}`,
  }))

/** An empty bay is not a fault. */
function toStatusRow(type: string, name: unknown, value: unknown, description?: unknown): PartialRow | [] {
  const status = requireValue(toText(value), 'status')
  if (status === 'notInserted') return []
  const row = { type, name: requireValue(toText(name), 'name'), description: toText(description) }
  if (status === 'ok') return { ...row, state: 'ok' }
  return {
    ...row,
    state: /^(unknown|disabled)/.test(status) ? 'absent' : 'bad',
    message: `its state is "${status}"`,
  }
}

function toTemperatureRow(sensor: Fields): PartialRow | [] {
  const row = toStatusRow('temp', sensor.name, sensor.hwStatus, sensor.description)
  if (sensor.hwStatus !== 'ok') return row
  const celsius = requireValue(toNumber(sensor.currentTemperature), '"currentTemperature"')
  const high = toNumber(sensor.overheatThreshold)
  const critical = toNumber(sensor.criticalThreshold)
  if (critical && celsius >= critical) return { ...row, state: 'crit', message: `at or above ${critical} °C` }
  if (high && celsius >= high) return { ...row, state: 'high', message: `at or above ${high} °C` }
  return toBoolean(sensor.inAlertState) ? { ...row, state: 'high', message: 'it is in the alert state' } : row
}

export function parseSensors(outputs: EosOutputs): ParsedRows | undefined {
  const fans = listAt(outputs.cooling, 'fanTraySlots', 'powerSupplySlots').flatMap((slot) =>
    listAt(slot, 'fans'),
  )
  const builders = [
    ...listThermometers(outputs).map((sensor) => () => toTemperatureRow(sensor)),
    ...fans.map(toObject).map((fan) => () => toStatusRow('fan', fan.label, fan.status)),
    ...listSupplies(outputs).map((psu) => () => toStatusRow('psu', psu.name, psu.state, psu.modelName)),
  ]
  // A virtual switch has none.
  return builders.length > 0 ? buildRows(sensorsTable, builders, (build) => build()) : undefined
}

/** Fans have no samples, because EOS gives their speed as a percentage. */
export function parseSensorSamples(outputs: EosOutputs): SensorSample[] {
  const toSample = (fields: Fields, quantity: SensorSample['quantity'], key: string) => {
    const name = toText(fields.name)
    const value = toNumber(fields[key])
    return name && value !== undefined ? [{ name, quantity, value }] : []
  }
  const thermometers = listThermometers(outputs).filter(({ hwStatus }) => hwStatus === 'ok')
  return [
    ...thermometers.flatMap((sensor) => toSample(sensor, 'temperature', 'currentTemperature')),
    ...listSupplies(outputs).flatMap((supply) => toSample(supply, 'power', 'outputPower')),
  ]
}

const OPTICS_FIELDS = {
  ...{ rxPower: 'rxPower', txPower: 'txPower', biasCurrent: 'txBias' },
  ...{ temperature: 'temperature', voltage: 'voltage' },
}

/** EOS gives power in dBm. */
export function parseOptics({ transceivers }: EosOutputs): Map<string, OpticsSample> {
  const ports = toEntries(getAt(transceivers, 'interfaces')).flatMap(([name, entry]) => {
    const readings = Object.entries(OPTICS_FIELDS).flatMap(([quantity, field]) => {
      const number = toNumber(getAt(entry, field)) ?? Number.NaN
      const value = quantity.endsWith('Power') ? 10 ** (number / 10) : number
      return Number.isFinite(value) ? [[quantity, { values: [value] }]] : []
    })
    return readings.length > 0 ? [[name, Object.fromEntries(readings) as OpticsSample] as const] : []
  })
  return new Map(ports)
}
