import { describe, expect, it } from 'vitest'
import { RecordedRunner } from '../../../../lab/replay/recorded-runner.ts'
import { VENDORS } from '../../../../src/collect/vendor-list.ts'
import { CommandSession } from '../../../../src/poller/commands/session.ts'
import { readLimit } from '../../../support/limits.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'
import { addPolledNode } from '../../../support/query/polled-network.ts'
import {
  address,
  E,
  hex,
  ipv6Arcs,
  M,
  PolledDevice,
  pollDevice,
  port,
  system,
  table,
  text,
} from '../../../support/snmp-objects.ts'

const MASK = '255.255.255.0'
const MAC = hex('020000000001')

async function fails(check: string, ...devices): Promise<boolean> {
  const network = new FakeNetwork()
  for (const [i, device] of devices.entries())
    await (Array.isArray(device)
      ? addPolledNode(network, `sw${i}`, 'snmp', new PolledDevice(...device).session)
      : addPolledNode(network, `sw${i}`, 'eos', device))
  const { body } = await show({ question: `check-${check}`, args: { json: true } }, network.reader(), NOW)
  return JSON.parse(body).verdict === 'failed'
}

describe('a healthy device', () => {
  const lldp = table('1.0.8802.1.1.2.1.4.1.1', { '0.1.1': { 6: 5, 7: text('p1'), 9: text('sw1') } })

  it.each([
    ['Switch', 1518, 1500, false],
    ['Switch', 9054, 9000, false],
    ['Switch', 9055, 9000, true],
    ['Switch', 9000 + readLimit('MAX_HEADER_BYTES') + 1, 9000, true],
    ['Switch', 1518, 9000, true],
    ['Switch', 1500, 1450, true],
    ['Cisco IOS Software, Version 15.2', 1518, 1500, true],
  ])('%s with MTU %i against %i fails: %s', async (description, mtu, peerMtu, expected) => {
    expect(
      await fails(
        'mtu',
        [system(1, description), port(1, 'p1', { mtu }), lldp],
        [system(1), port(1, 'p1', { mtu: peerMtu })],
      ),
    ).toBe(expected)
  })

  it.each([
    [system(2636), 'irb', 1, 1514, 9000, false],
    [system(2636), 'xe-0/0/1', 6, 1514, 9000, true],
    [system(9, 'Cisco IOS XR'), 'Te0/1', 6, 9014, 9022, false],
  ])('is limited only by a real parent: %#', async (device, name, type, mtu, unitMtu, expected) => {
    expect(
      await fails('mtu', [
        device,
        port(1, name, { type, mtu }),
        port(2, `${name}.7`, { type: 135, mtu: unitMtu }),
      ]),
    ).toBe(expected)
  })

  it.each([
    'oob',
    'MEth0/0/1',
    'M-GigabitEthernet0/0/0',
    'Management 1/1',
    'MgmtEth0/RP0/CPU0/0',
    'fxp0',
    'mgmt-a',
    'Gi1',
  ])('may leave only a management port unplugged: %s', async (name) => {
    expect(
      await fails('interfaces', [system(1), port(1, name, { oper: 2 }), address('10.0.0.1', MASK, 1)]),
    ).toBe(name === 'Gi1')
  })

  it('may hear a CDP neighbor through another switch', async () => {
    const cdp = table(`${E}.9.9.23.1.2.1.1`, { 1.1: { 6: text('sw1'), 7: text('p1') } })
    expect(
      await fails('mtu', [system(9), port(1, 'p1', { mtu: 9000 }), cdp], [system(9), port(1, 'p1')]),
    ).toBe(false)
  })

  it("may have another's address on an interface that it hides", async () => {
    expect(
      await fails(
        'addresses',
        ...[1, 99].map((index) => [system(1), port(1, 'p1'), address('10.0.0.1', MASK, index)]),
      ),
    ).toBe(false)
  })

  it('may number the interfaces of its addresses in another way', async () => {
    expect(
      await fails('interfaces', [
        system(1),
        port(1, 'Gi1'),
        port(2, 'Gi2', { oper: 2 }),
        address('127.0.0.1', MASK, 1),
        address('10.0.0.1', MASK, 2),
      ]),
    ).toBe(false)
  })

  it.each([1, 2])('may repeat an address only on an unplugged port: status %i', async (oper) => {
    const device = [system(1), port(1, 'spare', { oper }), address('10.0.0.1', MASK, 1)]
    expect(await fails('addresses', device, device)).toBe(oper === 1)
  })

  it.each(['Vlan9', 'Vlan8'])('may repeat only the address of its MLAG interface: %s', async (peering) => {
    const devices = [1, 2].map(
      (n) =>
        new CommandSession(
          VENDORS.eos,
          new RecordedRunner({
            'show interfaces': {
              interfaces: {
                Vlan9: {
                  lineProtocolStatus: 'up',
                  interfaceStatus: 'connected',
                  physicalAddress: `02:00:00:00:00:0${n}`,
                  interfaceAddress: [{ primaryIp: { address: '10.0.0.1', maskLen: 24 } }],
                },
              },
            },
            'show running-config': { output: `mlag configuration\n   local-interface ${peering}\nend\n` },
          }),
        ),
    )
    expect(await fails('addresses', ...devices)).toBe(peering !== 'Vlan9')
  })
})

