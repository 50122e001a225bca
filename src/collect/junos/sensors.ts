/** Temperatures, fans, power supplies and transceivers. */

import type { OpticsReading, OpticsSample, SensorSample } from '../../protocol/stats/samples.ts'
import { sensorsTable } from '../../tables/host/sensors.ts'
import { buildRows } from '../vendors/rows.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { JunosOutputs } from './commands.ts'
import { findElement, getText, listElements, requireText } from './elements.ts'

interface Sensor {
  readonly name: string | undefined
  readonly type: string | undefined
  readonly item: unknown
}

const TYPES: ReadonlyMap<unknown, string> = new Map(
  Object.entries({ Temp: 'temp', Fans: 'fan', Power: 'psu' }),
)

/** Reads the number at the start of a text such as `39 degrees C / 102 degrees F`. */
function getReading(parent: unknown, key: string): number | undefined {
  const number = Number.parseFloat(getText(parent, key) ?? '')
  return Number.isFinite(number) ? number : undefined
}

function listSensors({ environment }: JunosOutputs): Sensor[] {
  const members = listElements(environment, 'multi-routing-engine-results', 'multi-routing-engine-item')
  return [environment, ...members].flatMap((member) => {
    let type: string | undefined
    return listElements(member, 'environment-information', 'environment-item').map((item) => {
      // Only the first item of a class may name it.
      const itemClass = getText(item, 'class')
      const name = getText(item, 'name')
      if (itemClass) type = TYPES.get(itemClass)
      return { name: name && [getText(member, 're-name') ?? [], name].flat().join(' '), type, item }
    })
  })
}

export function parseSensors(outputs: JunosOutputs): ParsedRows | undefined {
  const sensors = listSensors(outputs).filter(({ type }) => type)
  if (sensors.length === 0) return undefined
  return buildRows(sensorsTable, sensors, ({ name, type, item }) => {
    requireText(item, 'name')
    const status = requireText(item, 'status')
    // An empty bay is not a fault.
    if (status === 'Absent') return []
    if (status === 'OK') return { name, type, state: 'ok' }
    return { name, type, state: status === 'Testing' ? 'absent' : 'bad', message: `its state is "${status}"` }
  })
}

export const parseSensorSamples = (outputs: JunosOutputs): SensorSample[] =>
  listSensors(outputs).flatMap(({ name, type, item }) => {
    const value = getReading(item, 'temperature')
    return name && type === 'temp' && value !== undefined ? [{ name, quantity: 'temperature', value }] : []
  })

/** The start of the names of a quantity's thresholds, and then the elements that may have its value. */
const OPTICS_ELEMENTS = {
  rxPower: ['laser-rx-power', 'rx-signal-avg-optical-power', 'laser-rx-optical-power'],
  txPower: ['laser-tx-power', 'laser-output-power'],
  biasCurrent: ['laser-bias-current', 'laser-bias-current'],
  temperature: ['module-temperature', 'module-temperature'],
  voltage: ['module-voltage', 'module-voltage'],
}

function toOpticsReading(module: unknown, [prefix, ...keys]: readonly string[]): OpticsReading | undefined {
  const read = (parent: unknown) => keys.flatMap((key) => getReading(parent, key) ?? []).slice(0, 1)
  const lanes = listElements(module, 'optics-diagnostics-lane-values').flatMap(read)
  const values = lanes.length > 0 ? lanes : read(module)
  const highAlarm = getReading(module, `${prefix}-high-alarm-threshold`)
  const lowAlarm = getReading(module, `${prefix}-low-alarm-threshold`)
  const highWarning = getReading(module, `${prefix}-high-warn-threshold`)
  const lowWarning = getReading(module, `${prefix}-low-warn-threshold`)
  return values.length > 0 ? { values, highAlarm, lowAlarm, highWarning, lowWarning } : undefined
}

export function parseOptics({ optics }: JunosOutputs): Map<string, OpticsSample> {
  const samples = new Map<string, OpticsSample>()
  for (const port of listElements(optics, 'interface-information', 'physical-interface')) {
    const readings = Object.entries(OPTICS_ELEMENTS)
      .map(([quantity, keys]) => [quantity, toOpticsReading(findElement(port, 'optics-diagnostics'), keys)])
      .filter(([, reading]) => reading)
    const name = getText(port, 'name')
    if (name && readings.length > 0) samples.set(name, Object.fromEntries(readings))
  }
  return samples
}
