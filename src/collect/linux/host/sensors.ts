import { compareStrings } from '../../../base/text/format/natural-sort.ts'
import { defineScriptSource, POLL_EVERY_OTHER_CYCLE } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import {
  classifySensorDevice,
  isRealFanLimit,
  isRealFanSpeed,
  isRealReading,
  isRealTemperature,
  isRealTemperatureLimit,
  type SensorDevice,
  type SensorReading,
} from '../../../tables/host/sensor-devices.ts'
import { sensorsTable } from '../../../tables/host/sensors.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { parseEachEntry } from '../core/skipped-entries.ts'
import { parseSmonctl, smonctlSource } from './smonctl.ts'

/** Reads sysfs directly, so that no vendor tool is needed. Old drivers keep their files in `device`. */
export const sensorsSource = defineScriptSource(
  'sensors',
  `cd /sys/class 2>/dev/null || exit 0
set --
exists() { [ -e "$1" ]; }
for chip in hwmon/hwmon*; do
  name=$chip/name
  [ -e $name ] || name=$chip/device/name
  exists $chip/*_input || ! exists $chip/device/*_input || chip=$chip/device
  set -- "$@" $name $chip/temp*_* $chip/fan*_* $chip/in1_* $chip/in*_*alarm $chip/curr*_*alarm $chip/power*_*alarm
  set -- "$@" $chip/in[!1]*_input $chip/in1?_input $chip/power*_input
done
grep -asH . "$@" power_supply/*/type power_supply/*/online power_supply/*/present power_supply/*/health
[ $? -le 2 ]`,
  POLL_EVERY_OTHER_CYCLE,
)

export const linuxSensorsTable = defineLinuxTable(sensorsTable, {
  sources: [sensorsSource, smonctlSource],
  parse: ([sysfs = '', smonctl]) => [...parseSensors(sysfs), ...parseSmonctl(smonctl)],
})

/** The sysfs attributes of one chip or power supply, keyed by file name, e.g. `temp1_input`. */
type SysfsValues = ReadonlyMap<string, string>

interface SysfsDevice {
  readonly name: string
  readonly isChip: boolean
  readonly values: SysfsValues
}

function parseSensors(output: string): Row[] {
  return parseDevices(output).flatMap(({ name, isChip, values }) =>
    isChip ? toChipRows(name, values) : toPowerSupplyRows(name, values),
  )
}

/** hwmon's file prefixes, with their units per degree, RPM, volt and watt. */
const QUANTITIES: ReadonlyMap<string, readonly [SensorReading['quantity'], number]> = new Map([
  ['temp', ['temperature', 1000]],
  ['fan', ['fan', 1]],
  ['in', ['voltage', 1000]],
  ['power', ['power', 1e6]],
])

/** Returns the valid readings in the output of `sensorsSource`, which the table does not store. */
export function parseSensorReadings(output: string): SensorReading[] {
  const chips = parseDevices(output).filter(({ isChip }) => isChip)
  return chips.flatMap(({ name: chip, values }) =>
    [...values.keys()].flatMap((file) => {
      const [, sensor, prefix = ''] = /^(([a-z]+)\d+)_input$/.exec(file) ?? []
      const [quantity, scale = 1] = QUANTITIES.get(prefix) ?? []
      const number = (attribute: string) => getInteger(values, `${sensor}_${attribute}`)
      const input = number('input')
      if (!quantity || input === undefined) return []
      if (number('enable') === 0 || number('fault') === 1 || isEmptyCage(chip, number)) return []
      const reading = { name: `${chip}-${sensor}`, quantity, value: input / scale }
      return isRealReading(reading, classifySensorDevice(chip)) ? [reading] : []
    }),
  )
}

function parseDevices(output: string): SysfsDevice[] {
  const devices = new Map<string, Map<string, string>>()
  const lines = output.split('\n').filter((text) => text !== '')
  parseEachEntry(lines, (line) => {
    const match = /^((?:hwmon|power_supply)\/[^/]+)\/(?:device\/)?(\w+):(.*)$/s.exec(line)
    if (!match)
      throw unexpectedOutputError(sensorsSource, `expected a sensor value, got "${line.slice(0, 60)}"`)
    const values = devices.get(match[1]!) ?? new Map<string, string>()
    devices.set(match[1]!, values.set(match[2]!, match[3]!.trim()))
  })
  const chipCounts = new Map<string, number>()
  return [...devices]
    .sort(([a], [b]) => a.length - b.length || compareStrings(a, b))
    .map(([path, values]) => {
      if (path.startsWith('power_supply/'))
        return { name: path.slice('power_supply/'.length), isChip: false, values }
      const chip = (values.get('name') ?? path.slice('hwmon/'.length)).replace(/\s+/g, '_')
      // hwmon numbers can change across reboots, so use the chip name and number only the duplicates.
      const number = (chipCounts.get(chip) ?? 0) + 1
      chipCounts.set(chip, number)
      return { name: number === 1 ? chip : `${chip}.${number}`, isChip: true, values }
    })
}