it.each([
  [
    'both ARP tables',
    {
      ...table(`${M}.4.35.1`, { '1.1.4.10.0.0.2': { 4: MAC } }),
      ...table(`${M}.4.22.1`, { '1.10.0.0.3': { 2: MAC } }),
    },
    'neighbor ipAddress',
    '10.0.0.2 10.0.0.3',
  ],
  [
    'ARP on an unknown ifIndex',
    {
      ...address('10.0.0.1', MASK, 1),
      ...table(`${M}.4.22.1`, { '7.10.0.0.3': { 2: MAC }, '8.10.9.0.3': { 2: MAC } }),
    },
    'neighbor interface',
    'p1 ifIndex8',
  ],
  [
    'numbered ARP rows',
    table(`${M}.4.22.1`, { 5: { 1: 1, 2: MAC, 3: '10.0.0.3' } }),
    'neighbor ipAddress interface',
    '10.0.0.3,p1',
  ],
  [
    'numbered addresses',
    table(`${M}.4.20.1`, { 5: { 1: '10.0.0.1', 2: 1, 3: MASK } }),
    'address address',
    '10.0.0.1/24',
  ],
  [
    'numbered MAC addresses',
    { [`${M}.17.1.4.1.2.1`]: 1, ...table(`${M}.17.4.3.1`, { 5: { 1: MAC, 2: 1 } }) },
    'mac macAddress',
    '02:00:00:00:00:01',
  ],
  [
    'numbered LLDP rows',
    {
      ...system(14988),
      [`${E}.14988.1.1.11.1.1.8.5`]: 1,
      ...table('1.0.8802.1.1.2.1.4.1.1', { 5: { 5: MAC, 7: text('e1') } }),
    },
    'lldp interface',
    'p1',
  ],
  [
    'confused IPv6 types',
    table(`${M}.4.35.1`, {
      [`1.4.${ipv6Arcs(1)}`]: { 4: MAC },
      [`1.2.20.${ipv6Arcs(2)}.0.0.0.1`]: { 4: MAC },
    }),
    'neighbor ipAddress',
    '2001:db8::1 2001:db8::2',
  ],
  ['an undefined link state', port(1, 'p1', { oper: 0 }), 'link state', 'unknown'],
  [
    'reversed addresses',
    { ...address('1.0.0.127', MASK, 9), ...address('4.3.2.10', MASK, 1) },
    'address address',
    '10.2.3.4/24',
  ],
  ['IOS XE by its release', system(9, 'Cisco IOS Software [Amsterdam], Version 17.3.4'), 'os name', 'IOS XE'],
])('reads %s', async (_, objects, fields, rows) => {
  const device = await pollDevice(system(1), port(1, 'p1'), objects)
  expect(device.pick(...fields.split(' ')).join(' ')).toBe(rows)
  expect(device.readings[fields.split(' ')[0]].leftOut).toBeUndefined()
})

it('counts a MAC address that was learned on an unknown port', async () => {
  const macs = table(`${M}.17.4.3.1`, { '2.0.0.0.0.1': { 2: 1, 3: 3 }, '2.0.0.0.0.2': { 2: 7, 3: 3 } })
  expect(
    (await pollDevice(system(1), port(1, 'p1'), { [`${M}.17.1.4.1.2.1`]: 1 }, macs)).readings.mac.leftOut,
  ).toBe(1)
})
