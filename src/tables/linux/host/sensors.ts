import { compareStrings } from '../../../text/format/natural-sort.ts'
import { defineScriptSource, POLL_EVERY_OTHER_CYCLE } from '../../core/source-definitions.ts'
import type { Row } from '../../core/table.ts'
import { sensorsTable } from '../../host/sensors.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { parseSmonctl, smonctlSource } from './smonctl.ts'

/** Reads sysfs directly, so that no vendor tool is needed. Old drivers keep their files in `device`. */
const source = defineScriptSource(
  'sensors',
  `cd /sys/class 2>/dev/null || exit 0
set --
for chip in hwmon/hwmon*; do
  [ -e $chip/name ] || [ ! -e $chip/device/name ] || chip=$chip/device
  set -- "$@" $chip/name $chip/temp*_* $chip/fan*_* $chip/in1_* $chip/in*_*alarm $chip/curr*_*alarm $chip/power*_*alarm
done
grep -sH . "$@" power_supply/*/type power_supply/*/online power_supply/*/present power_supply/*/health
[ $? -le 2 ]`,
  POLL_EVERY_OTHER_CYCLE,
)

export const linuxSensorsTable = defineLinuxTable(sensorsTable, {
  sources: [source, smonctlSource],
  parse: ([sysfs = '', smonctl]) => [...parseSensors(sysfs), ...parseSmonctl(smonctl)],
})

/** The sysfs attributes of one chip or power supply, keyed by file name, e.g. `temp1_input`. */
type SysfsValues = ReadonlyMap<string, string>

function parseSensors(output: string): Row[] {
  const devices = new Map<string, Map<string, string>>()
  for (const line of output.split('\n').filter((text) => text !== '')) {
    const match = /^((?:hwmon|power_supply)\/[^/]+)\/(?:device\/)?(\w+):(.*)$/.exec(line)
    if (!match) throw unexpectedOutputError(source, `expected a sensor value, got "${line.slice(0, 60)}"`)
    const values = devices.get(match[1]!) ?? new Map<string, string>()
    devices.set(match[1]!, values.set(match[2]!, match[3]!.trim()))
  }
  const chipCounts = new Map<string, number>()
  return [...devices]
    .sort(([a], [b]) => a.length - b.length || compareStrings(a, b))
    .flatMap(([path, values]) => {
      if (path.startsWith('power_supply/'))
        return toPowerSupplyRows(path.slice('power_supply/'.length), values)
      const chip = (values.get('name') ?? path.slice('hwmon/'.length)).replace(/\s+/g, '_')
      // hwmon numbers can change across reboots, so use the chip name and number only the duplicates.
      const number = (chipCounts.get(chip) ?? 0) + 1
      chipCounts.set(chip, number)
      return toChipRows(number === 1 ? chip : `${chip}.${number}`, values)
    })
}

function toChipRows(chip: string, values: SysfsValues): Row[] {
  const sensors = [...values.keys()].map((file) => /^((?:temp|fan)\d+)_/.exec(file)?.[1])
  // Skip disabled sensors.
  const enabled = sensors.filter((sensor) => sensor !== undefined && values.get(`${sensor}_enable`) !== '0')
  const rows = [...new Set(enabled as string[])].map((sensor): Row => {
    const number = (attribute: string) => getInteger(values, `${sensor}_${attribute}`)
    const type = sensor.startsWith('fan') ? 'fan' : 'temp'
    const { state, message } = type === 'fan' ? evaluateFan(number) : evaluateTemperature(number)
    const description = values.get(`${sensor}_label`) ?? null
    return { type, name: `${chip}-${sensor}`, description, state, message }
  })
  // PMBus power supplies label their input voltage `vin`.
  if (values.get('in1_label') === 'vin') rows.push(toPmbusSupplyRow(chip, values))
  return rows
}

type AttributeReader = (attribute: string) => number | undefined

interface SensorState {
  readonly state: string
  readonly message: string | null
}

function evaluateTemperature(attribute: AttributeReader): SensorState {
  const input = attribute('input')
  const [max, crit, emergency] = ['max', 'crit', 'emergency'].map((name) => toLimit(attribute(name)))
  const isOn = (...alarms: string[]) => alarms.some((alarm) => attribute(alarm) === 1)
  const limits = [
    ...(max === undefined ? [] : [`max ${max / 1000} C`]),
    ...(crit === undefined ? [] : [`crit ${crit / 1000} C`]),
  ].join(', ')
  const message = limits || null
  if (attribute('fault') === 1) return { state: 'bad', message: 'the sensor reports a fault' }
  if (input === undefined) return { state: 'absent', message: 'the sensor cannot be read' }
  if (isOn('crit_alarm', 'emergency_alarm') || isOver(input, crit) || isOver(input, emergency))
    return { state: 'crit', message }
  if (isOn('max_alarm') || isOver(input, max)) return { state: 'high', message }
  if (isOn('min_alarm', 'lcrit_alarm')) return { state: 'bad', message: 'it is too cold' }
  if (isOn('alarm'))
    return { state: 'bad', message: `the sensor reports an alarm${limits && ` (${limits})`}` }
  return { state: 'ok', message }
}

const MAX_LIMIT_MILLIDEGREES = 1_000_000

/** Many drivers report an unset limit as 0, and NVMe drives as 65,535 K. */
function toLimit(value: number | undefined): number | undefined {
  return value !== undefined && value > 0 && value < MAX_LIMIT_MILLIDEGREES ? value : undefined
}

function isOver(input: number, limit: number | undefined): boolean {
  return limit !== undefined && input >= limit
}

function evaluateFan(attribute: AttributeReader): SensorState {
  const [input, min] = ['input', 'min'].map(attribute)
  const message = min === undefined ? null : `min ${min} RPM`
  if (attribute('fault') === 1) return { state: 'bad', message: 'the fan reports a fault' }
  if (input === undefined) return { state: 'absent', message: 'the fan cannot be read' }
  // A stopped fan without a minimum speed is not a fault: many fans stop when the system is cool.
  const alarm = ['alarm', 'min_alarm', 'max_alarm'].some((name) => attribute(name) === 1)
  if (alarm || (min !== undefined && input < min)) return { state: 'bad', message }
  return { state: 'ok', message }
}

const SUPPLY_ALARM = /^(in|curr|power)\d+_(\w+_)?alarm$/

function toSupplyRow(name: string, state: string, message: string | null): Row {
  return { type: 'psu', name, description: null, state, message }
}

function toPmbusSupplyRow(chip: string, values: SysfsValues): Row {
  const input = getInteger(values, 'in1_input')
  const alarms = [...values.keys()].filter((file) => SUPPLY_ALARM.test(file) && values.get(file) === '1')
  if (input === undefined) return toSupplyRow(chip, 'absent', 'the supply cannot be read')
  if (input <= 0 || alarms.some((file) => /^in1_(lcrit|min)_alarm$/.test(file)))
    return toSupplyRow(chip, 'bad', 'no or too little voltage comes in')
  if (alarms.length > 0) return toSupplyRow(chip, 'bad', `it reports ${alarms.join(', ')}`)
  return toSupplyRow(chip, 'ok', null)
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
