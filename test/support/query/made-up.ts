import type { AgentInfo, AgentRecord, StoreHealth } from '../../../src/model/queries/store-reader.ts'
import type { Row, StoredRow } from '../../../src/tables/core/table.ts'
import { agent, FakeReader, HOUR, healthy, NOW, stored } from './fake-reader.ts'

/** A network that is written down and not there: the rows that its agents would have pushed. */
export class MadeUp {
  readonly agents = new Map<string, AgentRecord>()
  private readonly held: Record<string, StoredRow[]> = {}
  private interfaces = 0

  /** Nodes with an agent, each with its loopback address. */
  node(hostname: string, loopback?: string): this {
    this.agents.set(hostname, agent(hostname))
    this.link(hostname, 'lo', { type: 'loopback', macAddress: null, mtu: 65536 })
    return loopback === undefined ? this : this.own(hostname, 'lo', `${loopback}/32`)
  }

  /** An agent that was not heard for an hour; or one that is heard, and cannot read these tables. */
  silent(hostname: string, unreadable?: AgentInfo['unreadable']): this {
    const changed = unreadable ? agent(hostname, {}, { unreadable }) : agent(hostname, { seen: NOW - HOUR })
    this.agents.set(hostname, changed)
    return this
  }

  /** An interface; returns its MAC address. */
  link(hostname: string, name: string, changed: Partial<Row> = {}): string {
    this.interfaces++
    const macAddress = `02:00:00:00:00:${this.interfaces.toString(16).padStart(2, '0')}`
    const usual = { interface: name, type: 'swp', state: 'up', adminState: 'up', vrf: 'default', mtu: 9216 }
    const bare = { macAddress, master: null, parent: null, vlans: [], pvid: null, members: [], active: [] }
    const row = { ...usual, ...bare, ...changed } as Row
    this.put('link', hostname, row)
    return String(row.macAddress)
  }

  /** An address of a node's own, as the kernel has it: with the route to its network. */
  own(hostname: string, name: string, address: string, vrf = 'default'): this {
    const [ip, length = ''] = address.split('/')
    const whole = ip!.includes(':') ? '128' : '32'
    this.put('address', hostname, { address, interface: name, vrf })
    this.route(hostname, `${ip}/${whole}`, [name], { type: 'local', vrf, origin: true })
    const network = `${ip!.replace(/[^.:]+$/, ip!.includes(':') ? '' : '0')}/${length}`
    return length === whole ? this : this.route(hostname, network, [name], { vrf, origin: true })
  }

  /** @param nexthops as `netq show ip routes` has them: `10.9.2.2: swp2`, or `swp2` */
  route(hostname: string, prefix: string, nexthops: readonly string[], changed: Partial<Row> = {}): this {
    const usual = { vrf: 'default', prefix, type: 'unicast', metric: 0, origin: false, protocol: 'bgp' }
    return this.put('route', hostname, { ...usual, nexthops, ...changed } as Row)
  }

  neighbor(hostname: string, name: string, ipAddress: string, macAddress: string, remote = false): this {
    return this.put('neighbor', hostname, { ipAddress, interface: name, macAddress, vrf: 'default', remote })
  }

  /** What a bridge has learned. */
  learned(hostname: string, macAddress: string, egressPort: string, changed: Partial<Row> = {}): this {
    const usual = {
      macAddress,
      vlan: 10,
      bridge: 'bridge',
      origin: false,
      egressPort,
      vtep: null,
      remote: false,
    }
    return this.put('mac', hostname, { ...usual, ...changed } as Row)
  }

  /** A cable of which LLDP tells at both ends. */
  cable(one: string, ownPort: string, other: string, otherPort: string): this {
    this.put('lldp', one, { interface: ownPort, peerHostname: other, peerInterface: otherPort })
    return this.put('lldp', other, { interface: otherPort, peerHostname: one, peerInterface: ownPort })
  }

  /** Two ports with a cable between them, that know each other by their link-local addresses. */
  routed(one: string, ownPort: string, other: string, otherPort: string, changed: Partial<Row> = {}): this {
    const [own, far] = [this.link(one, ownPort, changed), this.link(other, otherPort, changed)]
    this.neighbor(one, ownPort, linkLocal(other, otherPort), far)
    this.neighbor(other, otherPort, linkLocal(one, ownPort), own)
    return this.cable(one, ownPort, other, otherPort)
  }

  put(table: string, hostname: string, row: Row): this {
    this.held[table] ??= []
    this.held[table].push(stored(hostname, row))
    return this
  }

  /** Takes rows away again. */
  drop(table: string, fits: (stored: StoredRow) => boolean): this {
    this.held[table] = (this.held[table] ?? []).filter((one) => !fits(one))
    return this
  }

  /** Changes the fields of an interface. */
  change(hostname: string, name: string, changed: Partial<Row>): this {
    this.held.link = this.held.link!.map((one) =>
      one.hostname === hostname && one.row.interface === name
        ? { ...one, row: { ...one.row, ...changed } as Row }
        : one,
    )
    return this
  }

  rows(table: string): readonly StoredRow[] {
    return this.held[table] ?? []
  }

  reader(health: StoreHealth = healthy): FakeReader {
    return new FakeReader([...this.agents.values()], this.held, health)
  }
}

/** The address by which a port is its neighbour's next hop. */
export const linkLocal = (hostname: string, port: string) =>
  `fe80::${[...`${hostname}${port}`].reduce((sum, char) => (sum * 31 + char.charCodeAt(0)) % 65521, 7).toString(16)}`
