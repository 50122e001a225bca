import {
  BASELINE_REVISION_KEY,
  type BaselineEdit,
  type BaselineEditReply,
  type BaselineRows,
} from '../../../src/protocol/checks/baseline.ts'
import type { AgentRecord, AgentReportedInfo, StoreHealth } from '../../../src/protocol/read-model.ts'
import { executeBaselineEdit } from '../../../src/query/checks/baseline-handler.ts'
import type { QueryDataSources, QueryParams } from '../../../src/query/core/handler.ts'
import type { Row, StoredRow } from '../../../src/tables/core/table.ts'
import type { CableBalanceState } from '../../../src/tables/link/cable-balance.ts'
import { agent, FakeReader, HOUR, healthy, NOW, stored } from './fake-reader.ts'

/** Builds the rows that the agents of a fake network would have pushed. */
export class FakeNetwork {
  readonly agents = new Map<string, AgentRecord>()
  private readonly rowsByTable: Record<string, StoredRow[]> = {}
  private interfaceCount = 0
  baseline: BaselineRows = new Map()

  /** Adds a node with an agent and a loopback interface. */
  node(hostname: string, loopback?: string): this {
    this.agents.set(hostname, agent(hostname))
    this.link(hostname, 'lo', { type: 'loopback', macAddress: null, mtu: 65536 })
    return loopback === undefined ? this : this.address(hostname, 'lo', `${loopback}/32`)
  }

  /** Makes the agent silent for an hour or, with `unreadable`, unable to collect those tables. */
  silent(hostname: string, unreadable?: AgentReportedInfo['unreadable']): this {
    const overrides = unreadable ? agent(hostname, {}, { unreadable }) : agent(hostname, { seen: NOW - HOUR })
    this.agents.set(hostname, overrides)
    return this
  }

  /** Adds an interface and returns its MAC address. */
  link(hostname: string, name: string, overrides: Partial<Row> = {}): string {
    this.interfaceCount++
    const macAddress = `02:00:00:00:00:${this.interfaceCount.toString(16).padStart(2, '0')}`
    const defaults = {
      interface: name,
      type: 'swp',
      state: 'up',
      adminState: 'up',
      vrf: 'default',
      mtu: 9216,
    }
    const emptyFields = {
      macAddress,
      master: null,
      parent: null,
      vlans: [],
      pvid: null,
      members: [],
      active: [],
    }
    const row = { ...defaults, ...emptyFields, ...overrides } as Row
    this.put('link', hostname, row)
    return String(row.macAddress)
  }

  /** Adds an interface address with its local and connected routes, as the kernel does. */
  address(hostname: string, name: string, address: string, vrf = 'default'): this {
    const [ip, length = ''] = address.split('/')
    const hostLength = ip!.includes(':') ? '128' : '32'
    this.put('address', hostname, { address, interface: name, vrf })
    this.route(hostname, `${ip}/${hostLength}`, [name], { type: 'local', vrf, origin: true })
    const network = `${ip!.replace(/[^.:]+$/, ip!.includes(':') ? '' : '0')}/${length}`
    return length === hostLength ? this : this.route(hostname, network, [name], { vrf, origin: true })
  }

  /** @param nexthops in the format of `netq show ip routes`: `10.9.2.2: swp2`, or `swp2` */
  route(hostname: string, prefix: string, nexthops: readonly string[], overrides: Partial<Row> = {}): this {
    const defaults = { vrf: 'default', prefix, type: 'unicast', metric: 0, origin: false, protocol: 'bgp' }
    return this.put('route', hostname, { ...defaults, nexthops, ...overrides } as Row)
  }

  neighbor(hostname: string, name: string, ipAddress: string, macAddress: string, remote = false): this {
    return this.put('neighbor', hostname, { ipAddress, interface: name, macAddress, vrf: 'default', remote })
  }

  /** Adds a MAC address that a bridge has learned. */
  learned(hostname: string, macAddress: string, egressPort: string, overrides: Partial<Row> = {}): this {
    const defaults = {
      macAddress,
      vlan: 10,
      bridge: 'bridge',
      origin: false,
      egressPort,
      vtep: null,
      remote: false,
    }
    return this.put('mac', hostname, { ...defaults, ...overrides } as Row)
  }

