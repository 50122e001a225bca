import type { Row } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { FakeNetwork } from './fake-network.ts'
import { poll } from './polled-network.ts'

export const VENDOR_TABLES = [
  'link',
  'link-details',
  'address',
  'route',
  'neighbor',
  'mac',
  'lldp',
  'vxlan',
  'evpn',
  'clag',
]
const GATEWAY_MAC = '00:00:5e:00:01:01'
const LEAVES = [1, 2, 3, 4]
export const toRouterMac = (n: number) => `02:aa:00:00:00:0${n}`
const toVtep = (n: number) => (n <= 2 ? '10.0.0.12' : `10.0.0.${n}`)
const toOverlayHop = (n: number) => `vtep ${toVtep(n)} vni 999 rmac ${toRouterMac(n)}`

/** Adds a row whose other fields are null. */
export function putRow(network: FakeNetwork, table: string, hostname: string, row: Row): FakeNetwork {
  const blank = Object.fromEntries(findTable(table)!.fields.map((field) => [field, null]))
  return network.put(table, hostname, { ...blank, ...row })
}

/**
 * Made-up rows of an EVPN fabric. leaf1 and leaf2 are a polled MLAG pair, leaf3 is polled and has units, and
 * leaf4 runs Linux. VLAN 10 has h1 (on the pair) and h3. VLAN 20 has h2 on leaf3, and VLAN 40 h4 on leaf4.
 */
export function createVendorFabric(): FakeNetwork {
  const network = new FakeNetwork().node('leaf4', '10.0.0.4')
  for (const n of LEAVES) addUplink(network, n)
  for (const n of [1, 2, 3]) addVendorVtep(network, n)
  addLinuxVtep(network)
  addPair(network)
  addHost(network, 'h3', '10.1.10.3', 'leaf3', 'xe-0/0/1', 10)
  addHost(network, 'h2', '10.1.20.2', 'leaf3', 'xe-0/0/2', 20)
  addHost(network, 'h4', '10.1.40.4', 'leaf4', 'swp1', 40)
  addGateway(network, 'leaf3', 'irb.10', 10, 3)
  addGateway(network, 'leaf3', 'irb.20', 20, 3)
  const remote = (vtep: string) => ({ bridge: null, remote: true, vtep })
  network.learned('leaf3', toHostMac('h1'), 'Vxlan1', remote(toVtep(1)))
  for (const leaf of ['leaf1', 'leaf2']) {
    network.learned(leaf, toHostMac('h3'), 'Vxlan1', remote(toVtep(3)))
    network.route(leaf, '10.1.20.0/24', ['vtep 10.0.0.3 vni 999'], { vrf: 'red' })
  }
  for (const n of [1, 2, 3]) network.route(`leaf${n}`, '10.1.40.0/24', [toOverlayHop(4)], { vrf: 'red' })
  for (const name of ['spine', 'leaf1', 'leaf2', 'leaf3']) poll(network, name, VENDOR_TABLES)
  return network
}

const toHostMac = (name: string) => `02:bb:00:00:00:0${name.at(-1)}`

function addUplink(network: FakeNetwork, n: number): void {
  const leaf = `leaf${n}`
  const port = n === 3 ? 'xe-0/0/0' : n === 4 ? 'swp51' : 'Ethernet1'
  const routed = n === 3 ? `${port}.0` : port
  network.link('spine', `Ethernet${n}`, { type: 'eth', macAddress: toRouterMac(0) })
  network.link(leaf, port, { type: 'eth', macAddress: toRouterMac(n) })
  if (n === 3) network.link(leaf, routed, { type: 'vlan', parent: port, macAddress: null })
  network.cable(leaf, port, 'spine', `Ethernet${n}`)
  network.address('spine', `Ethernet${n}`, `10.9.${n}.1/24`).address(leaf, routed, `10.9.${n}.2/24`)
  network.route(leaf, '10.0.0.0/24', [`10.9.${n}.1: ${routed}`])
  if (n > 1)
    network.route(
      'spine',
      `${toVtep(n)}/32`,
      (n === 2 ? [1, 2] : [n]).map((i) => `via 10.9.${i}.2`),
    )
}

function addVendorVtep(network: FakeNetwork, n: number): void {
  const leaf = `leaf${n}`
  const vtepIp = toVtep(n)
  network.link(leaf, 'Loopback1', { type: 'loopback', macAddress: null })
  network.address(leaf, 'Loopback1', `${vtepIp}/32`)
  network.link(leaf, 'Vxlan1', { type: 'vxlan', vtep: vtepIp, macAddress: null, mtu: null })
  const common = { interface: 'Vxlan1', vtepIp }
  const replicationList = [toVtep(n === 3 ? 1 : 3)]
  putRow(network, 'vxlan', leaf, { ...common, protocol: 'EVPN', vni: 10, vlan: 10, replicationList })
  putRow(network, 'vxlan', leaf, { ...common, protocol: 'EVPN', vni: 999, vlan: n === 3 ? null : 1006 })
  putRow(network, 'evpn', leaf, { ...common, vni: 10, type: 'L2' })
  putRow(network, 'evpn', leaf, { ...common, vni: 999, type: 'L3', vrf: 'red' })
}

