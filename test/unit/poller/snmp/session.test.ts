import { afterEach, describe, expect, it, vi } from 'vitest'
import { DeviceUnreachableError, LoginRefusedError } from '../../../../src/collect/driver.ts'
import type { SnmpValue } from '../../../../src/collect/snmp/reader.ts'
import { formatRowKey, getFieldType } from '../../../../src/tables/core/table.ts'
import {
  address,
  hex,
  M,
  PolledDevice,
  pollDevice,
  port,
  system,
  table,
  text,
} from '../../../support/snmp-objects.ts'

const LLDP = '1.0.8802.1.1.2.1'
const LAG = '1.2.840.10006.300.43.1.2.1.1'

/** Has a row in every table. */
const SWITCH = {
  ...system(30065, 'Arista Networks EOS version 4.30.1F running on a switch'),
  ...port(1, 'Ethernet1'),
  ...port(2, 'Ethernet2'),
  ...port(100, 'Port-Channel1', { type: 161 }),
  ...address('10.0.0.1', '255.255.255.0', 1),
  [`${M}.4.1.0`]: 1,
  ...table(`${M}.4.22.1`, { '1.10.0.0.2': { 2: hex('020000000002'), 4: 3 } }),
  ...table(`${M}.4.24.4.1`, { '10.0.0.0.255.255.255.0.0.0.0.0.0': { 5: 1, 6: 3, 7: 2, 11: 0 } }),
  [`${LLDP}.3.2.0`]: hex('020000000001'),
  ...table(`${LLDP}.4.1.1`, {
    '0.1.1': { 4: 4, 5: hex('020000000002'), 6: 5, 7: text('swp1'), 9: text('spine01') },
  }),
  ...table(LAG, { 2: { 13: 100, 21: hex('bc'), 23: hex('bc') } }),
  [`${M}.17.1.4.1.2.1`]: 100,
  [`${M}.17.7.1.4.3.1.2.10`]: hex('80'),
  [`${M}.17.7.1.4.5.1.1.1`]: 10,
  [`${M}.17.7.1.2.2.1.2.10.2.0.0.0.0.9`]: 1,
  [`${M}.15.2.0`]: 65001,
  ...table(`${M}.15.3.1`, { '10.0.0.2': { 2: 6, 3: 2, 9: 65002 } }),
  [`${M}.14.1.1.0`]: '10.0.0.1',
  ...table(`${M}.14.7.1`, { '10.0.0.1.0': { 3: '0.0.0.0', 4: 3, 5: 1, 9: 10, 10: 40, 12: 4 } }),
  ...table(`${M}.14.10.1`, { '10.0.0.2.0': { 3: '10.9.9.2', 6: 8 } }),
  ...table(`${M}.47.1.1.1.1`, { 1: { 5: 3, 11: text('S1'), 13: text('X1') }, 2: { 5: 8, 7: text('Inlet') } }),
  ...table(`${M}.99.1.1.1`, { 2: { 1: 8, 2: 9, 3: 1, 4: 282, 5: 1 } }),
}

afterEach(() => vi.useRealTimers())

