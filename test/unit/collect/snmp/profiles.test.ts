import { expect, it } from 'vitest'
import { ProfileSet, VENDOR_PROFILES } from '../../../../src/collect/snmp/profiles/profile-set.ts'
import { parseSavedWalk } from '../../../../src/collect/snmp/saved-walk.ts'
import { profilesSchema } from '../../../../src/settings/devices/profile.ts'
import { E, M, pollDevice, port, system, table, text } from '../../../support/snmp-objects.ts'

it('the built-in profiles use nothing that an operator cannot', () => {
  expect(profilesSchema.parse(VENDOR_PROFILES)).toEqual(VENDOR_PROFILES)
})

it("selects by whole arcs, and prefers an operator's profiles", () => {
  const own = { match: [`${E}.9`] }
  expect(new ProfileSet({ own }).select(`${E}.9.1.5`).names).toEqual(['own', 'cisco'])
  expect(new ProfileSet({ own }).select(`${E}.99.1`).names).toEqual([])
  expect(new ProfileSet({ cisco: own }).select(`${E}.9.1`).sensors).toEqual([])
})

it('tells a failed part from an empty slot and an unknown state, without walking at each poll', async () => {
  const fans = `${E}.2011.5.25.31.1.1.10.1`
  const device = await pollDevice(
    system(2011),
    table(fans, { 1: { 6: 1, 7: 1 }, 2: { 6: 2, 7: 2 }, 3: { 6: 1, 7: 9 } }),
    table(`${E}.2011.5.25.31.1.1.1.1`, { 7: { 11: 81, 12: 80 }, 8: { 11: 0 } }),
  )
  const list = () => device.pick('sensors', 'name', 'state').join(' ')
  expect(list()).toBe('temp7,high fan1,ok fan3,absent')
  device.reader.set(table(fans, { 1: { 7: 2 }, 2: { 6: 1 } }))
  device.reader.requested.length = 0
  await device.poll('tables')
  expect(list()).toBe('temp7,high fan1,bad fan3,absent')
  expect(device.reader.requested).not.toContain(`${fans}.7`)
  for (let i = 0; i < 4; i++) await device.poll('tables')
  expect(list()).toContain('fan2,bad')
  device.reader.delete(`${fans}.7.1`)
  for (let i = 0; i < 2; i++) await device.poll('tables')
  device.reader.set(table(fans, { 1: { 7: 2 } }))
  await device.poll('tables')
  expect(list()).toContain('fan1,bad')
  device.reader.faults.set(fans, new Error('too slow'))
  await device.poll('tables')
  expect(device.listUnreadable()).toEqual(['sensors'])
})

it('shows the worst of what several entries say about one part', async () => {
  const device = await pollDevice(
    system(6527),
    table(`${E}.6527.3.1.2.2.1.8.1`, {
      '1.83886081': { 16: 2, 24: 1 },
      '1.83886082': { 16: 2, 24: 2 },
      '1.83886083': { 16: 7, 24: 1 },
    }),
  )
  expect(device.pick('sensors', 'type', 'state').join(' ')).toBe('psu,bad psu,ok')
})

const storage = (rows) =>
  table(`${M}.25.2.3.1`, { 1: { 3: text('Physical memory'), 4: 1024, 5: 1000, 6: 980 }, ...rows })
const cores = table(`${M}.25.3.3.1`, { 1: { 2: 10 }, 2: { 2: 30 } })

it.each([
  [
    'the mean of the cores, and memory without caches',
    8072,
    { ...cores, ...storage({ 7: { 6: 700 } }) },
    [20, 28],
  ],
  [
    'what the device calls available',
    8072,
    { ...cores, ...storage({ 7: { 6: 700 }, 11: { 5: 30 } }) },
    [20, 97],
  ],
  [
    'shared memory as used',
    8072,
    { ...cores, ...storage({ 7: { 6: 700 }, 8: { 6: 600 }, 11: { 5: 0 } }) },
    [20, 88],
  ],
  ['no memory if the caches are unknown', 8072, { ...cores, ...storage({}) }, [20, undefined]],
  [
    'the busiest processor, and only the main pool',
    9,
    {
      ...table(`${E}.9.9.109.1.1.1.1`, { 1: { 7: 5 }, 2: { 7: 60 } }),
      ...table(`${E}.9.9.48.1.1.1`, {
        1: { 2: text('Processor'), 5: 1, 6: 3 },
        2: { 2: text('lsmpi_io'), 5: 99, 6: 1 },
      }),
    },
    [60, 25],
  ],
])('reads %s', async (_, vendor, objects, expected) => {
  const { resources } = await (await pollDevice(system(vendor), objects)).poll('state')
  expect([resources.cpuPercent, resources.memoryPercent]).toEqual(expected)
})

