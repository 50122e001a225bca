import type { FieldValue, Row, StoredRow, Table } from '../../tables/core/table.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { stpTable } from '../../tables/l2/stp.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { ruleTable } from '../../tables/l3/rule.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { Evidence } from '../checks/engine/snapshot.ts'
import { type Gap, gaps, type Remark, remarks } from './dispositions.ts'

/** The tables that are read of each node on the way; of its routes those alone that lead where it is sent. */
export const TABLES: readonly Table[] = [
  addressTable,
  clagTable,
  linkTable,
  lldpTable,
  macTable,
  neighborTable,
  ruleTable,
  stpTable,
  vxlanTable,
]

/** What a trace needs of an interface. Anybody can push a row that lacks what its table says. */
export interface Link {
  readonly name: string
  readonly type: string
  readonly isUp: boolean
  readonly vrf: string
  readonly mtu: number | null
  readonly macAddress: string | null
  readonly master: string | null
  readonly parent: string | null
  readonly vlans: readonly string[]
  readonly pvid: number | null
  /** Of a bond: its members that carry traffic, and those that should and do not. */
  readonly active: readonly string[]
  readonly idle: readonly string[]
}

/** A place in the network. */
export interface Port {
  readonly hostname: string
  readonly interface: string
}

/** A VNI of a node: the interface that has it, its VLAN in the bridge, and to whom it floods. */
export interface Vni {
  readonly vni: number
  readonly interface: string
  readonly vlan: number | null
  readonly flooding: readonly string[]
}

const stringOrNull = (value: FieldValue | undefined) => (typeof value === 'string' ? value : null)
const numberOrNull = (value: FieldValue | undefined) => (typeof value === 'number' ? value : null)
const textsIn = (value: FieldValue | undefined): readonly string[] => (Array.isArray(value) ? value : [])

/** What is read already; what is not is read once it was asked for (Gathering). */
export interface Reading {
  /** Whether all of `TABLES` are there, of this node. */
  has(hostname: string): boolean
  /** Whether the routes of this node are there that lead to an address. */
  hasRoutes(hostname: string, ip: string): boolean
  /** Whether these tables are there, of all nodes. */
  hasAll(...tables: readonly Table[]): boolean
}

/** The network as its agents know it now, for one who goes through it. What is from before is not there. */
export class Network {
  private readonly evidence: Evidence
  private readonly reading: Reading
  private readonly known = new Map<string, ReadonlyMap<string, Link>>()
  private ends: ReadonlyMap<string, readonly Port[]> | undefined
  private cards: ReadonlyMap<string, readonly Port[]> | undefined
  private learned: ReadonlyMap<string, readonly Port[]> | undefined

  constructor(evidence: Evidence, reading: Reading) {
    this.evidence = evidence
    this.reading = reading
  }

  /** Why these tables of a node cannot be gone by; undefined: they can. To be asked before they are read. */
  gap(hostname: string, ...tables: readonly Table[]): Gap | undefined {
    if (!this.evidence.heard(hostname)) return gaps.create('no-agent', { hostname })
    if (!this.reading.has(hostname)) return gaps.create('not-read', { hostname })
    const missing = tables.find((table) => this.evidence.rows(table, hostname) === undefined)
    if (!missing) return undefined
    return gaps.create('not-current', { hostname, why: this.evidence.whyUnknown(missing, hostname) })
  }

  /** The same of where a node sends what is for an address. */
  gapTo(ip: string, hostname: string): Gap | undefined {
    // Asked for first: what is missing of a node is read together.
    const isThere = !this.evidence.heard(hostname) || this.reading.hasRoutes(hostname, ip)
    const gap = this.gap(hostname, linkTable, routeTable, neighborTable)
    return gap ?? (isThere ? undefined : gaps.create('not-read', { hostname }))
  }

  /** The host that is called so, by whoever speaks of it; undefined: no agent is. */
  hostCalled(name: string): string | undefined {
    return this.evidence.hostCalled(name)
  }

  /** The rows of a node that has no gap there. */
  rows(table: Table, hostname: string): readonly Row[] {
    return this.evidence.rows(table, hostname)!.map(({ row }) => row)
  }

  links(hostname: string): ReadonlyMap<string, Link> {
    const known = this.known.get(hostname)
    if (known) return known
    const links = new Map(this.rows(linkTable, hostname).map((row) => [String(row.interface), linkOf(row)]))
    this.known.set(hostname, links)
    return links
  }

  /** Whether a bridge goes by VLANs: one that does has some on itself, or on a port. */
  isAware(hostname: string, bridge: string | null | undefined): boolean {
    return [...this.links(hostname).values()].some(
      ({ name, type, master, vlans }) =>
        type !== 'vlan' && (name === bridge || master === bridge) && vlans.length > 0,
    )
  }

