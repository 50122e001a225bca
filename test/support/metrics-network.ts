import type { AlertingStatus, StoredAlert } from '../../src/protocol/alerts/alert.ts'
import { PROTOCOL_VERSION } from '../../src/protocol/core/version.ts'
import { HARDWARE_COUNTERS } from '../../src/protocol/stats/samples.ts'
import type { StoreHandle } from '../../src/store/client/local-connection.ts'
import { formatRowKey, type Row } from '../../src/tables/core/table.ts'
import { findTable } from '../../src/tables/index.ts'
import { polledDevice } from './query/fake-reader.ts'

const session = { vrf: 'default', peerName: 'swp1' }
const port = { type: 'swp', adminState: 'up', vrf: 'default', mtu: 9216, master: null }

const TABLES: Readonly<Record<string, readonly Row[]>> = {
  link: [
    { ...port, interface: 'swp1', state: 'up' },
    { ...port, interface: 'swp2', state: 'down' },
  ],
  lldp: [{ interface: 'swp1', peerHostname: 'spine01', peerInterface: 'swp7' }],
  bgp: [
    { ...session, peerHostname: 'spine01', asn: 65001, peerAsn: 65000, state: 'established' },
    { ...session, peerName: 'swp2', state: 'failed', reason: 'Hold Timer Expired' },
    { ...session, peerName: 'swp3', state: 'shut down' },
  ],
  'bgp-details': [{ ...session, timesDropped: 2 }],
  'bgp-prefixes': [{ ...session, prefixes: ['ipv4Unicast: 7', 'l2VpnEvpn: 24'] }],
  ospf: [
    {
      interface: 'swp1',
      daemon: 'ospfd',
      passive: false,
      neighbors: ['10.0.0.2', '10.0.0.3'],
      neighborStates: ['Full', 'ExStart'],
    },
  ],
  bfd: [{ vrf: 'default', interface: 'swp1', peer: '10.1.0.1', multihop: false, state: 'up' }],
  clag: [{ sysMac: '44:38:39:ff:00:01', state: 'up', backup: 'down', dual: ['bond1'], single: [], down: [] }],
  evpn: [{ daemon: 'zebra', vni: 10, inKernel: true, remoteVteps: ['10.0.0.2'], duplicates: [] }],
  sensors: [{ type: 'fan', name: 'fan1', state: 'bad', message: 'below 2500 RPM' }],
  services: [{ service: 'bgpd', vrf: 'default', status: 'ok', active: true }],
  ntp: [{ ntpApp: 'chrony', ntpSync: 'yes' }],
  probe: [
    { vrf: 'default', source: '10.0.0.1', target: '10.0.0.2', state: 'lossy', lossPercent: 20, rttMs: 5 },
  ],
}

const reading = (...values: number[]) => ({ values, lowWarning: 0.1 })
const DOCUMENTS = {
  hardware: { ports: { swp1: Object.fromEntries(HARDWARE_COUNTERS.map((counter) => [counter, 3])) } },
  resources: {
    cpuPercent: 25,
    memoryPercent: 25,
    memoryTotalBytes: 4000,
    memoryUsedBytes: 1000,
    disks: [
      {
        name: '/dev/sda1',
        mountPoint: '/',
        totalBytes: 100,
        usedBytes: 90,
        percent: 95,
        inodePercent: 10,
        hasFailed: false,
      },
    ],
    services: [{ name: 'frr', cpuPercent: 150, memoryBytes: 500 }],
  },
  sensors: {
    sensors: ['temperature', 'fan', 'power', 'voltage'].map((quantity) => ({
      name: 'psu1',
      quantity,
      value: 40,
    })),
  },
  optics: {
    ports: {
      swp1: {
        rxPower: reading(0.5, 0.25),
        txPower: reading(1, 1),
        biasCurrent: reading(6, 6),
        temperature: reading(35),
        voltage: reading(3.3),
      },
    },
  },
}

/** Writes a network directly into a store, as agents and the notifier would. It yields every metric. */
export class MetricsNetwork {
  private readonly store: StoreHandle

  constructor(store: StoreHandle) {
    this.store = store
  }

  async addHost(hostname: string): Promise<void> {
    await this.store.redis.sadd(this.store.keys.hosts, hostname)
    await this.setAgent(hostname)
    for (const [table, rows] of Object.entries(TABLES))
      for (const row of rows) await this.putRow(hostname, table, row)
    await this.putSamples(hostname)
  }

  async addDevice(hostname: string, state = 'ok'): Promise<void> {
    await this.store.redis.sadd(this.store.keys.hosts, hostname)
    await this.setAgent(hostname, { device: { ...polledDevice(hostname).info.device, state } })
  }

  async setAgent(hostname: string, info: object = {}, fields: object = {}): Promise<void> {
    const text = JSON.stringify({ version: '0.2.0', protocol: PROTOCOL_VERSION, systemStart: 1e12, ...info })
    await this.store.redis.hset(this.store.keys.agent(hostname), { seen: Date.now(), info: text, ...fields })
  }

  async putRow(hostname: string, table: string, row: Row | string, key?: string): Promise<void> {
    const text = typeof row === 'string' ? row : JSON.stringify(row)
    const field = key ?? formatRowKey(findTable(table)!, row as Row)
    await this.store.redis.hset(this.store.keys.state(table, hostname), field, `1 1 ${text}`)
  }

  async putSamples(hostname: string, time = Date.now()): Promise<void> {
    const { redis, keys } = this.store
    const counters = JSON.stringify({ rx_bytes: 1000, carrier_changes: 4, speed_mbps: 1000 })
    const lines = `swp1\t${counters}\nswp2\t{}`
    const id = await redis.xadd(keys.stats, '*', 'h', hostname, 't', time, 'd', lines)
    const documents = Object.entries(DOCUMENTS).map(([kind, document]) => [kind, JSON.stringify(document)])
    for (const [kind, text] of [['interfaces', id], ...documents])
      await redis.hset(keys.samples(hostname), kind!, `${time} ${text}`, `${kind}:time`, time)
  }

  async putAlert(id: string, state: StoredAlert['state']): Promise<void> {
    const alert = {
      id,
      state,
      severity: 'ERROR',
      hostname: 'leaf01',
      summary: 'x',
      since: 1e12,
      conditions: [{}],
    }
    await this.putObservation(`alert ${id}`, alert)
  }

  async putObservation(key: string, value: object, host = 'cluster'): Promise<void> {
    await this.store.redis.hset(this.store.keys.observed, `cluster\t${host}\t${key}`, JSON.stringify(value))
  }

  async putAlertingStatus(time = Date.now()): Promise<void> {
    const checks = [{ check: 'bgp', verdict: 'failed', judged: 3, failed: 1, unknown: 0, time }] as const
    const status: AlertingStatus = {
      time,
      checks,
      problems: [],
      outagesRecordedUntil: time,
      verdictsRecordedUntil: time,
    }
    await this.store.redis.hset(this.store.keys.alerting, 'status', JSON.stringify(status))
  }
}
