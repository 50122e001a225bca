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
import type { CheckSnapshot } from '../checks/engine/snapshot.ts'
import { type PathWarning, pathWarnings, type UnknownReason, unknownReasons } from './dispositions.ts'

/** The tables that are read of each node on the way; of its routes those alone that lead where it is sent. */
export const PER_NODE_TABLES: readonly Table[] = [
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
export interface TraceInterface {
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
export interface PortRef {
  readonly hostname: string
  readonly interface: string
}

/** A VNI of a node: the interface that has it, its VLAN in the bridge, and to whom it floods. */
export interface VniMapping {
  readonly vni: number
  readonly interface: string
  readonly vlan: number | null
  readonly floodList: readonly string[]
}

const stringOrNull = (value: FieldValue | undefined) => (typeof value === 'string' ? value : null)
const numberOrNull = (value: FieldValue | undefined) => (typeof value === 'number' ? value : null)
const toStrings = (value: FieldValue | undefined): readonly string[] => (Array.isArray(value) ? value : [])

/** What is read already; what is not is read once it was asked for (Gathering). */
export interface LoadState {
  /** Whether all of `TABLES` are there, of this node. */
  hasNode(hostname: string): boolean
  /** Whether the routes of this node are there that lead to an address. */
  hasRoutes(hostname: string, ip: string): boolean
  /** Whether these tables are there, of all nodes. */
  hasTables(...tables: readonly Table[]): boolean
}

/** The network as its agents know it now, for one who goes through it. What is from before is not there. */
export class NetworkSnapshot {
  private readonly snapshot: CheckSnapshot
  private readonly loadState: LoadState
  private readonly linkCache = new Map<string, ReadonlyMap<string, TraceInterface>>()
  private lldpIndex: ReadonlyMap<string, readonly PortRef[]> | undefined
  private macOwnerIndex: ReadonlyMap<string, readonly PortRef[]> | undefined
  private learnedMacIndex: ReadonlyMap<string, readonly PortRef[]> | undefined

  constructor(snapshot: CheckSnapshot, loadState: LoadState) {
    this.snapshot = snapshot
    this.loadState = loadState
  }

  /** Why these tables of a node cannot be gone by; undefined: they can. To be asked before they are read. */
  findBlocker(hostname: string, ...tables: readonly Table[]): UnknownReason | undefined {
    if (!this.snapshot.getLiveness(hostname)) return unknownReasons.create('no-agent', { hostname })
    if (!this.loadState.hasNode(hostname)) return unknownReasons.create('not-read', { hostname })
    const missing = tables.find((table) => this.snapshot.rows(table, hostname) === undefined)
    if (!missing) return undefined
    return unknownReasons.create('not-current', {
      hostname,
      why: this.snapshot.explainUnknown(missing, hostname),
    })
  }

  /** The same of where a node sends what is for an address. */
  findRoutingBlocker(ip: string, hostname: string): UnknownReason | undefined {
    // Asked for first: what is missing of a node is read together.
    const isLoaded = !this.snapshot.getLiveness(hostname) || this.loadState.hasRoutes(hostname, ip)
    const blocker = this.findBlocker(hostname, linkTable, routeTable, neighborTable)
    return blocker ?? (isLoaded ? undefined : unknownReasons.create('not-read', { hostname }))
  }

  /** The host that is called so, by whoever speaks of it; undefined: no agent is. */
  resolveHost(name: string): string | undefined {
    return this.snapshot.resolveHost(name)
  }

  /** The rows of a node that has no gap there. */
  rows(table: Table, hostname: string): readonly Row[] {
    return this.snapshot.rows(table, hostname)!.map(({ row }) => row)
  }

  links(hostname: string): ReadonlyMap<string, TraceInterface> {
    const cached = this.linkCache.get(hostname)
    if (cached) return cached
    const links = new Map(
      this.rows(linkTable, hostname).map((row) => [String(row.interface), toInterface(row)]),
    )
    this.linkCache.set(hostname, links)
    return links
  }

  /** Whether a bridge goes by VLANs: one that does has some on itself, or on a port. */
  isVlanAware(hostname: string, bridge: string | null | undefined): boolean {
    return [...this.links(hostname).values()].some(
      ({ name, type, master, vlans }) =>
        type !== 'vlan' && (name === bridge || master === bridge) && vlans.length > 0,
    )
  }

  /** What a bridge knows of an address. The VLAN of one behind a tunnel may not be known. */
  findFdbEntry(
    hostname: string,
    { name }: TraceInterface,
    vlan: number | null,
    address: string,
  ): Row | undefined {
    const rows = this.rows(macTable, hostname).filter(
      (row) => row.macAddress === address && row.bridge === name,
    )
    const fdbVlan = this.isVlanAware(hostname, name) ? vlan : null
    return rows.find((row) => row.vlan === fdbVlan) ?? rows.find((row) => row.vlan === null)
  }

  /** Whether the spanning tree is known to let nothing through a port. */
  isBlocked(hostname: string, port: string): boolean {
    return (
      !this.findBlocker(hostname, stpTable) &&
      this.rows(stpTable, hostname).some((row) => toStrings(row.blocked).includes(port))
    )
  }

  /** The interfaces of a VLAN that lie on another interface. */
  findVlanInterfaces(hostname: string, name: string, vlan: number): readonly TraceInterface[] {
    return [...this.links(hostname).values()].filter(
      ({ type, parent, vlans }) => type === 'vlan' && parent === name && vlans[0] === String(vlan),
    )
  }

  /** The interface with this MAC address that takes what comes to `base` in a VLAN; a gateway lies on it. */
  findMacOwner(
    base: TraceInterface,
    vlan: number | null,
    address: string,
    hostname: string,
  ): string | undefined {
    const inVlan = vlan === null ? [] : this.findVlanInterfaces(hostname, base.name, vlan)
    const candidates = vlan === null || vlan === base.pvid ? [base, ...inVlan] : inVlan
    const macvlans = [...this.links(hostname).values()].filter(
      ({ type, parent }) => type === 'macvlan' && candidates.some(({ name }) => name === parent),
    )
    return [...macvlans, ...candidates].find(({ macAddress, isUp }) => isUp && macAddress === address)?.name
  }

  /** What a bond does without: some of its links, or the other switch of an MLAG pair. */
  listBondWarnings(hostname: string, { name, idle }: TraceInterface): PathWarning[] {
    const port = { hostname, interface: name }
    const [pair] = this.findBlocker(hostname, clagTable) ? [] : this.rows(clagTable, hostname)
    const peer = String(pair?.peer ?? 'its peer')
    return [
      ...(toStrings(pair?.single).includes(name)
        ? [pathWarnings.create('single-homed', { ...port, peer })]
        : []),
      ...(idle.length > 0 ? [pathWarnings.create('bond-part', { ...port, idle: idle.join(', ') })] : []),
    ]
  }

  vnis(hostname: string): readonly VniMapping[] {
    return this.rows(vxlanTable, hostname).map((row) => ({
      vni: Number(row.vni),
      interface: String(row.interface),
      vlan: numberOrNull(row.vlan),
      flooding: toStrings(row.replicationList),
    }))
  }

  /** Who is at the other end of a cable, by what either end hears. The interface may be a MAC address. */
  findLldpPeer({ hostname, interface: name }: PortRef): PortRef | undefined {
    const lldpRow = this.snapshot.rows(lldpTable, hostname)?.find(({ row }) => row.interface === name)?.row
    if (lldpRow) {
      const peer = String(lldpRow.peerHostname)
      return { hostname: this.resolveHost(peer) ?? peer, interface: String(lldpRow.peerInterface) }
    }
    if (!this.loadState.hasTables(lldpTable)) return undefined
    this.lldpIndex ??= this.indexPorts(lldpTable, ({ row }) => {
      const peer = this.resolveHost(String(row.peerHostname))
      return peer === undefined ? undefined : [`${peer} ${row.peerInterface}`, String(row.interface)]
    })
    const macAddress = this.snapshot.rows(linkTable, hostname) && this.links(hostname).get(name)?.macAddress
    return (this.lldpIndex.get(`${hostname} ${name}`) ?? this.lldpIndex.get(`${hostname} ${macAddress}`))?.[0]
  }

  /**
   * Who may be at the other end of a cable on which nobody is heard: whoever has learned the port's MAC
   * address on such a port, too; or else the one node that has the MAC address to which something is sent.
   */
  inferPeers(localPort: PortRef, destinationMac: string | undefined): readonly PortRef[] {
    if (!this.loadState.hasTables(lldpTable) || !this.loadState.hasTables(linkTable, macTable)) return []
    const isOther = ({ hostname }: PortRef) => hostname !== localPort.hostname
    const { macAddress } = this.links(localPort.hostname).get(localPort.interface)!
    this.learnedMacIndex ??= this.indexPorts(macTable, ({ row }) =>
      row.origin || row.remote || row.vtep ? undefined : [String(row.macAddress), String(row.egressPort)],
    )
    const learnedOn = (this.learnedMacIndex.get(String(macAddress)) ?? []).flatMap(
      ({ hostname, interface: name }) => {
        const port = this.snapshot.rows(linkTable, hostname) && this.links(hostname).get(name)
        const members = port?.active.length ? port.active : [name]
        return members.map((member) => ({ hostname, interface: member }))
      },
    )
    const withoutLldp = learnedOn.filter((port) => isOther(port) && !this.findLldpPeer(port))
    if (withoutLldp.length > 0 || destinationMac === undefined) return withoutLldp
    this.macOwnerIndex ??= this.indexPorts(linkTable, ({ row }) => [
      String(row.macAddress),
      String(row.interface),
    ])
    const owners = (this.macOwnerIndex.get(destinationMac) ?? []).filter(isOther)
    // A bond and its members have the same, and a bridge that of a port.
    const top = owners.find((port) => this.links(port.hostname).get(port.interface)?.master === null)
    return top && owners.every(({ hostname }) => hostname === top.hostname) ? [top] : []
  }

  /** The interface that LLDP calls so: by its name, or by its MAC address. */
  resolvePort({ hostname, interface: name }: PortRef): TraceInterface | undefined {
    const links = this.links(hostname)
    const isPort = ({ type, parent }: TraceInterface) =>
      parent === null && type !== 'bond' && type !== 'bridge'
    return (
      links.get(name) ??
      [...links.values()].find((candidate) => candidate.macAddress === name && isPort(candidate))
    )
  }

  /** The interfaces that have an IP address, as programs write it. */
  findPortsByIp(ip: string): readonly PortRef[] {
    if (!this.loadState.hasTables(addressTable)) return []
    return this.findPorts(addressTable, (row) => String(row.address).split('/')[0] === ip)
  }

  /** Where an IP address is known as a neighbour's, but for what other switches tell. */
  findPortsByNeighbor(ip: string): readonly PortRef[] {
    // It is looked for where nobody has the address, and that has to be known first.
    if (!this.loadState.hasTables(addressTable) || !this.loadState.hasTables(neighborTable)) return []
    return this.findPorts(neighborTable, (row) => row.ipAddress === ip && row.remote !== true)
  }

  /**
   * The nodes that have a MAC address, and the IP addresses that go with it: those of its interfaces, or,
   * where no agent has it, those by which it is known as a neighbour.
   */
  findByMac(macAddress: string): { readonly hostnames: readonly string[]; readonly ips: readonly string[] } {
    if (!this.loadState.hasTables(linkTable, addressTable)) return { hostnames: [], ips: [] }
    const hasMac = (row: Row) => row.macAddress === macAddress
    const owners = this.findPorts(linkTable, hasMac)
    const neighborPorts =
      owners.length === 0 && this.loadState.hasTables(neighborTable)
        ? this.findPorts(neighborTable, hasMac)
        : []
    const rows = [
      ...owners.flatMap((port) =>
        this.snapshot.findRows(addressTable, port.hostname, 'interface', port.interface),
      ),
      ...listHosts(neighborPorts).flatMap((hostname) =>
        this.snapshot.findRows(neighborTable, hostname, 'macAddress', macAddress),
      ),
    ]
    const ips = rows.map(({ row }) => String(row.address ?? row.ipAddress).split('/')[0]!)
    return { hostnames: listHosts(owners), ips: [...new Set(ips)] }
  }

  private findPorts(table: Table, matches: (row: Row) => boolean): readonly PortRef[] {
    return (
      this.indexPorts(table, ({ row }) => (matches(row) ? ['', String(row.interface)] : undefined)).get('') ??
      []
    )
  }

  /** Interfaces of all nodes by what the rows of a table say of them; undefined: nothing. */
  private indexPorts(
    table: Table,
    toEntry: (stored: StoredRow) => readonly [key: string, name: string] | undefined,
  ): ReadonlyMap<string, readonly PortRef[]> {
    const ports = new Map<string, PortRef[]>()
    for (const hostname of this.snapshot.hostnames)
      for (const stored of this.snapshot.rows(table, hostname) ?? []) {
        const [key, name] = toEntry(stored) ?? []
        if (key === undefined || name === undefined) continue
        const group = ports.get(key)
        if (group) group.push({ hostname, interface: name })
        else ports.set(key, [{ hostname, interface: name }])
      }
    return ports
  }
}

const listHosts = (ports: readonly PortRef[]) => [...new Set(ports.map(({ hostname }) => hostname))]

function toInterface(row: Row): TraceInterface {
  const active = toStrings(row.active)
  // All but one of its members wait for that one to fail.
  const isActiveBackup = row.mode === 'active-backup'
  return {
    name: String(row.interface),
    type: String(row.type),
    isUp: row.state === 'up',
    vrf: stringOrNull(row.vrf) ?? 'default',
    mtu: numberOrNull(row.mtu),
    macAddress: stringOrNull(row.macAddress),
    master: stringOrNull(row.master),
    parent: stringOrNull(row.parent),
    vlans: toStrings(row.vlans),
    pvid: numberOrNull(row.pvid),
    active,
    idle: isActiveBackup ? [] : toStrings(row.members).filter((member) => !active.includes(member)),
  }
}
