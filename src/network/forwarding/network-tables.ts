import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { type IpPrefix, isLinkLocal, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import type { FieldValue, Row, StoredRow, Table } from '../../tables/core/table.ts'
import { toListItems } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { stpTable } from '../../tables/l2/stp.ts'
import { isMulticastGroup, vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { ipRuleTable } from '../../tables/l3/ip-rule.ts'
import { neighborStateTable, neighborTable } from '../../tables/l3/neighbor.ts'
import { packetFilterTable } from '../../tables/l3/packet-filter.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { tunnelTable } from '../../tables/l3/tunnel.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { isBondType, isUnknownTeam, linkTable, MAX_STACK_DEPTH } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { isStandbyVrrpLink } from '../../tables/routing/vrrp.ts'
import type { PortRef, TraceInterface } from '../cabling/ports.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'
import { ANY_GATEWAY, type EdgeMemory } from '../state/edge-memory.ts'
import { mayDifferByHeaders } from '../state/frame-mtu.ts'
import { memoizeByTable } from '../state/host-memo.ts'
import { ANY_ADDRESS, type SnapshotLoadState } from '../state/load-state.ts'
import type { NetworkState } from '../state/network-state.ts'
import { IMPLICIT_BRIDGE } from '../state/polled-links.ts'
import { findUntaggedUnit, isNodeLoopback, mayBeHiddenMember } from '../state/polled-nodes.ts'
import { NodeSettings } from './node-settings.ts'
import {
  type PathWarning,
  pathWarnings,
  type UntraceableReason,
  untraceableReasons,
} from './path-outcomes.ts'

/** Tables loaded in full for each node on a path. Of the large ones, a trace reads single rows. */
export const PER_NODE_TABLES: readonly Table[] = [
  addressTable,
  clagTable,
  forwardingTable,
  linkTable,
  lldpTable,
  ipRuleTable,
  neighborStateTable,
  packetFilterTable,
  probeTable,
  rulesetTable,
  stpTable,
  tunnelTable,
  vxlanTable,
  wireguardTable,
]

export const ROUTING_TABLES: readonly Table[] = [
  linkTable,
  routeTable,
  neighborTable,
  ipRuleTable,
  forwardingTable,
]

/** A VNI on one node: its VXLAN interface, its bridge VLAN, and the VTEPs it floods to. */
export interface VniMapping {
  readonly vni: number
  readonly interface: string
  readonly vlan: number | null
  readonly vtepIp: string | undefined
  readonly floodList: readonly string[]
  /** False if the row has no list, or a multicast group, whose members no table shows. */
  readonly listsAllVteps: boolean
}

const stringOrNull = (value: FieldValue | undefined) => (typeof value === 'string' ? value : null)
const numberOrNull = (value: FieldValue | undefined) => (typeof value === 'number' ? value : null)

/** The forwarding state of the network, as reported by live agents. Stale data is excluded. */
export class NetworkTables {
  protected readonly snapshot: NetworkState
  private readonly loadState: SnapshotLoadState
  /** Keyed by table and node. Many paths cross the same nodes. */
  private readonly rowCache = new Map<string, readonly Row[]>()
  /** Keyed by node. */
  private readonly vniCache = new Map<string, readonly VniMapping[]>()
  private readonly vlanAwareBridges = new Map<string, ReadonlySet<string | null>>()
  private readonly rowIndexes = new Map<string, ReadonlyMap<unknown, readonly Row[]>>()
  private ipOwners: ReadonlyMap<unknown, readonly StoredRow[]> | undefined
  private subnets: ReadonlyMap<unknown, readonly StoredRow[]> | undefined
  private macOwners: ReadonlyMap<unknown, readonly StoredRow[]> | undefined
  private readonly activePorts = new Map<readonly StoredRow[], readonly PortRef[]>()
  private readonly silentNodes = new Map<Table, readonly string[]>()
  readonly settings: NodeSettings

  constructor(snapshot: NetworkState, loadState: SnapshotLoadState) {
    this.snapshot = snapshot
    this.loadState = loadState
    this.settings = new NodeSettings(snapshot)
  }

  /** Returns why these tables of a node cannot be used, if so. Call it before reading them. */
  findBlocker(hostname: string, ...tables: readonly Table[]): UntraceableReason | undefined {
    if (!this.snapshot.hasAgent(hostname)) {
      this.loadState.onOwnerLookup?.(hostname)
      return untraceableReasons.create('no-agent', { hostname })
    }
    if (!this.loadState.hasNode(hostname)) return untraceableReasons.create('not-read', { hostname })
    const why = this.snapshot.explainStale(tables, hostname)
    if (why !== undefined) return untraceableReasons.create('not-current', { hostname, why })
    const missing = this.isPolled(hostname) && tables.find((table) => !this.provides(table, hostname))
    if (!missing) return undefined
    return untraceableReasons.create('not-provided', {
      hostname,
      what: `table ${getTableTitle(missing.name)}`,
    })
  }

  isPolled(hostname: string): boolean {
    return this.snapshot.isPolled(hostname)
  }

  mayDifferByHeaders(hostnames: readonly [string, string], mtus: readonly [number, number]): boolean {
    return mayDifferByHeaders(this.snapshot, hostnames, mtus)
  }

  provides(table: Table, hostname: string): boolean {
    return this.snapshot.provides([table], hostname)
  }

  /** Adds to the tables that a polled device must provide those that refine the result, if it has them. */
  private listPolledTables(
    hostname: string,
    required: readonly Table[],
    optional: readonly Table[],
  ): Table[] {
    return [...required, ...optional.filter((table) => this.provides(table, hostname))]
  }

  /** Like `findBlocker`, for the tables needed to route to an address. */
  findRoutingBlocker(ip: string, hostname: string): UntraceableReason | undefined {
    // Request the routes first, so that they load in the same round as the node's other tables.
    const isLoaded = !this.snapshot.hasAgent(hostname) || this.loadState.hasRoutes(hostname, ip)
    const tables = this.isPolled(hostname)
      ? this.listPolledTables(hostname, [linkTable, routeTable, addressTable], ROUTING_TABLES)
      : ROUTING_TABLES
    const blocker = this.findBlocker(hostname, ...tables)
    return blocker ?? (isLoaded ? undefined : untraceableReasons.create('not-read', { hostname }))
  }

  /** Like `findBlocker`, for the tables needed to switch to a MAC address. */
  findBridgingBlocker(mac: string, hostname: string): UntraceableReason | undefined {
    const isLoaded = !this.snapshot.hasAgent(hostname) || this.loadState.hasFdbEntries(hostname, mac)
    const blocker = this.findBlocker(
      hostname,
      ...this.listPolledTables(hostname, [linkTable, macTable], [forwardingTable]),
    )
    return blocker ?? (isLoaded ? undefined : untraceableReasons.create('not-read', { hostname }))
  }

  resolveHost(name: string): string | undefined {
    return this.snapshot.resolveHost(name)
  }

  /** Requires that `findBlocker` found nothing for this table. It has no rows if the agent lacks it. */
  rows(table: Table, hostname: string): readonly Row[] {
    this.snapshot.noteRead(table, hostname)
    const key = `${table.name} ${hostname}`
    const rows = this.rowCache.get(key) ?? this.snapshot.rows(table, hostname)?.map(({ row }) => row) ?? []
    this.rowCache.set(key, rows)
    return rows
  }

  /** Returns no rows if the table is not current. */
  rowsIfKnown(table: Table, hostname: string): readonly Row[] {
    return this.findBlocker(hostname, table) ? [] : this.rows(table, hostname)
  }

  /** Like `rowsIfKnown`, with the times of the rows. */
  storedRows(table: Table, hostname: string): readonly StoredRow[] {
    return this.findBlocker(hostname, table) ? [] : (this.snapshot.rows(table, hostname) ?? [])
  }

  /** Like `rows`, for those in which a field has a value. */
  findRows(table: Table, hostname: string, field: string, value: string): readonly Row[] {
    this.snapshot.noteRead(table, hostname)
    const key = `${table.name} ${hostname} ${field}`
    const index =
      this.rowIndexes.get(key) ?? Map.groupBy(this.rowsIfKnown(table, hostname), (row) => row[field])
    this.rowIndexes.set(key, index)
    return index.get(value) ?? []
  }

  /** Returns undefined until the table is loaded for all nodes. */
  allRows(table: Table): readonly StoredRow[] | undefined {
    return this.loadState.hasTables(table) ? this.snapshot.allRows(table) : undefined
  }

  /** Returns the rows of all nodes in which a field has a value; undefined until they are loaded. */
  searchRows(table: Table, field: string, value: string): readonly StoredRow[] | undefined {
    return this.loadState.searchRows(table, field, value)
  }

  links(hostname: string): ReadonlyMap<string, TraceInterface> {
    return readLinks(this.snapshot.rows(linkTable, hostname)!)
  }

  /** Returns undefined if the interface does not exist or the node has no current data. */
  findInterface({ hostname, interface: name }: PortRef): TraceInterface | undefined {
    return this.findBlocker(hostname, linkTable) ? undefined : this.links(hostname).get(name)
  }

  /** A bridge is VLAN-aware if it, or one of its ports, has VLANs. */
  isVlanAware(hostname: string, bridge: string | null | undefined): boolean {
    if (bridge === IMPLICIT_BRIDGE) return true
    let bridges = this.vlanAwareBridges.get(hostname)
    if (!bridges) {
      const links = [...this.links(hostname).values()]
      const withVlans = links.filter(({ type, vlans }) => type !== 'vlan' && vlans.length > 0)
      bridges = new Set(withVlans.flatMap(({ name, master }) => [name, master]))
      this.vlanAwareBridges.set(hostname, bridges)
    }
    return bridge !== undefined && bridges.has(bridge)
  }

  /** Looks up a MAC address in a bridge's FDB. Entries behind a tunnel may have no VLAN. */
  findFdbEntry(
    hostname: string,
    { name }: TraceInterface,
    vlan: number | null,
    mac: string,
  ): Row | undefined {
    const rows = this.findRows(macTable, hostname, 'macAddress', mac).filter(
      (row) => row.bridge === name || name === IMPLICIT_BRIDGE,
    )
    const fdbVlan = this.isVlanAware(hostname, name) ? vlan : null
    return rows.find((row) => row.vlan === fdbVlan) ?? rows.find((row) => row.vlan === null)
  }

  /** True only if STP is known to block the port. */
  isBlocked(hostname: string, port: string): boolean {
    return this.rowsIfKnown(stpTable, hostname).some((row) => toListItems(row.blocked).includes(port))
  }

  /** Returns the subinterfaces or SVIs for a VLAN on top of an interface. */
  findVlanInterfaces(hostname: string, name: string, vlan: number): readonly TraceInterface[] {
    return [...this.links(hostname).values()].filter(
      ({ type, parent, vlans }) => type === 'vlan' && parent === name && vlans[0] === String(vlan),
    )
  }

  /** Returns the interface, possibly a macvlan (VRR) gateway, that receives this MAC address on `base`. */
  findMacOwner(base: TraceInterface, vlan: number | null, mac: string, hostname: string): string | undefined {
    const inVlan = vlan === null ? [] : this.findVlanInterfaces(hostname, base.name, vlan)
    const candidates = vlan === null || vlan === base.pvid ? [base, ...inVlan] : inVlan
    const macvlans = [...this.links(hostname).values()].filter(
      ({ type, parent }) => type === 'macvlan' && candidates.some(({ name }) => name === parent),
    )
    return [...macvlans, ...candidates].find(({ macAddress, isUp }) => isUp && macAddress === mac)?.name
  }

  /**
   * Like `findMacOwner`, by the IP address that the frame is sent to. A device may answer with a MAC address
   * that it does not report, and may omit the VLAN of an interface.
   */
  findPolledOwner(
    base: TraceInterface,
    vlan: number | null,
    ip: string | undefined,
    hostname: string,
  ): string | undefined {
    if (ip === undefined || !this.isPolled(hostname)) return undefined
    const receives = ({ name, parent, vlans, type, isUp }: TraceInterface) => {
      if (!isUp || name === base.name) return isUp && vlan === null
      if (parent === base.name) return vlans.length === 0 || vlans[0] === String(vlan)
      // A VLAN interface, behind a port whose switching is not known.
      const isOnPort = parent !== null && parent !== IMPLICIT_BRIDGE
      return type === 'vlan' && !isOnPort && this.hasUnknownRole(hostname, base)
    }
    return this.rowsIfKnown(addressTable, hostname)
      .filter(({ address }) => String(address).startsWith(`${ip}/`))
      .flatMap((row) => this.links(hostname).get(String(row.interface)) ?? [])
      .find(receives)?.name
  }

  /**
   * True for a polled device's port that is in no known VLAN or bond, and has no address on it or above it.
   */
  hasUnknownRole(hostname: string, { name, master, type }: TraceInterface): boolean {
    if (!this.isPolled(hostname) || master !== null || !['eth', 'swp', 'bond'].includes(type)) return false
    const units = this.snapshot.findRows(linkTable, hostname, 'parent', name)
    return [name, ...units.map(({ row }) => String(row.interface))]
      .flatMap((one) => this.findRows(addressTable, hostname, 'interface', one))
      .every(({ address }) => isLinkLocal(String(address)))
  }

  mayBeHiddenMember(port: PortRef, peer: PortRef): boolean {
    return mayBeHiddenMember(this.snapshot, port, peer)
  }

  findUntaggedUnit(hostname: string, port: string): TraceInterface | undefined {
    const name = findUntaggedUnit(this.snapshot, hostname, port)
    return name === undefined ? undefined : this.links(hostname).get(name)
  }

  isLoopback(hostname: string, name: unknown): boolean {
    return isNodeLoopback(this.snapshot, hostname, String(name))
  }

  /** Warns if a bond has inactive members or is singly attached in an MLAG pair. */
  listBondWarnings(hostname: string, { name, idle }: TraceInterface): PathWarning[] {
    const port = { hostname, interface: name }
    const [pair] = this.rowsIfKnown(clagTable, hostname)
    const peer = String(pair?.peer ?? 'its peer')
    const isSingle = toListItems(pair?.single).includes(name)
    return [
      ...(isSingle ? [pathWarnings.create('single-homed', { ...port, peer })] : []),
      ...(idle.length > 0 ? [pathWarnings.create('bond-part', { ...port, idle: idle.join(', ') })] : []),
    ]
  }

  vnis(hostname: string): readonly VniMapping[] {
    this.snapshot.noteRead(vxlanTable, hostname)
    // If two rows claim one VLAN, their order must not decide.
    const vnis =
      this.vniCache.get(hostname) ??
      this.rows(vxlanTable, hostname)
        .map(toVniMapping)
        .sort((a, b) => a.vni - b.vni || naturalCompare(a.interface, b.interface))
    this.vniCache.set(hostname, vnis)
    return vnis
  }

  /** Like `vnis`, with none for an agent's node, or while they are not known. */
  listPolledVnis(hostname: string): readonly VniMapping[] {
    return this.isPolled(hostname) && !this.findBlocker(hostname, vxlanTable) ? this.vnis(hostname) : []
  }

  isAccepted(hostname: string): boolean {
    return this.snapshot.isAccepted(hostname)
  }

  /** @param ip in canonical form */
  findPortsByIp(ip: string): readonly PortRef[] {
    this.loadState.onOwnerLookup?.(ip)
    if (!this.ipOwners && this.loadState.hasTables(addressTable)) this.ipOwners = indexIpOwners(this.snapshot)
    return this.listActivePorts(this.ipOwners?.get(ip))
  }

  /** Lists the interfaces of all nodes whose subnet contains an address; undefined until they are loaded. */
  listSubnetPorts(ip: string): readonly PortRef[] | undefined {
    this.loadState.onOwnerLookup?.(ANY_ADDRESS)
    if (!this.subnets && this.loadState.hasTables(addressTable)) this.subnets = indexSubnets(this.snapshot)
    const address = parsePrefix(ip)!
    const lengths = Array.from({ length: address.length + 1 }, (_, length) => length)
    return (
      this.subnets &&
      lengths.flatMap((length) => this.subnets!.get(toSubnetKey({ ...address, length })) ?? []).map(toPortRef)
    )
  }

  findPortsByMac(mac: string): readonly PortRef[] {
    this.loadState.onOwnerLookup?.(mac)
    if (!this.macOwners && this.loadState.hasTables(linkTable)) this.macOwners = indexMacOwners(this.snapshot)
    return this.listActivePorts(this.macOwners?.get(mac))
  }

  /** True if a node has this MAC address, or had it when its agent last reported. */
  mayOwnMac(mac: string): boolean {
    return (
      this.findPortsByMac(mac).length > 0 || this.hasLastKnown(linkTable, (row) => row.macAddress === mac)
    )
  }

  /** Like `mayOwnMac`, for an IP address. */
  mayOwnAddress(ip: string): boolean {
    const isOwn = ({ address }: Row) => String(address).startsWith(`${ip}/`)
    return this.findPortsByIp(ip).length > 0 || this.hasLastKnown(addressTable, isOwn)
  }

  private hasLastKnown(table: Table, matches: (row: Row) => boolean): boolean {
    if (!this.loadState.hasTables(table)) return true
    const snapshot = this.snapshot.unobserved
    const silent =
      this.silentNodes.get(table) ?? snapshot.hostnames.filter((name) => !snapshot.rows(table, name))
    this.silentNodes.set(table, silent)
    return silent.some((name) => snapshot.getLastKnownRows(table, name).some(({ row }) => matches(row)))
  }

  /** @param address the IP or MAC address that it is asked for, so that a kept result depends on it */
  recall(address = ANY_GATEWAY): EdgeMemory {
    this.loadState.onOwnerLookup?.(address)
    this.loadState.hasBaseline()
    return this.snapshot.edges
  }

  /**
   * Returns the nodes that own a MAC address and the IP addresses on those interfaces. If no node owns it,
   * the IP addresses come from neighbor entries.
   */
  findByMac(macAddress: string): { readonly hostnames: readonly string[]; readonly ips: readonly string[] } {
    if (!this.loadState.hasTables(linkTable, addressTable)) return { hostnames: [], ips: [] }
    const owners = this.findPortsByMac(macAddress)
    const rows =
      owners.length === 0
        ? (this.loadState.searchRows(neighborTable, 'macAddress', macAddress) ?? [])
        : owners.flatMap((port) =>
            this.snapshot.findRows(addressTable, port.hostname, 'interface', port.interface),
          )
    const ips = rows.map(({ row }) => String(row.address ?? row.ipAddress).split('/')[0]!)
    return { hostnames: listHosts(owners), ips: [...new Set(ips)] }
  }

  /** The IP and MAC address of a virtual router belong to its master. */
  private listActivePorts(owners: readonly StoredRow[] = []): readonly PortRef[] {
    if (owners.length < 2) return owners.map(toPortRef)
    if (!this.activePorts.has(owners)) {
      // A change of a node's links counts as one of its addresses: see `PathModel`.
      const { unobserved } = this.snapshot
      const active = owners.filter(
        ({ hostname, row }) => !isStandbyVrrpLink(unobserved.findLink(hostname, row.interface)),
      )
      this.activePorts.set(owners, (active.length > 0 ? active : owners).map(toPortRef))
    }
    return this.activePorts.get(owners)!
  }
}

/** A lookup in such an index depends on its address, and not on every host. */
const createIndexer = (table: Table, toKey: (row: Row) => unknown) =>
  memoizeByTable(table, (rows) => Map.groupBy(rows, ({ row }) => toKey(row)))
const toSubnetKey = (prefix: IpPrefix | undefined) =>
  prefix && `${prefix.version} ${prefix.length} ${toNetworkAddress(prefix)}`

/** An address in no VRF joins the cards of one device. */
const indexIpOwners = createIndexer(
  addressTable,
  (row) => row.vrf !== null && String(row.address).split('/')[0],
)
const indexSubnets = createIndexer(addressTable, (row) => toSubnetKey(parsePrefix(String(row.address))))
const indexMacOwners = createIndexer(linkTable, (row) => row.macAddress)

const readLinks = memoizeByIdentity((rows: readonly StoredRow[]): ReadonlyMap<string, TraceInterface> => {
  const links = new Map(rows.map(({ row }) => [String(row.interface), toInterface(row)]))
  for (const link of [...links.values()].filter((one) => isStackedTooDeep(links, one)))
    links.set(link.name, { ...link, parent: null, master: null })
  return links
})

/** An agent can report a cycle of parents or bonds, which a frame would follow without end. */
function isStackedTooDeep(links: ReadonlyMap<string, TraceInterface>, link: TraceInterface): boolean {
  return (['parent', 'master'] as const).some((field) => {
    let current: TraceInterface | undefined = link
    for (let depth = 0; current && depth <= MAX_STACK_DEPTH; depth++) {
      const name: string | null = current[field]
      current = name === null ? undefined : links.get(name)
    }
    return current !== undefined
  })
}

const toVniMapping = (row: Row): VniMapping => ({
  vni: Number(row.vni),
  interface: String(row.interface),
  vlan: numberOrNull(row.vlan),
  vtepIp: stringOrNull(row.vtepIp) ?? undefined,
  floodList: toListItems(row.replicationList),
  listsAllVteps:
    Array.isArray(row.replicationList) && !toListItems(row.replicationList).some(isMulticastGroup),
})

const toPortRef = ({ hostname, row }: StoredRow): PortRef => ({ hostname, interface: String(row.interface) })
const listHosts = (ports: readonly PortRef[]) => [...new Set(ports.map(({ hostname }) => hostname))]

const NO_ITEMS: readonly string[] = []
/** The interfaces of all nodes are kept, so their lists are not copied. */
const toSharedList = (value: FieldValue | undefined): readonly string[] =>
  Array.isArray(value) && value.length > 0 ? value : NO_ITEMS

function toInterface(row: Row): TraceInterface {
  const active = toSharedList(row.active)
  // Standby members of an active-backup bond are idle by design.
  const isActiveBackup = row.mode === 'active-backup' || row.mode === 'activebackup'
  return {
    name: String(row.interface),
    type: isBondType(row.type) && !isUnknownTeam(row) ? 'bond' : String(row.type),
    isUp: row.state === 'up',
    vrf: stringOrNull(row.vrf) ?? 'default',
    mtu: numberOrNull(row.mtu),
    macAddress: stringOrNull(row.macAddress),
    master: stringOrNull(row.master),
    parent: stringOrNull(row.parent),
    vlans: toSharedList(row.vlans),
    pvid: numberOrNull(row.pvid),
    tableId: numberOrNull(row.tableId),
    active,
    idle: toSharedList(
      isActiveBackup ? [] : toListItems(row.members).filter((member) => !active.includes(member)),
    ),
  }
}
