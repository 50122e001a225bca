import { CLUSTER_STATUS_PSEUDO_HOST } from '../../../src/history/ingest/agent-status-recorder.ts'
import { PROTOCOL_VERSION } from '../../../src/protocol/core/version.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { HOUR, NOW, SECOND } from './fake-reader.ts'
import type { HistoryFixture } from './history-fixture.ts'

export const SERVER_MAC = '00:02:00:00:00:1a'
const MOVED_AT = NOW - 2 * HOUR

/** Writes synthetic nodes, and the rows that locate an address, to a history. */
export class SearchableNetwork {
  private readonly fixture: HistoryFixture
  private readonly begin: number

  constructor(fixture: HistoryFixture, begin: number) {
    this.fixture = fixture
    this.begin = begin
    fixture.file.agents.add(CLUSTER_STATUS_PSEUDO_HOST, begin, JSON.stringify({ writableSince: begin }))
  }

  /** Adds a host with a fresh agent, or one that has been silent since the given time. */
  addHost(hostname: string, silentSince?: number): void {
    const info = {
      version: '0.1.0',
      protocol: PROTOCOL_VERSION,
      systemStart: this.begin,
      agentStart: this.begin,
      ntpSync: true,
      spooledBatches: 0,
      spooledBytes: 0,
      heartbeatMs: 30 * SECOND,
      unreadable: {},
    }
    this.put(hostname, 'link', { interface: 'lo' })
    const status = { skew: 0, initialized: this.begin, info }
    this.fixture.file.agents.add(hostname, this.begin, JSON.stringify(status))
    if (silentSince !== undefined)
      this.fixture.file.agents.add(hostname, silentSince, JSON.stringify({ ...status, seen: silentSince }))
  }

  put(hostname: string, table: string, values: Row, at = this.begin): void {
    const defaults: Row = {
      vrf: 'default',
      state: 'up',
      adminState: 'up',
      members: [],
      vlans: [],
      active: [],
      vlan: 10,
      bridge: 'bridge',
      origin: false,
      remote: false,
      replicationList: [],
      ...(table === 'route' && { type: 'unicast', metric: 0 }),
      ...values,
    }
    const row = Object.fromEntries(findTable(table)!.fields.map((field) => [field, defaults[field] ?? null]))
    this.fixture.add(at, hostname, { [table]: row })
  }

  addNeighbor(hostname: string, port: string, peerHostname: string, peerInterface: string): void {
    this.put(hostname, 'lldp', { interface: port, peerHostname, peerInterface })
  }

  /** server01 has 10.1.10.11. It moves from leaf01 swp1 to leaf02 swp3, which have VLAN 10 as VNI 10010. */
  addMovedServer(): void {
    for (const hostname of ['leaf01', 'leaf02', 'server01']) this.addHost(hostname)
    for (const [i, leaf] of ['leaf01', 'leaf02'].entries()) {
      this.put(leaf, 'link', { interface: 'swp51', mtu: 9216 })
      this.put(leaf, 'link', { interface: 'vxlan0', master: 'bridge' })
      for (const vlan of [1, 10])
        this.put(leaf, 'vxlan', { vni: 10_000 + vlan, interface: 'vxlan0', vlan, vtepIp: `10.0.0.${i + 1}` })
    }
    this.put('server01', 'link', { interface: 'eth1', macAddress: SERVER_MAC })
    this.put('server01', 'address', { interface: 'eth1', address: '10.1.10.11/24' })
    const remote = { macAddress: SERVER_MAC, egressPort: 'vxlan0', remote: true }
    this.put('leaf01', 'mac', { macAddress: SERVER_MAC, egressPort: 'swp1' })
    this.put('leaf02', 'mac', { ...remote, vtep: '10.0.0.1' })
    this.put('leaf02', 'mac', { macAddress: SERVER_MAC, egressPort: 'swp3' }, MOVED_AT)
    this.put('leaf01', 'mac', { ...remote, vtep: '10.0.0.2' }, MOVED_AT)
  }
}
