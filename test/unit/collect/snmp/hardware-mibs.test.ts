import { describe, expect, it } from 'vitest'
import { E, M, PolledDevice, pollDevice, system, table, text } from '../../../support/snmp-objects.ts'

const ENTITY = `${M}.47.1.1.1.1`

describe('inventory', () => {
  it.each([
    ['Cisco NX-OS(tm) n9000, Software (n9000-dk9), Version 9.3(8), RELEASE SOFTWARE', 'NX-OS', '9.3(8)'],
    [
      'Cisco IOS Software [Amsterdam], Catalyst Software (CAT9K_IOSXE), Version 17.3.4, RELEASE',
      'IOS XE',
      '17.3.4',
    ],
    ['Cisco IOS Software, C2960 Software,\r\nVersion 15.0(2)SE, RELEASE', 'IOS', '15.0(2)SE'],
    [
      'Juniper Networks, Inc. qfx5100 Ethernet Switch, kernel JUNOS 21.4R3.15, Build date',
      'Junos',
      '21.4R3.15',
    ],
    ['RouterOS CCR2004', 'RouterOS', null],
  ])('reads the OS from "%s"', async (description, name, version) => {
    expect((await pollDevice(system(1, description))).rows('os')).toEqual([{ name, version }])
  })

  it('lists the serial numbers of a stack', async () => {
    const chassis = (serial: string) => ({
      5: 3,
      8: text('N/A'),
      11: text(serial),
      12: text('Acme'),
      13: text('X1'),
    })
    const device = await pollDevice(
      system(1),
      table(ENTITY, { 1: chassis('A'), 2: chassis('B'), 3: { ...chassis('C'), 5: 9 } }),
    )
    expect(device.pick('board', 'vendor', 'model', 'serialNo', 'rev')).toEqual([['Acme', 'X1', 'A, B', null]])
    expect(device.pick('inventory', 'switch')).toEqual([['X1']])
  })
})

describe('sensors', () => {
  const celsius = (tenths: number, status = 1) => ({ 1: 8, 2: 9, 3: 1, 4: tenths, 5: status })

  it('scales values, and compares temperatures with their limits', async () => {
    const names = ['Board', 'Board', 'CPU', 'Rear', 'Rail', 'DOM Temperature Sensor for Ethernet1', 'Fan']
    const device = new PolledDevice(
      system(30065),
      table(ENTITY, Object.fromEntries(names.map((name, i) => [i + 1, { 2: text(name) }]))),
      table(`${M}.99.1.1.1`, {
        ...{ 1: celsius(282), 2: celsius(700), 3: celsius(0, 2), 4: celsius(0, 3) },
        ...{ 5: { 1: 4, 2: 8, 3: 0, 4: 3300, 5: 1 }, 6: celsius(0, 2), 7: { 1: 10, 4: 9000, 5: 1 } },
      }),
      table(`${E}.30065.3.12.1.1.1`, { 1: { 3: 1e9, 4: 1e9 }, 2: { 3: 650, 4: 750 } }),
    )
    const { sensors } = await device.poll('tables')
    expect(sensors?.map(({ name, value }) => `${name} ${value}`)).toEqual([
      'Board 28.2',
      'Board#2 70',
      'Rail 3.3',
      'Fan 9000',
    ])
    expect(device.pick('sensors', 'name', 'state').join(' ')).toBe(
      'Board,ok Board#2,high CPU,absent Rear,bad Fan,ok',
    )
    expect(device.rows('sensors')[1]!.message).toBe('max 65 C, crit 75 C')
  })

  it('reads the limits, supplies and fans of NX-OS', async () => {
    const device = await pollDevice(
      system(9),
      table(ENTITY, {
        1: { 7: text('Outlet') },
        2: { 5: 6, 7: text('PS1') },
        3: { 5: 9 },
        4: { 7: text('Fan1') },
      }),
      table(`${E}.9.9.91.1.1.1.1`, { 1: celsius(700) }),
      table(`${E}.9.9.91.1.2.1.1`, { '1.1': { 2: 20, 3: 1, 4: 900 }, '1.2': { 2: 20, 3: 4, 4: 670 } }),
      table(`${E}.9.9.117.1.1.2.1`, { 2: { 2: 5 }, 3: { 2: 3 } }),
      { [`${E}.9.9.117.1.4.1.1.1.4`]: 2 },
    )
    expect(device.pick('sensors', 'type', 'name', 'state').join(' ')).toBe(
      'temp,Outlet,crit psu,PS1,bad fan,Fan1,ok',
    )
  })

  it("reads a Catalyst's states, without its empty bays", async () => {
    const device = await pollDevice(
      system(9),
      table(`${E}.9.9.13.1.3.1`, { 1: { 3: 61, 6: 2 } }),
      table(`${E}.9.9.13.1.5.1`, { 2: { 3: 6 }, 3: { 3: 5 }, 4: { 3: 1 } }),
    )
    expect(device.pick('sensors', 'name', 'state').join(' ')).toBe('temp1,high psu2,bad psu4,ok')
  })

  it('reads the supplies and fans of Junos', async () => {
    const components = {
      '2.1.0.0': { 5: text('PEM 0'), 6: 6, 7: 0 },
      '4.1.0.0': { 5: text('Fan 0'), 6: 5, 7: 0 },
      '9.1.0.0': { 5: text('RE 0'), 6: 2, 7: 41 },
    }
    const device = new PolledDevice(system(2636), table(`${E}.2636.3.1.13.1`, components))
    expect((await device.poll('tables')).sensors).toEqual([
      { name: 'RE 0', quantity: 'temperature', value: 41 },
    ])
    expect(device.pick('sensors', 'type', 'state').join(' ')).toBe('psu,bad fan,ok')
  })
})