function toChipRows(chip: string, values: SysfsValues): Row[] {
  const device = classifySensorDevice(chip)
  const sensors = [...values.keys()].flatMap((file) => /^((?:temp|fan)\d+)_/.exec(file)?.[1] ?? [])
  const rows = [...new Set(sensors)].flatMap((sensor): Row[] => {
    const number = (attribute: string) => getInteger(values, `${sensor}_${attribute}`)
    if (number('enable') === 0 || isEmptyCage(chip, number)) return []
    const type = sensor.startsWith('fan') ? 'fan' : 'temp'
    const { state, message } = type === 'fan' ? evaluateFan(number) : evaluateTemperature(number, device)
    const description = values.get(`${sensor}_label`) ?? null
    return [{ type, name: `${chip}-${sensor}`, description, state, message }]
  })
  if (isPowerSupply(device, values)) rows.push(toPmbusSupplyRow(chip, values))
  else if (isRegulator(device, values)) rows.push(toRegulatorRow(chip, values))
  return rows
}

/** mlxsw lists a sensor for each cage. All its values are 0 without a module that has a thermometer. */
function isEmptyCage(chip: string, attribute: AttributeReader): boolean {
  return (
    chip.startsWith('mlxsw') &&
    ['input', 'crit', 'emergency'].every((name) => attribute(name) === 0) &&
    attribute('fault') !== 1
  )
}

/** A supply is fed by the mains or by 48 V, and a regulator by a lower voltage. */
const MIN_SUPPLY_MILLIVOLTS = 36_000
/** No regulator runs on less. A supply without power often reads a residual voltage. */
const MIN_REGULATOR_MILLIVOLTS = 2500

/** Every PMBus device labels its input `vin`. With an unknown driver, a fan or the voltage decides. */
function isPowerSupply(device: SensorDevice, values: SysfsValues): boolean {
  const hasInput = values.get('in1_label') === 'vin'
  if (device === 'supply') return hasInput || values.has('in1_input')
  if (device !== 'other' || !hasInput) return false
  const getMillivolts = (attribute: string) => getInteger(values, `in1_${attribute}`) ?? 0
  // A supply that loses its input must not vanish as if it were a regulator.
  if (getMillivolts('input') < MIN_REGULATOR_MILLIVOLTS) return true
  return (
    ['input', 'min', 'lcrit', 'rated_min'].some((name) => getMillivolts(name) >= MIN_SUPPLY_MILLIVOLTS) ||
    [...values].some(
      ([file, value]) => file.startsWith('fan') || (LOW_INPUT_ALARM.test(file) && value === '1'),
    )
  )
}

/** Thermometers share name prefixes with regulators, but have no `vin`. Several inputs are numbered. */
function isRegulator(device: SensorDevice, values: SysfsValues): boolean {
  const label = values.get('in1_label')
  return label === 'vin' || (label === 'vin1' && device === 'regulator')
}

type AttributeReader = (attribute: string) => number | undefined

interface SensorState {
  readonly state: string
  readonly message: string | null
}

function evaluateTemperature(attribute: AttributeReader, device: SensorDevice): SensorState {
  const input = attribute('input')
  const [max, crit, emergency] = ['max', 'crit', 'emergency']
    .map(attribute)
    .map((limit) => (limit !== undefined && isRealTemperatureLimit(limit / 1000, device) ? limit : undefined))
  // A chip compares with a limit of 0 or less like any other, so its alarm is always on.
  const isAlwaysOn = (alarm: string) =>
    alarm === 'alarm'
      ? (attribute('max') ?? 1) <= 0 && crit === undefined
      : /^(max|crit|emergency)_/.test(alarm) && (attribute(alarm.replace('_alarm', '')) ?? 1) <= 0
  const isOn = (...alarms: string[]) => alarms.some((alarm) => attribute(alarm) === 1 && !isAlwaysOn(alarm))
  const limits = [
    ...(max === undefined ? [] : [`max ${max / 1000} C`]),
    ...(crit === undefined ? [] : [`crit ${crit / 1000} C`]),
  ].join(', ')
  const message = limits || null
  if (attribute('fault') === 1) return { state: 'bad', message: 'the sensor reports a fault' }
  if (input === undefined) return { state: 'absent', message: 'the sensor cannot be read' }
  if (!isRealTemperature(input / 1000, device))
    return { state: 'absent', message: 'the sensor has no valid reading' }
  if (isOn('crit_alarm', 'emergency_alarm') || isOver(input, crit) || isOver(input, emergency))
    return { state: 'crit', message }
  if (isOn('max_alarm') || isOver(input, max)) return { state: 'high', message }
  if (isOn('min_alarm', 'lcrit_alarm')) return { state: 'bad', message: 'it is too cold' }
  if (isOn('alarm'))
    return { state: 'bad', message: `the sensor reports an alarm${limits && ` (${limits})`}` }
  return { state: 'ok', message }
}