describe('polls', () => {
  it('reads each table in one scope, links first', async () => {
    const device = new PolledDevice(SWITCH)
    const state = await device.poll('state')
    const rest = await device.poll('tables')
    expect(state).toMatchObject({ systemName: 'leaf01', uptimeMs: 5_000_000 })
    expect([...state.tables.keys()].map(({ name }) => name)).toEqual(['link', 'port', 'bgp', 'ospf'])
    expect([...rest.tables.keys()].filter((one) => state.tables.has(one))).toEqual([])
    expect(Object.keys(device.readings).filter((name) => device.rows(name).length === 0)).toEqual([])
    device.session.close()
    expect(device.reader.isClosed).toBe(true)
  })

  it('has the final rows in the first poll', async () => {
    const device = new PolledDevice(SWITCH)
    const first = await device.poll('state')
    expect(device.rows('link')[2]).toMatchObject({ members: ['Ethernet2'], vlans: ['10'], pvid: 10 })
    const settled = structuredClone((await device.pollAll()).readings)
    for (let i = 0; i < 11; i++) expect((await device.pollAll()).readings).toEqual(settled)
    expect((await device.poll('state')).tables).toEqual(first.tables)
  })

  it('leaves what rarely changes out of a state poll', async () => {
    const device = new PolledDevice(SWITCH)
    await device.poll('state')
    device.reader.requested.length = 0
    await device.poll('state')
    const slow = [`${M}.31.1.1.1.1`, `${M}.2.2.1.4`, `${M}.17`, `${M}.4`, `${M}.14.7.1.3`, `${M}.31.1.2`]
    expect(
      device.reader.requested.filter((oid) => slow.some((one) => `${oid}.`.startsWith(`${one}.`))),
    ).toEqual([])
  })

  it('shows a new MTU after a tables poll', async () => {
    const device = await pollDevice(SWITCH)
    device.reader.set({ [`${M}.2.2.1.4.1`]: 9000 })
    await device.poll('tables')
    await device.poll('state')
    expect(device.rows('link')[0]!.mtu).toBe(9000)
  })

  it.each([
    ['sysUpTime falls', { [`${M}.1.3.0`]: 100 }],
    ['an unknown ifIndex appears', port(3, 'Ethernet3')],
  ])('reads the names again when %s', async (_, change) => {
    const device = await pollDevice(SWITCH)
    device.reader.set({ ...port(1, 'Ethernet2'), ...port(2, 'Ethernet1', { oper: 2 }), ...change })
    await device.poll('state')
    expect(device.pick('link', 'interface', 'state')).toContainEqual(['Ethernet1', 'down'])
  })

  it('reads the names again after the device was unreachable', async () => {
    const device = await pollDevice(SWITCH)
    device.reader.faults.set('1', new DeviceUnreachableError('no answer'))
    await expect(device.poll('state')).rejects.toThrow(DeviceUnreachableError)
    device.reader.faults.clear()
    device.reader.set(port(1, 'Ethernet9'))
    await device.poll('state')
    expect(device.rows('link')[0]!.interface).toBe('Ethernet9')
  })

  it('skips an absent MIB, but finds it later', async () => {
    const device = await pollDevice(system(1), port(1, 'p1'))
    device.reader.set(table(`${M}.99.1.1.1`, { 2: { 1: 8, 4: 30, 5: 1 } }))
    expect((await device.poll('tables')).sensors).toBeUndefined()
    for (let i = 0; i < 3; i++) await device.poll('tables')
    expect((await device.poll('tables')).sensors).toEqual([
      { name: 'sensor2', quantity: 'temperature', value: 30 },
    ])
  })

  it('restores the wraps of sysUpTime', async () => {
    const seconds = Math.round((2 ** 32 + 500_000) / 100)
    const read = async (engineSeconds: number) =>
      (await new PolledDevice(system(1), { '1.3.6.1.6.3.10.2.1.3.0': engineSeconds }).poll('state')).uptimeMs
    expect(await read(seconds)).toBe((2 ** 32 + 500_000) * 10)
    expect(await read(1_700_000_000)).toBe(5_000_000)
  })
})

describe('empty and not provided', () => {
  it('provides nothing of a device with only the system group', async () => {
    const { readings } = await pollDevice(system(1))
    expect(new Set(Object.values(readings).map(({ state }) => state))).toEqual(new Set(['not-provided']))
  })

  it.each([
    ['bgp', `${M}.15.3`],
    ['ospf', `${M}.14.7`, `${M}.14.10`],
    ['lldp', `${LLDP}.4`],
    ['neighbor', `${M}.4.22`],
    ['mac', `${M}.17.7.1.2`],
    ['vlan', `${M}.17.7.1.4.5`, `${M}.17.1.4`],
  ])('has an empty %s table after its last row, also in a new session', async (name, ...prefixes) => {
    const device = await pollDevice(SWITCH, { [`${M}.17.1.2.0`]: 0 })
    for (const prefix of prefixes) device.reader.delete(prefix)
    expect((await device.pollAll()).rows(name)).toEqual([])
    expect((await pollDevice(Object.fromEntries(device.reader.objects))).rows(name)).toEqual([])
  })

  it('sees immediately that a routing daemon is back', async () => {
    const device = await pollDevice(SWITCH)
    device.reader.delete(`${M}.15`)
    expect((await device.pollAll()).readings.bgp).toEqual({ state: 'not-provided' })
    device.reader.set(SWITCH)
    expect((await device.pollAll()).rows('bgp')).toHaveLength(1)
  })
})