  /** Adds a cable that LLDP reports at both ends. */
  cable(hostA: string, portA: string, hostB: string, portB: string): this {
    this.put('lldp', hostA, { interface: portA, peerHostname: hostB, peerInterface: portB })
    return this.put('lldp', hostB, { interface: portB, peerHostname: hostA, peerInterface: portA })
  }

  /** Adds the verdict on one direction of a cable. The ends are written as `spine01:swp1`. */
  cableBalance(
    sender: string,
    receiver: string,
    state: CableBalanceState,
    lossPercent: number | null = null,
    since = NOW - 60_000,
  ): this {
    const [senderHostname, senderInterface] = sender.split(':')
    const [hostname, name] = receiver.split(':')
    const row = { interface: name, senderHostname, senderInterface, state, lossPercent, reason: null, since }
    return this.put('cable-balance', hostname!, row as Row)
  }

  /** Adds two cabled ports that are neighbors by their link-local addresses. */
  routed(hostA: string, portA: string, hostB: string, portB: string, overrides: Partial<Row> = {}): this {
    const macA = this.link(hostA, portA, overrides)
    const macB = this.link(hostB, portB, overrides)
    this.neighbor(hostA, portA, linkLocal(hostB, portB), macB)
    this.neighbor(hostB, portB, linkLocal(hostA, portA), macA)
    return this.cable(hostA, portA, hostB, portB)
  }

  /** Adds an interface's row in the `forwarding` table. */
  settings(hostname: string, name: string, fields: Row): this {
    return this.put('forwarding', hostname, { interface: name, ...fields })
  }

  /** Adds IPv4 policy rules from priority 100 on, between the kernel's own. */
  rules(hostname: string, ...rules: (readonly [packets: string, action: string])[]): this {
    const add = (priority: number, packets: string, action: string) =>
      this.put('rule', hostname, { version: 4, priority, packets, action })
    for (const [i, rule] of rules.entries()) add(100 + i, ...rule)
    add(0, 'from all', 'lookup local')
    return add(32766, 'from all', 'lookup main')
  }

  put(table: string, hostname: string, row: Row): this {
    this.rowsByTable[table] ??= []
    this.rowsByTable[table].push(stored(hostname, row))
    return this
  }

  /** Removes the matching rows. */
  drop(table: string, matches: (stored: StoredRow) => boolean): this {
    this.rowsByTable[table] = (this.rowsByTable[table] ?? []).filter((item) => !matches(item))
    return this
  }

  /** Updates the fields of an interface. */
  change(hostname: string, name: string, overrides: Partial<Row>): this {
    this.rowsByTable.link = this.rowsByTable.link!.map((item) =>
      item.hostname === hostname && item.row.interface === name
        ? { ...item, row: { ...item.row, ...overrides } as Row }
        : item,
    )
    return this
  }

  rows(table: string): readonly StoredRow[] {
    return this.rowsByTable[table] ?? []
  }

  reader(health: StoreHealth = healthy): FakeReader {
    const reader = new FakeReader([...this.agents.values()], this.rowsByTable, health)
    return Object.assign(reader, { baselineRows: this.baseline })
  }

  /** Applies an edit of the baseline as the store does. */
  save(edit: BaselineEdit | undefined): void {
    if (edit?.basedOn !== (this.baseline.get(BASELINE_REVISION_KEY) ?? '')) return
    this.baseline = new Map([...new Map([...this.baseline, ...edit.rows])].filter(([, text]) => text !== ''))
  }

  /** As `netq learn baseline`. */
  async learn(): Promise<this> {
    await this.editBaseline({ learn: true })
    return this
  }

  async editBaseline(args: QueryParams['args']): Promise<BaselineEditReply> {
    const sources = { store: this.reader() } as unknown as QueryDataSources
    const reply: BaselineEditReply = JSON.parse((await executeBaselineEdit({ args }, sources, NOW)).body)
    this.save(reply.edit)
    return reply
  }
}

/** Returns a deterministic link-local address for a port, to use as a next hop. */
export const linkLocal = (hostname: string, port: string) =>
  `fe80::${[...`${hostname}${port}`].reduce((sum, char) => (sum * 31 + char.charCodeAt(0)) % 65521, 7).toString(16)}`