it.each([
  [
    2011,
    {
      ...table(`${E}.2011.5.25.177.1.1.2.1`, { 3.1: { 4: text('2001:DB8::1'), 5: 3 } }),
      [`${E}.2011.5.25.177.1.1.1.1.6.3.1`]: text('red'),
    },
    'red,2001:db8::1,failed',
  ],
  [
    6527,
    table(`${E}.6527.3.1.2.14.4.7.1`, { '1.1.4.10.0.0.9': { 6: 2, 59: 6 } }),
    'default,10.0.0.9,established',
  ],
  [
    40310,
    table(`${E}.40310.7.3.1.1`, { '254.0.0.0.0.3': { 2: 6, 7: text('fe80::1'), 25: text('swp1') } }),
    'default,swp1,established',
  ],
])('reads the BGP sessions of enterprise %i', async (vendor, objects, row) => {
  expect((await pollDevice(system(vendor), objects)).pick('bgp', 'vrf', 'peerName', 'state').join()).toBe(row)
})

it.each([
  ['1.3.6.1.3.5.1.1', '1.1.4.10.0.0.9', (subcode) => ({ 6: 6, 7: subcode })],
  [`${M}.15`, '10.0.0.9', (subcode) => ({ 14: Buffer.from([6, subcode]), 2: 1, 3: 1 })],
])('tells a prefix limit from a shutdown in %s', async (mib, index, toColumns) => {
  const poll = async (subcode: number) => {
    const peers = index.startsWith('1.') ? table(`${mib}.2.1`, { [index]: { 12: 1, 13: 1 } }) : {}
    const device = await pollDevice(system(8072), peers, table(`${mib}.3.1`, { [index]: toColumns(subcode) }))
    return device.pick('bgp', 'state', 'reason').join()
  }
  expect([await poll(1), await poll(2)]).toEqual(['failed,the prefix limit was exceeded', 'shut down,'])
})

it('fails an Aruba supply without power, and names a state that its profile lacks', async () => {
  const device = await pollDevice(
    system('11.2.3.7.11'),
    table(`${E}.11.2.14.11.5.1.55.1.1.1`, {
      1: { 2: 1 },
      2: { 2: 7 },
      3: { 2: 8 },
      4: { 2: 9 },
      5: { 2: 10 },
    }),
    table(`${E}.11.2.14.11.5.1.54.2.1.1`, { 1: { 4: 2 } }),
  )
  expect(device.pick('sensors', 'name', 'state').join(' ')).toBe(
    'fan1,bad psu2,bad psu3,bad psu4,bad psu5,absent',
  )
  expect(device.pick('sensors', 'message').join()).toContain('does not know the state "10"')
})

it('takes a CDP neighbor only for a port that hears no LLDP', async () => {
  const cdp = { 6: text('core(ABC123)'), 7: text('Ethernet1/1') }
  const device = await pollDevice(
    system(9),
    port(1, 'Gi1'),
    port(2, 'Gi2'),
    table(`${E}.9.9.23.1.2.1.1`, { 1.5: cdp, 2.6: cdp }),
    table('1.0.8802.1.1.2.1.4.1.1', { '0.1.1': { 6: 5, 7: text('swp1'), 9: text('near') } }),
  )
  expect(device.pick('lldp', 'interface', 'peerHostname').join(' ')).toBe('Gi1,near Gi2,core')
  device.reader.delete('1.0.8802')
  await device.poll('tables')
  expect(device.readings.lldp.state).toBe('not-provided')
})

it('reads the forms of a saved walk', () => {
  const lines = [
    'iso.3.1 = STRING: "two\nlines"',
    '.1.3.2 = INTEGER: up(1)',
    '.1.3.3 = Hex-STRING: 41 42 \n43 ',
    '.1.3.4 = ""',
    '.1.3.5 = Gauge32: 7 percent',
    '.1.3.6 = No Such Object available',
    '1.3.7|6|.1.3',
  ]
  expect([...parseSavedWalk(lines.join('\n')).values()]).toEqual([
    text('two\nlines'),
    1,
    text('ABC'),
    text(''),
    7,
    '1.3',
  ])
})

it.each([
  [500, undefined],
  [501, 1],
])('is incomplete only if temperatures do not fit: %i', async (count, leftOut) => {
  const rows = Object.fromEntries(Array.from({ length: count }, (_, i) => [i + 1, { 3: 40, 6: 1 }]))
  expect((await pollDevice(system(9), table(`${E}.9.9.13.1.3.1`, rows))).readings.sensors.leftOut).toBe(
    leftOut,
  )
})