describe('faults', () => {
  it.each([
    [`${M}.15`, ['bgp']],
    [`${M}.14`, ['ospf']],
    [`${M}.17`, ['vlan', 'mac']],
    [`${M}.17.7.1.2`, ['mac']],
    [`${M}.4.24`, ['route']],
    [`${M}.4.35`, ['neighbor']],
    [`${M}.99`, ['sensors']],
    [LLDP, ['lldp']],
    [LAG, []],
    [`${M}.31.1.1.1.6`, []],
  ])('confines a fault in %s to %j', async (prefix, tables) => {
    for (const error of [new Error('endless'), new DeviceUnreachableError('no answer')]) {
      const device = new PolledDevice(SWITCH)
      device.reader.faults.set(prefix, error)
      expect((await device.pollAll()).listUnreadable()).toEqual(tables)
      expect(device.rows('link')).toHaveLength(3)
    }
  })

  it('keeps the VLANs of the links while the bridge cannot be read', async () => {
    const device = await pollDevice(SWITCH)
    const links = device.rows('link')
    device.reader.faults.set(`${M}.17`, new Error('malformed'))
    await device.poll('tables')
    expect((await device.pollAll()).rows('link')).toEqual(links)
  })

  it.each([
    [`${M}.17`, 'vlans'],
    [LAG, 'members'],
    [`${LAG}.21`, 'lacp'],
  ])('reports which fields of the links a fault in %s has left empty', async (prefix, field) => {
    const device = new PolledDevice(SWITCH)
    device.reader.faults.set(prefix, new Error('malformed'))
    await device.poll('state')
    expect(device.readings.link).toMatchObject({ unreadFields: expect.arrayContaining([field]) })
    device.reader.faults.clear()
    await device.poll('tables')
    await device.poll('state')
    expect(device.readings.link).not.toHaveProperty('unreadFields')
  })

  it('gives up a table that hangs, and reads the next', async () => {
    vi.useFakeTimers()
    const device = new PolledDevice(SWITCH)
    device.reader.faults.set(`${M}.15`, 'hang')
    const poll = device.poll('state')
    await vi.advanceTimersByTimeAsync(20_000)
    await poll
    expect(device.readings.bgp).toEqual({ state: 'unreadable', reason: 'the device answered too slowly' })
    expect(device.listUnreadable()).toEqual(['bgp'])
  })

  it('settles when it is aborted', async () => {
    const device = new PolledDevice(SWITCH)
    const controller = new AbortController()
    device.reader.faults.set(`${M}.15`, 'hang')
    const poll = device.poll('state', controller.signal)
    await vi.waitUntil(() => device.reader.requested.includes(`${M}.15.2.0`))
    controller.abort()
    await poll
    expect(device.listUnreadable()).toEqual(['bgp', 'ospf'])
  })

  it('rejects a refused login in any table', async () => {
    const device = new PolledDevice(SWITCH)
    device.reader.faults.set(`${M}.4.24`, new LoginRefusedError('refused'))
    await expect(device.poll('tables')).rejects.toThrow(LoginRefusedError)
  })

  it('rejects if the device stops answering in the middle of a poll', async () => {
    const device = new PolledDevice(SWITCH)
    const poll = device.poll('tables')
    device.reader.faults.set('1', new DeviceUnreachableError('no answer'))
    await expect(poll).rejects.toThrow(DeviceUnreachableError)
  })

  it('makes every table unreadable if the first response is malformed', async () => {
    const device = new PolledDevice(SWITCH)
    device.reader.faults.set(`${M}.1`, new Error('undecodable'))
    await device.poll('state')
    expect(device.listUnreadable()).toEqual(['link', 'port', 'bgp', 'ospf'])
  })

  it.each([
    ['link', `${M}.2.2.1.8.2`],
    ['address', `${M}.4.20.1.3.10.0.0.1`],
    ['route', `${M}.4.24.4.1.5.10.0.0.0.255.255.255.0.0.0.0.0.0`],
    ['neighbor', `${M}.4.22.1.2.1.10.0.0.2`],
    ['mac', `${M}.17.7.1.2.2.1.2.10.2.0.0.0.0.9`],
    ['bgp', `${M}.15.3.1.2.10.0.0.2`],
    ['ospf', `${M}.14.10.1.6.10.0.0.2.0`],
    ['lldp', `${LLDP}.4.1.1.7.0.1.1`],
  ])('counts an entry of %s with a value of the wrong type', async (name, oid) => {
    const device = await pollDevice(SWITCH, { [oid]: '1.3.6' })
    expect(device.readings[name]).toMatchObject({ state: 'read', leftOut: 1 })
  })

  const HOSTILE = text(`\x1b[2J\r\n\t<b>"'${'é'.repeat(5000)}`)
  const ODD_VALUES: readonly SnmpValue[] = [-1, 0, 2 ** 32, 2n ** 64n - 1n, '', '1.2.3.4', text(''), HOSTILE]

  async function expectWellFormed(objects: Record<string, SnmpValue>): Promise<void> {
    const device = new PolledDevice(objects)
    const results = [await device.poll('state'), await device.poll('tables')]
    const problems = results.flatMap(({ tables }) =>
      [...tables].flatMap(([one, reading]) => {
        if (reading.state !== 'read') return reading.state === 'unreadable' ? [reading.reason] : []
        return reading.rows.filter((row) => {
          const isValid = one.fields.every((field) => {
            const value = row[field]
            const type = getFieldType(one, field)
            if (value === null) return true
            if (type === 'integer') return Number.isSafeInteger(value)
            if (type === 'boolean') return typeof value === 'boolean'
            const texts = type === 'list' ? (value as unknown[]) : [value]
            return texts.every((item) => typeof item === 'string' && /^\P{C}{0,400}$/u.test(item))
          })
          return !isValid || formatRowKey(one, row) === '' || Object.keys(row).join() !== one.fields.join()
        })
      }),
    )
    expect(problems).toEqual([])
  }

  it.each(ODD_VALUES)('builds well-formed rows with odd value %# in any object', async (value) => {
    for (const oid of Object.keys(SWITCH)) await expectWellFormed({ ...SWITCH, [oid]: value })
  })

  it('builds well-formed rows from any index', async () => {
    for (const [oid, value] of Object.entries(SWITCH)) {
      const cut = oid.slice(0, oid.lastIndexOf('.'))
      for (const odd of [cut, `${cut}.4294967295`, `${oid}.999`])
        await expectWellFormed({ ...SWITCH, [odd]: value })
    }
  })
})
