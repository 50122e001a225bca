import { describe, expect, it } from 'vitest'
import { linuxSensorsTable } from '../../../../../src/collect/linux/host/sensors.ts'
import { sensorsTable } from '../../../../../src/tables/host/sensors.ts'
import { handwritten, renderRows } from '../../../../support/tables/fixtures.ts'

/** Modeled on the kernel's hwmon and power_supply classes, which the capture machine lacks. */
const output = handwritten('hwmon.txt')
const rows = linuxSensorsTable.parse([output])
const render = (args: Record<string, string | true>) => renderRows(sensorsTable.shows[0]!, rows, args)

describe('show sensors', () => {
  it.each([
    [
      'temp',
      [
        'coretemp-temp1 | Package id 0 | ok | max 85 C, crit 100 C',
        'coretemp-temp2 | Core 0 | high | max 85 C, crit 100 C',
        'coretemp-temp3 | - | crit | max 85 C, crit 100 C',
        'nvme-temp1 | - | ok | -',
        'nvme.2-temp1 | - | bad | the sensor reports a fault',
      ],
    ],
    [
      'fan',
      [
        'cpld_fans-fan1 | Fan Tray 1 | ok | min 3000 RPM',
        'cpld_fans-fan2 | - | bad | min 3000 RPM',
        'cpld_fans-fan3 | Fan Tray 3 | absent | the fan cannot be read',
        'cpld_fans-fan4 | - | ok | -',
      ],
    ],
    [
      'psu',
      [
        'AC0 | - | ok | -',
        'AC1 | - | bad | no power comes in',
        'dps460 | - | ok | -',
        'dps460.2 | - | bad | no or too little voltage comes in',
      ],
    ],
  ])('%s', (type, lines) => {
    expect(render({ [type]: true })).toEqual(lines)
  })

  it('shows all sensors or filters by name', () => {
    expect(render({ all: true })).toHaveLength(13)
    expect(render({ all: true, name: 'AC0' })).toHaveLength(1)
    expect(render({ temp: true, name: 'AC0' })).toEqual([])
  })
})

it('lists a voltage regulator as its own kind, and reports its alarm', () => {
  const parse = (alarm: number) =>
    linuxSensorsTable.parse([
      ['name:tps53679', 'in1_label:vin', 'in1_input:12000', `curr2_crit_alarm:${alarm}`]
        .map((line) => `hwmon/hwmon0/${line}\n`)
        .join(''),
    ])
  const before = parse(0)
  const after = parse(1)
  const show = (kind: string) => renderRows(sensorsTable.shows[0]!, [...rows, ...after], { [kind]: true })
  expect(show('regulator')).toEqual(['tps53679 | - | bad | it reports curr2_crit_alarm'])
  expect(show('psu')).toEqual(render({ psu: true }))
  expect(
    sensorsTable.toEvent!({ hostname: 'leaf01', before: before[0], after: after[0] } as never),
  ).toMatchObject({
    type: 'PSU',
    severity: 'ERROR',
    message: 'SENSORS: leaf01 regulator tps53679: state changed from ok to bad (it reports curr2_crit_alarm)',
  })
})

it.each([
  ['psu', 'tps53679', false],
  ['psu', 'dps460', true],
  ['regulator', 'tps53679', true],
])('the removal of %s %s is an event, unless an upgrade from 0.1.0 causes it: %s', (type, name, isEvent) => {
  const before = { type, name, description: null, state: 'ok', message: null }
  expect(sensorsTable.toEvent!({ hostname: 'leaf01', before } as never) !== undefined).toBe(isEvent)
})

describe('sensors', () => {
  it('ignores readings that stay within the limits', () => {
    const later = output
      .replace(/(temp1_input):45000/, '$1:52000')
      .replace('fan1_input:8200', 'fan1_input:8140')
    expect(later).not.toBe(output)
    expect(linuxSensorsTable.parse([later])).toEqual(rows)
  })

  it.each([
    ['temp1_input:20000\nhwmon/hwmon0/temp1_max_alarm:1', 'high'],
    ['temp1_input:20000\nhwmon/hwmon0/temp1_crit_alarm:1', 'crit'],
    ['temp1_max:80000', 'absent'],
    ['temp1_input:-5000', 'ok'],
    ['fan1_input:500\nhwmon/hwmon0/fan1_alarm:1', 'bad'],
    ['fan1_input:500\nhwmon/hwmon0/fan1_fault:1', 'bad'],
  ])('maps %j to state %s', (values, state) => {
    expect(linuxSensorsTable.parse([`hwmon/hwmon0/${values}\n`])).toMatchObject([{ state }])
  })

  it('returns no rows on a host without sensors', () => {
    expect(linuxSensorsTable.parse([''])).toEqual([])
    expect(linuxSensorsTable.parse([undefined])).toEqual([])
  })

  it('throws on unexpected output', () => {
    expect(() => linuxSensorsTable.parse(['no such thing\n'])).toThrow(
      /^cannot parse the output of the script "sensors": expected a sensor value, got .+$/,
    )
  })
})

/** The fixture is written from Cumulus Linux's documentation, not captured from a switch. */
describe('smonctl', () => {
  const smonctl = handwritten('smonctl-from-documentation')

  it('adds the sensors of smond, and skips an entry without a name', () => {
    expect(renderRows(sensorsTable.shows[0]!, linuxSensorsTable.parse(['', smonctl]))).toEqual([
      'Fan1 | Fan Tray 1, Fan 1 | ok | min 2500 RPM, max 29000 RPM',
      'Fan2 | Fan Tray 1, Fan 2 | bad | smond reports LOW',
      'Fan3 | Fan Tray 2, Fan 1 | absent | smond reports ABSENT',
      'PSU1 | PSU1 | ok | -',
      'PSU2 | PSU2 | bad | smond reports BAD',
      'PSU2Temp1 | PSU2 Temp Sensor | absent | smond reports UNKNOWN',
      'Temp1 | Board Sensor near CPU | high | max 80 C, crit 85 C',
      'Temp2 | - | crit | crit 85 C',
    ])
    expect(linuxSensorsTable.parse([output, smonctl])).toHaveLength(rows.length + 8)
  })

  it('throws on output that is not JSON', () => {
    expect(() => linuxSensorsTable.parse([output, 'smond is not running'])).toThrow('"smonctl -j"')
  })
})