  /** What a bridge knows of an address. The VLAN of one behind a tunnel may not be known. */
  entryOf(hostname: string, { name }: Link, vlan: number | null, address: string): Row | undefined {
    const rows = this.rows(macTable, hostname).filter(
      (row) => row.macAddress === address && row.bridge === name,
    )
    const own = this.isAware(hostname, name) ? vlan : null
    return rows.find((row) => row.vlan === own) ?? rows.find((row) => row.vlan === null)
  }

  /** Whether the spanning tree is known to let nothing through a port. */
  isBlocked(hostname: string, port: string): boolean {
    return (
      !this.gap(hostname, stpTable) &&
      this.rows(stpTable, hostname).some((row) => textsIn(row.blocked).includes(port))
    )
  }

  /** The interfaces of a VLAN that lie on another interface. */
  vlansOn(hostname: string, name: string, vlan: number): readonly Link[] {
    return [...this.links(hostname).values()].filter(
      ({ type, parent, vlans }) => type === 'vlan' && parent === name && vlans[0] === String(vlan),
    )
  }

  /** The interface with this MAC address that takes what comes to `base` in a VLAN; a gateway lies on it. */
  ownerOn(base: Link, vlan: number | null, address: string, hostname: string): string | undefined {
    const inVlan = vlan === null ? [] : this.vlansOn(hostname, base.name, vlan)
    const own = vlan === null || vlan === base.pvid ? [base, ...inVlan] : inVlan
    const above = [...this.links(hostname).values()].filter(
      ({ type, parent }) => type === 'macvlan' && own.some(({ name }) => name === parent),
    )
    return [...above, ...own].find(({ macAddress, isUp }) => isUp && macAddress === address)?.name
  }

  /** What a bond does without: some of its links, or the other switch of an MLAG pair. */
  lacking(hostname: string, { name, idle }: Link): Remark[] {
    const port = { hostname, interface: name }
    const [pair] = this.gap(hostname, clagTable) ? [] : this.rows(clagTable, hostname)
    const peer = String(pair?.peer ?? 'its peer')
    return [
      ...(textsIn(pair?.single).includes(name) ? [remarks.create('single-homed', { ...port, peer })] : []),
      ...(idle.length > 0 ? [remarks.create('bond-part', { ...port, idle: idle.join(', ') })] : []),
    ]
  }

  vnis(hostname: string): readonly Vni[] {
    return this.rows(vxlanTable, hostname).map((row) => ({
      vni: Number(row.vni),
      interface: String(row.interface),
      vlan: numberOrNull(row.vlan),
      flooding: textsIn(row.replicationList),
    }))
  }

  /** Who is at the other end of a cable, by what either end hears. The interface may be a MAC address. */
  peerOf({ hostname, interface: name }: Port): Port | undefined {
    const heard = this.evidence.rows(lldpTable, hostname)?.find(({ row }) => row.interface === name)?.row
    if (heard) {
      const peer = String(heard.peerHostname)
      return { hostname: this.hostCalled(peer) ?? peer, interface: String(heard.peerInterface) }
    }
    if (!this.reading.hasAll(lldpTable)) return undefined
    this.ends ??= this.everywhere(lldpTable, ({ row }) => {
      const peer = this.hostCalled(String(row.peerHostname))
      return peer === undefined ? undefined : [`${peer} ${row.peerInterface}`, String(row.interface)]
    })
    const macAddress = this.evidence.rows(linkTable, hostname) && this.links(hostname).get(name)?.macAddress
    return (this.ends.get(`${hostname} ${name}`) ?? this.ends.get(`${hostname} ${macAddress}`))?.[0]
  }

  /**
   * Who may be at the other end of a cable on which nobody is heard: whoever has learned the port's MAC
   * address on such a port, too; or else the one node that has the MAC address to which something is sent.
   */
  likelyPeers(own: Port, wanted: string | undefined): readonly Port[] {
    if (!this.reading.hasAll(lldpTable) || !this.reading.hasAll(linkTable, macTable)) return []
    const isOther = ({ hostname }: Port) => hostname !== own.hostname
    const { macAddress } = this.links(own.hostname).get(own.interface)!
    this.learned ??= this.everywhere(macTable, ({ row }) =>
      row.origin || row.remote || row.vtep ? undefined : [String(row.macAddress), String(row.egressPort)],
    )
    const behind = (this.learned.get(String(macAddress)) ?? []).flatMap(({ hostname, interface: name }) => {
      const port = this.evidence.rows(linkTable, hostname) && this.links(hostname).get(name)
      const members = port?.active.length ? port.active : [name]
      return members.map((member) => ({ hostname, interface: member }))
    })
    const silent = behind.filter((port) => isOther(port) && !this.peerOf(port))
    if (silent.length > 0 || wanted === undefined) return silent
    this.cards ??= this.everywhere(linkTable, ({ row }) => [String(row.macAddress), String(row.interface)])
    const owners = (this.cards.get(wanted) ?? []).filter(isOther)
    // A bond and its members have the same, and a bridge that of a port.
    const top = owners.find((port) => this.links(port.hostname).get(port.interface)?.master === null)
    return top && owners.every(({ hostname }) => hostname === top.hostname) ? [top] : []
  }

