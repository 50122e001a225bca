import { expect, it, onTestFinished } from 'vitest'
import type { Row } from '../../../../src/tables/core/table.ts'
import { HOUR, NOW, SECOND } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND
const MAC = '00:02:00:00:00:11'
const macRow = (egressPort: string, overrides: Partial<Row> = {}) =>
  ({
    macAddress: MAC,
    vlan: 10,
    bridge: 'bridge',
    origin: false,
    egressPort,
    vtep: null,
    remote: false,
    ...overrides,
  }) as Row
const remoteRow = macRow('vxlan10', { vtep: '10.0.0.12', remote: true })
const neighborRow = (macAddress: string, remote = false): Row => ({
  ipAddress: '10.1.10.11',
  interface: 'vlan10',
  macAddress,
  vrf: 'default',
  remote,
})

function createFixture(): HistoryFixture {
  const history = new HistoryFixture(NOW - 48 * HOUR)
  onTestFinished(() => history.close())
  return history
}

async function readTimeline(
  history: HistoryFixture,
  question: string,
  args: Readonly<Record<string, string>>,
) {
  const { body } = await history.query({ question, args })
  return body.split('\n').slice(3, -1)
}

it('tracks a MAC address that is learned, moves between ports and switches, and ages out', async () => {
  const history = createFixture()
  history.add(NOW - 9 * HOUR, 'leaf01', { mac: [macRow('swp1'), macRow('swp9', { vlan: 20 })] })
  history.add(NOW - 9 * HOUR, 'leaf02', { mac: remoteRow })
  history.add(NOW - 8 * HOUR, 'leaf01', { mac: macRow('swp2') })
  history.add(NOW - 7 * HOUR, 'leaf02', { mac: macRow('swp3') })
  history.add(NOW - 7 * HOUR + SECOND, 'leaf01', { mac: remoteRow })
  history.add(NOW - 5 * MINUTE, 'leaf02', { mac: `${MAC} 10 bridge` })
  history.add(NOW - 5 * MINUTE, 'leaf01', { mac: `${MAC} 10 bridge` })
  expect(await readTimeline(history, 'mac-history', { mac: MAC, '1-4096': '10' })).toEqual([
    '9h:0m:0s  learned on leaf01 swp1, VLAN 10',
    '8h:0m:0s  moved from leaf01 swp1 to leaf01 swp2, VLAN 10',
    '7h:0m:0s  moved from leaf01 swp2 to leaf02 swp3, VLAN 10',
    '5m:0s     gone from leaf02 swp3, VLAN 10',
  ])
  expect(await readTimeline(history, 'mac-history', { mac: MAC })).toHaveLength(5)
  const last = { mac: MAC.toUpperCase(), 'text-time': '1h', 'text-endtime': 'now' }
  expect(await readTimeline(history, 'mac-history', last)).toEqual([
    '1h:0m:0s  was on leaf01 swp9, VLAN 20',
    '1h:0m:0s  was on leaf02 swp3, VLAN 10',
    '5m:0s     gone from leaf02 swp3, VLAN 10',
  ])
})

it('keeps the order of two moves when an address returns within a minute', async () => {
  const history = createFixture()
  history.add(NOW - 50 * SECOND, 'leaf01', { mac: macRow('swp1') })
  history.add(NOW - 40 * SECOND, 'leaf02', { mac: macRow('swp3') })
  history.add(NOW - 39 * SECOND, 'leaf01', { mac: remoteRow })
  history.add(NOW - 20 * SECOND, 'leaf02', { mac: remoteRow })
  history.add(NOW - 19 * SECOND, 'leaf01', { mac: macRow('swp1') })
  expect(await readTimeline(history, 'mac-history', { mac: MAC })).toEqual([
    '50s     learned on leaf01 swp1, VLAN 10',
    '40s     moved from leaf01 swp1 to leaf02 swp3, VLAN 10',
    '20s     moved from leaf02 swp3 to leaf01 swp1, VLAN 10',
  ])
})

it('shows the location of an address that never moved', async () => {
  const history = createFixture()
  history.add(NOW - 47 * HOUR, 'leaf01', { mac: macRow('swp1'), neighbor: neighborRow(MAC) })
  history.add(NOW - 47 * HOUR, 'leaf02', { mac: remoteRow })
  history.add(NOW - 47 * HOUR, 'server01', {
    address: { address: '10.1.10.11/24', interface: 'eth1', vrf: 'default' },
  })
  expect(await readTimeline(history, 'mac-history', { mac: MAC })).toEqual([
    '1d:0h:0m:0s  was on leaf01 swp1, VLAN 10',
  ])
  expect(await readTimeline(history, 'address-history', { ip: '10.1.10.11' })).toEqual([
    '1d:0h:0m:0s  ARP entry was on leaf01 vlan10 (00:02:00:00:00:11)',
    '1d:0h:0m:0s  was on server01 eth1',
  ])
})

it('does not report a move when one switch ages out an address and another learns it', async () => {
  const history = createFixture()
  history.add(NOW - 2 * HOUR, 'leaf01', { mac: macRow('swp1') })
  history.add(NOW - HOUR, 'leaf01', { mac: `${MAC} 10 bridge` })
  history.add(NOW - HOUR + SECOND, 'spine01', { mac: macRow('swp5') })
  expect(await readTimeline(history, 'mac-history', { mac: MAC })).toEqual([
    '2h:0m:0s  learned on leaf01 swp1, VLAN 10',
    '1h:0m:0s  gone from leaf01 swp1, VLAN 10',
    '59m:59s   learned on spine01 swp5, VLAN 10',
  ])
})

it('tracks an IP address that is configured on a node and resolves to two MAC addresses in turn', async () => {
  const history = createFixture()
  const addressRow = (address: string): Row => ({ address, interface: 'eth1', vrf: 'default' })
  history.add(NOW - 9 * HOUR, 'server01', {
    address: [addressRow('10.1.10.11/24'), addressRow('10.1.10.110/24')],
  })
  history.add(NOW - 8 * HOUR, 'leaf01', { neighbor: neighborRow(MAC) })
  history.add(NOW - 8 * HOUR, 'leaf02', { neighbor: neighborRow(MAC, true) })
  history.add(NOW - 7 * HOUR, 'leaf01', { neighbor: neighborRow('00:02:00:00:00:12') })
  history.add(NOW - 6 * HOUR, 'server01', { address: '10.1.10.11/24 eth1' })
  expect(await readTimeline(history, 'address-history', { ip: '10.1.10.11' })).toEqual([
    '9h:0m:0s  configured on server01 eth1',
    '8h:0m:0s  ARP entry learned on leaf01 vlan10 (00:02:00:00:00:11)',
    '7h:0m:0s  ARP entry changed from leaf01 vlan10 (00:02:00:00:00:11) to leaf01 vlan10 (00:02:00:00:00:12)',
    '6h:0m:0s  removed from server01 eth1',
  ])
  const { body } = await history.query({
    question: 'address-history',
    args: { ip: '10.1.10.11', json: true },
  })
  expect(JSON.parse(body)['address-history'][0]).toEqual({
    time: (NOW - 9 * HOUR) / 1000,
    hostname: 'server01',
    what: 'configured',
    vlan: null,
    from: null,
    to: 'server01 eth1',
    sentence: 'configured on server01 eth1',
  })
})