function isOver(input: number, limit: number | undefined): boolean {
  return limit !== undefined && input >= limit
}

function evaluateFan(attribute: AttributeReader): SensorState {
  const input = attribute('input')
  const limit = attribute('min')
  const min = limit !== undefined && isRealFanLimit(limit) ? limit : undefined
  const message = min === undefined ? null : `min ${min} RPM`
  if (attribute('fault') === 1) return { state: 'bad', message: 'the fan reports a fault' }
  if (input === undefined) return { state: 'absent', message: 'the fan cannot be read' }
  const alarm = ['alarm', 'min_alarm', 'max_alarm'].some((name) => attribute(name) === 1)
  if (!alarm && !isRealFanSpeed(input)) return { state: 'absent', message: 'the fan has no valid reading' }
  // A stopped fan without a minimum speed is not a fault: many fans stop when the system is cool.
  if (alarm || (min !== undefined && input < min)) return { state: 'bad', message }
  return { state: 'ok', message }
}

const LOW_INPUT_ALARM = /^in1_(lcrit|min)_alarm$/
const SUPPLY_ALARM = /^(in|curr|power)\d+_(\w+_)?alarm$/

const listPowerAlarms = (values: SysfsValues) =>
  [...values.keys()].filter((file) => SUPPLY_ALARM.test(file) && values.get(file) === '1')

function toSupplyRow(name: string, state: string, message: string | null): Row {
  return { type: 'psu', name, description: null, state, message }
}

function toPmbusSupplyRow(chip: string, values: SysfsValues): Row {
  const input = getInteger(values, 'in1_input')
  const alarms = listPowerAlarms(values)
  if (input === undefined) return toSupplyRow(chip, 'absent', 'the supply cannot be read')
  // Some drivers of supplies report an output, or another unit, as an unlabeled `in1`.
  const minInput = values.get('in1_label') === 'vin' ? MIN_REGULATOR_MILLIVOLTS : 1
  if (input < minInput || alarms.some((file) => LOW_INPUT_ALARM.test(file)))
    return toSupplyRow(chip, 'bad', 'no or too little voltage comes in')
  if (alarms.length > 0) return toSupplyRow(chip, 'bad', `it reports ${alarms.join(', ')}`)
  return toSupplyRow(chip, 'ok', null)
}

/** Only the chip's alarms are faults: it also reads 0 V if the board does not wire its input sense pin. */
function toRegulatorRow(chip: string, values: SysfsValues): Row {
  const toRow = (state: string, message: string | null) => ({
    ...toSupplyRow(chip, state, message),
    type: 'regulator',
  })
  const input = getInteger(values, 'in1_input')
  const alarms = listPowerAlarms(values)
  if (alarms.length > 0) return toRow('bad', `it reports ${alarms.join(', ')}`)
  if (input === undefined) return toRow('absent', 'the regulator cannot be read')
  return toRow('ok', input > 0 ? null : 'its input reads 0 V, without an alarm')
}

/** Reports only mains supplies, because an offline battery or USB port is not a fault. */
function toPowerSupplyRows(name: string, values: SysfsValues): Row[] {
  if (values.get('type') !== 'Mains') return []
  const health = values.get('health') ?? 'Good'
  if (values.get('present') === '0') return [toSupplyRow(name, 'absent', 'not plugged in')]
  if (values.get('online') === '0') return [toSupplyRow(name, 'bad', 'no power comes in')]
  if (health !== 'Good' && health !== 'Unknown')
    return [toSupplyRow(name, 'bad', `its health is "${health}"`)]
  return [toSupplyRow(name, 'ok', null)]
}

function getInteger(values: SysfsValues, file: string): number | undefined {
  const text = values.get(file)
  return text !== undefined && /^-?\d+$/.test(text) ? Number(text) : undefined
}