  /** The interface that LLDP calls so: by its name, or by its MAC address. */
  portCalled({ hostname, interface: name }: Port): Link | undefined {
    const links = this.links(hostname)
    const isPort = ({ type, parent }: Link) => parent === null && type !== 'bond' && type !== 'bridge'
    return links.get(name) ?? [...links.values()].find((one) => one.macAddress === name && isPort(one))
  }

  /** The interfaces that have an IP address, as programs write it. */
  withAddress(ip: string): readonly Port[] {
    if (!this.reading.hasAll(addressTable)) return []
    return this.portsIn(addressTable, (row) => String(row.address).split('/')[0] === ip)
  }

  /** Where an IP address is known as a neighbour's, but for what other switches tell. */
  withNeighbor(ip: string): readonly Port[] {
    // It is looked for where nobody has the address, and that has to be known first.
    if (!this.reading.hasAll(addressTable) || !this.reading.hasAll(neighborTable)) return []
    return this.portsIn(neighborTable, (row) => row.ipAddress === ip && row.remote !== true)
  }

  /**
   * The nodes that have a MAC address, and the IP addresses that go with it: those of its interfaces, or,
   * where no agent has it, those by which it is known as a neighbour.
   */
  withMac(macAddress: string): { readonly hostnames: readonly string[]; readonly ips: readonly string[] } {
    if (!this.reading.hasAll(linkTable, addressTable)) return { hostnames: [], ips: [] }
    const isIt = (row: Row) => row.macAddress === macAddress
    const own = this.portsIn(linkTable, isIt)
    const heard =
      own.length === 0 && this.reading.hasAll(neighborTable) ? this.portsIn(neighborTable, isIt) : []
    const rows = [
      ...own.flatMap((port) =>
        this.evidence.rowsWith(addressTable, port.hostname, 'interface', port.interface),
      ),
      ...hostsOf(heard).flatMap((hostname) =>
        this.evidence.rowsWith(neighborTable, hostname, 'macAddress', macAddress),
      ),
    ]
    const ips = rows.map(({ row }) => String(row.address ?? row.ipAddress).split('/')[0]!)
    return { hostnames: hostsOf(own), ips: [...new Set(ips)] }
  }

  private portsIn(table: Table, fits: (row: Row) => boolean): readonly Port[] {
    return (
      this.everywhere(table, ({ row }) => (fits(row) ? ['', String(row.interface)] : undefined)).get('') ?? []
    )
  }

  /** Interfaces of all nodes by what the rows of a table say of them; undefined: nothing. */
  private everywhere(
    table: Table,
    said: (stored: StoredRow) => readonly [key: string, name: string] | undefined,
  ): ReadonlyMap<string, readonly Port[]> {
    const ports = new Map<string, Port[]>()
    for (const hostname of this.evidence.hostnames)
      for (const stored of this.evidence.rows(table, hostname) ?? []) {
        const [key, name] = said(stored) ?? []
        if (key === undefined || name === undefined) continue
        const same = ports.get(key)
        if (same) same.push({ hostname, interface: name })
        else ports.set(key, [{ hostname, interface: name }])
      }
    return ports
  }
}

const hostsOf = (ports: readonly Port[]) => [...new Set(ports.map(({ hostname }) => hostname))]

function linkOf(row: Row): Link {
  const active = textsIn(row.active)
  // All but one of its members wait for that one to fail.
  const waits = row.mode === 'active-backup'
  return {
    name: String(row.interface),
    type: String(row.type),
    isUp: row.state === 'up',
    vrf: stringOrNull(row.vrf) ?? 'default',
    mtu: numberOrNull(row.mtu),
    macAddress: stringOrNull(row.macAddress),
    master: stringOrNull(row.master),
    parent: stringOrNull(row.parent),
    vlans: textsIn(row.vlans),
    pvid: numberOrNull(row.pvid),
    active,
    idle: waits ? [] : textsIn(row.members).filter((member) => !active.includes(member)),
  }
}