function addLinuxVtep(network: FakeNetwork): void {
  const svi = { type: 'vlan', parent: 'bridge', vrf: 'red', master: 'red' }
  network.link('leaf4', 'red', { type: 'vrf', tableId: 1001, vrf: 'red' })
  network.link('leaf4', 'bridge', { type: 'bridge', vlans: ['40', '4001'] })
  network.link('leaf4', 'vni999', { type: 'vxlan', master: 'bridge', vlans: ['4001'], pvid: 4001 })
  network.link('leaf4', 'vlan4001', { ...svi, vlans: ['4001'], macAddress: toRouterMac(4) })
  network.link('leaf4', 'vlan40', { ...svi, vlans: ['40'], macAddress: GATEWAY_MAC })
  network.address('leaf4', 'vlan40', '10.1.40.1/24', 'red')
  putRow(network, 'vxlan', 'leaf4', {
    vni: 999,
    interface: 'vni999',
    vtepIp: toVtep(4),
    vlan: 4001,
    replicationList: [],
  })
  for (const [n, prefix] of [
    [1, '10.1.10.0/24'],
    [3, '10.1.20.0/24'],
  ] as const) {
    network.route('leaf4', prefix, [`${toVtep(n)}: vlan4001`], { vrf: 'red' })
    network.neighbor('leaf4', 'vlan4001', toVtep(n), toRouterMac(n), true)
    network.learned('leaf4', toRouterMac(n), 'vni999', { vlan: 4001, remote: true, vtep: toVtep(n) })
  }
}

/** The two bonds of h1 have different names, and the same MLAG ID. */
function addPair(network: FakeNetwork): void {
  const macAddress = toHostMac('h1')
  const members = ['eth1', 'eth2']
  network.node('h1').link('h1', 'bond0', { type: 'bond', macAddress, members, active: members })
  network.address('h1', 'bond0', '10.1.10.11/24').route('h1', '0.0.0.0/0', ['10.1.10.1: bond0'])
  network.cable('leaf1', 'Ethernet9', 'leaf2', 'Ethernet9')
  for (const n of [1, 2]) {
    const leaf = `leaf${n}`
    const bond = `Port-Channel${n}0`
    const addBond = (name: string, member: string, switching: Row) => {
      network.link(leaf, name, { type: 'bond', members: [member], active: [member], ...switching })
      network.link(leaf, member, { type: 'eth', master: name })
    }
    addBond(bond, 'Ethernet2', { vlans: ['10'], pvid: 10 })
    addBond('Port-Channel9', 'Ethernet9', { vlans: ['1', '10'], pvid: 1 })
    network.link('h1', `eth${n}`, { type: 'eth', master: 'bond0', macAddress })
    network.cable('h1', `eth${n}`, leaf, 'Ethernet2').learned(leaf, macAddress, bond, { bridge: null })
    network.learned(leaf, toRouterMac(3 - n), 'Port-Channel9', { bridge: null, vlan: 1006 })
    addGateway(network, leaf, 'Vlan10', 10, n)
    putRow(network, 'link-details', leaf, { interface: bond, mlagId: 7 })
    const pair = { sysMac: '02:cc:00:00:00:12', state: 'up', peerInterface: 'Port-Channel9' }
    putRow(network, 'clag', leaf, { ...pair, dual: [bond], single: [], down: [] })
  }
}

function addGateway(network: FakeNetwork, leaf: string, name: string, vlan: number, n: number): void {
  network.link(leaf, name, { type: 'vlan', vlans: [`${vlan}`], vrf: 'red', macAddress: toRouterMac(n) })
  network.address(leaf, name, `10.1.${vlan}.1/24`, 'red')
  putRow(network, 'link-details', leaf, {
    interface: name,
    anycastAddresses: [`10.1.${vlan}.1`],
    anycastMac: GATEWAY_MAC,
  })
}

function addHost(network: FakeNetwork, name: string, ip: string, leaf: string, port: string, vlan: number) {
  const bridge = leaf === 'leaf4' ? 'bridge' : null
  network.node(name).link(name, 'eth1', { type: 'eth', macAddress: toHostMac(name) })
  network.address(name, 'eth1', `${ip}/24`).route(name, '0.0.0.0/0', [`10.1.${vlan}.1: eth1`])
  network.link(leaf, port, { type: 'eth', vlans: [`${vlan}`], pvid: vlan, master: bridge })
  network.cable(name, 'eth1', leaf, port).learned(leaf, toHostMac(name), port, { vlan, bridge })
}

/** Changes fields of a node's rows in which a field has a value. */
export function editRows(network: FakeNetwork, table: string, hostname: string, where: Row, fields: Row) {
  for (const stored of network.rows(table))
    if (
      stored.hostname === hostname &&
      Object.entries(where).every(([key, value]) => stored.row[key] === value)
    )
      Object.assign(stored, { row: { ...stored.row, ...fields } })
  return network
}
