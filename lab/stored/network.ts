import type { Row } from '../../src/tables/core/table.ts'

/** The rows of each host, by table. */
export type NetworkRows = Record<string, Record<string, Row[]>>

const SPINE = 'spine01'
const LEAF_COUNT = 6

const toLeafName = (leaf: number): string => `leaf0${leaf}`
const toLoopback = (node: number): string => `192.0.2.${node}`
const SPINE_NUMBER = 21

/** A fake network: one spine, and leaves with one unnumbered BGP uplink each. */
export class FakeStar {
  readonly rows: NetworkRows = {}

  constructor() {
    this.addNode(SPINE, SPINE_NUMBER)
    for (let leaf = 1; leaf <= LEAF_COUNT; leaf++) {
      const name = toLeafName(leaf)
      this.addNode(name, leaf)
      this.addPort([name, leaf, 51], [SPINE, SPINE_NUMBER, leaf])
      this.addPort([SPINE, SPINE_NUMBER, leaf], [name, leaf, 51])
      this.addRoute(SPINE, `${toLoopback(leaf)}/32`, `fe80::${leaf}:51: swp${leaf}`)
      this.addRoute(name, '192.0.2.0/24', `fe80::${SPINE_NUMBER}:${leaf}: swp51`)
    }
  }

  /** Changes the rows of a table that have all the values of `match`. */
  update(host: string, table: string, match: Row, values: Row): void {
    for (const row of this.rows[host]![table]!)
      if (Object.entries(match).every(([field, value]) => row[field] === value)) Object.assign(row, values)
  }

  /** Pulls or plugs a leaf's uplink. */
  setUplink(leaf: number, state: 'up' | 'down'): void {
    const session =
      state === 'up' ? { state: 'established', reason: null } : { state: 'failed', reason: 'Idle' }
    for (const [host, port] of [
      [toLeafName(leaf), 'swp51'],
      [SPINE, `swp${leaf}`],
    ] as const) {
      this.update(host, 'link', { interface: port }, { state })
      this.update(host, 'bgp', { peerName: port }, session)
    }
  }

  /** Routes one leaf's packets for another into a device that no trace can follow. */
  divert(leaf: number, targetLeaf: number): void {
    const host = toLeafName(leaf)
    this.addLink(host, { interface: 'tun0', type: 'other', kind: 'tun', mtu: 1500 })
    this.addRoute(host, `${toLoopback(targetLeaf)}/32`, 'tun0', { protocol: 'boot' })
  }

  private add(host: string, table: string, row: Row): void {
    const tables = this.rows[host] ?? {}
    tables[table] = [...(tables[table] ?? []), row]
    this.rows[host] = tables
  }

  private addNode(host: string, node: number): void {
    const address = `${toLoopback(node)}/32`
    this.addLink(host, { interface: 'lo', type: 'loopback', mtu: 65536 })
    this.add(host, 'address', { address, interface: 'lo', vrf: 'default' })
    this.addRoute(host, address, 'lo', { type: 'local', origin: true, protocol: 'kernel' })
    this.add(host, 'ntp', { ntpApp: 'chrony', ntpSync: 'yes', currentServer: '203.0.113.123', stratum: 3 })
    this.add(host, 'os', { name: 'Debian GNU/Linux', version: '12' })
    this.add(host, 'sensors', { type: 'fan', name: 'fan1', description: 'Lüfter 1', state: 'ok' })
  }

  private addPort([host, node, port]: PortEnd, [peerHostname, peerNode, peerPort]: PortEnd): void {
    const name = `swp${port}`
    this.addLink(host, { interface: name, type: 'swp', mtu: 9216, macAddress: toMac(node, port) })
    this.add(host, 'lldp', { interface: name, peerHostname, peerInterface: `swp${peerPort}` })
    this.add(host, 'neighbor', {
      ipAddress: `fe80::${peerNode}:${peerPort}`,
      interface: name,
      macAddress: toMac(peerNode, peerPort),
      vrf: 'default',
      remote: false,
    })
    this.add(host, 'bgp', {
      vrf: 'default',
      peerName: name,
      peerHostname,
      asn: 65000 + node,
      peerAsn: 65000 + peerNode,
      state: 'established',
    })
  }

  private addLink(host: string, values: Row): void {
    const defaults = { state: 'up', adminState: 'up', vrf: 'default', vlans: [], members: [], active: [] }
    this.add(host, 'link', { ...defaults, ...values })
  }

  private addRoute(host: string, prefix: string, nexthop: string, values: Row = {}): void {
    const defaults = { vrf: 'default', type: 'unicast', metric: 0, origin: false, protocol: 'bgp' }
    this.add(host, 'route', { ...defaults, prefix, nexthops: [nexthop], ...values })
  }
}

type PortEnd = readonly [host: string, node: number, port: number]

function toMac(node: number, port: number): string {
  const high = String(node).padStart(2, '0')
  const low = String(port).padStart(2, '0')
  return `02:00:00:00:${high}:${low}`
}
