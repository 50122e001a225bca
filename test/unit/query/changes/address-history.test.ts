import { expect, it, onTestFinished } from 'vitest'
import type { Row } from '../../../../src/tables/core/table.ts'
import { HOUR, NOW, SECOND } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND
const MAC = '00:02:00:00:00:11'
const seen = (egressPort: string, changed: Partial<Row> = {}) =>
  ({
    ...{ macAddress: MAC, vlan: 10, bridge: 'bridge', origin: false, egressPort, vtep: null, remote: false },
    ...changed,
  }) as Row
const far = seen('vxlan10', { vtep: '10.0.0.12', remote: true })
const known = (macAddress: string, remote = false): Row => ({
  ...{ ipAddress: '10.1.10.11', interface: 'vlan10', macAddress, vrf: 'default', remote },
})

function made(): HistoryFixture {
  const past = new HistoryFixture(NOW - 48 * HOUR)
  onTestFinished(() => past.close())
  return past
}

async function told(past: HistoryFixture, question: string, args: Readonly<Record<string, string>>) {
  const { body } = await past.query({ question, args })
  return body.split('\n').slice(3, -1)
}

it('a MAC address was learned, moved to another port and another switch, and was gone', async () => {
  const past = made()
  past.add(NOW - 9 * HOUR, 'leaf01', { mac: [seen('swp1'), seen('swp9', { vlan: 20 })] })
  past.add(NOW - 9 * HOUR, 'leaf02', { mac: far })
  past.add(NOW - 8 * HOUR, 'leaf01', { mac: seen('swp2') })
  past.add(NOW - 7 * HOUR, 'leaf02', { mac: seen('swp3') })
  past.add(NOW - 7 * HOUR + SECOND, 'leaf01', { mac: far })
  past.add(NOW - 5 * MINUTE, 'leaf02', { mac: `${MAC} 10 bridge` })
  past.add(NOW - 5 * MINUTE, 'leaf01', { mac: `${MAC} 10 bridge` })
  expect(await told(past, 'mac-history', { mac: MAC, '1-4096': '10' })).toEqual([
    '9h:0m:0s  learned on leaf01 swp1, VLAN 10',
    '8h:0m:0s  moved from leaf01 swp1 to leaf01 swp2, VLAN 10',
    '7h:0m:0s  moved from leaf01 swp2 to leaf02 swp3, VLAN 10',
    '5m:0s     gone from leaf02 swp3, VLAN 10',
  ])
  expect(await told(past, 'mac-history', { mac: MAC })).toHaveLength(5)
  const last = { mac: MAC.toUpperCase(), 'text-time': '1h', 'text-endtime': 'now' }
  expect(await told(past, 'mac-history', last)).toEqual([
    '1h:0m:0s  was on leaf01 swp9, VLAN 20',
    '1h:0m:0s  was on leaf02 swp3, VLAN 10',
    '5m:0s     gone from leaf02 swp3, VLAN 10',
  ])
})

it('an address that nobody has moved was where it is', async () => {
  const past = made()
  past.add(NOW - 47 * HOUR, 'leaf01', { mac: seen('swp1'), neighbor: known(MAC) })
  past.add(NOW - 47 * HOUR, 'leaf02', { mac: far })
  past.add(NOW - 47 * HOUR, 'server01', {
    address: { address: '10.1.10.11/24', interface: 'eth1', vrf: 'default' },
  })
  expect(await told(past, 'mac-history', { mac: MAC })).toEqual(['1d:0h:0m:0s  was on leaf01 swp1, VLAN 10'])
  expect(await told(past, 'address-history', { ip: '10.1.10.11' })).toEqual([
    '1d:0h:0m:0s  was on leaf01 vlan10 (00:02:00:00:00:11)',
    '1d:0h:0m:0s  was on server01 eth1',
  ])
})

it('it has not moved where a switch has only forgotten it, and another one learns it', async () => {
  const past = made()
  past.add(NOW - 2 * HOUR, 'leaf01', { mac: seen('swp1') })
  past.add(NOW - HOUR, 'leaf01', { mac: `${MAC} 10 bridge` })
  past.add(NOW - HOUR + SECOND, 'spine01', { mac: seen('swp5') })
  expect(await told(past, 'mac-history', { mac: MAC })).toEqual([
    '2h:0m:0s  learned on leaf01 swp1, VLAN 10',
    '1h:0m:0s  gone from leaf01 swp1, VLAN 10',
    '59m:59s   learned on spine01 swp5, VLAN 10',
  ])
})

it('an IP address was configured on a node, and others knew it by one MAC address and then another', async () => {
  const past = made()
  const own = (address: string): Row => ({ address, interface: 'eth1', vrf: 'default' })
  past.add(NOW - 9 * HOUR, 'server01', { address: [own('10.1.10.11/24'), own('10.1.10.110/24')] })
  past.add(NOW - 8 * HOUR, 'leaf01', { neighbor: known(MAC) })
  past.add(NOW - 8 * HOUR, 'leaf02', { neighbor: known(MAC, true) })
  past.add(NOW - 7 * HOUR, 'leaf01', { neighbor: known('00:02:00:00:00:12') })
  past.add(NOW - 6 * HOUR, 'server01', { address: '10.1.10.11/24 eth1' })
  expect(await told(past, 'address-history', { ip: '10.1.10.11' })).toEqual([
    '9h:0m:0s  configured on server01 eth1',
    '8h:0m:0s  learned on leaf01 vlan10 (00:02:00:00:00:11)',
    '7h:0m:0s  changed from leaf01 vlan10 (00:02:00:00:00:11) to leaf01 vlan10 (00:02:00:00:00:12)',
    '6h:0m:0s  removed from server01 eth1',
  ])
  const { body } = await past.query({ question: 'address-history', args: { ip: '10.1.10.11', json: true } })
  expect(JSON.parse(body)['address-history'][0]).toEqual({
    ...{ time: (NOW - 9 * HOUR) / 1000, hostname: 'server01', what: 'configured', vlan: null },
    ...{ from: null, to: 'server01 eth1', sentence: 'configured on server01 eth1' },
  })
})
