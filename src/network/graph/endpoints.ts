import { isDeepStrictEqual } from 'node:util'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import {
  formatIp,
  type IpPrefix,
  isInSubnet,
  isLinkLocal,
  parsePrefix,
  toNetworkAddress,
} from '../../base/text/net/ip.ts'
import { memoizeText } from '../../base/text/text-cache.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { type Table, toListItems } from '../../tables/core/table.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { LOOPBACK_TYPES, linkTable } from '../../tables/link/link.ts'
import { bgpDetailsTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import type { NetworkState } from '../state/network-state.ts'
import { isNodeLoopback } from '../state/polled-nodes.ts'

/** An address, as the source or the destination of packets. */
export interface FlowEndpoint {
  readonly hostname: string
  readonly vrf: string
  readonly ip: string
  /** Set for one without an agent: its address or prefix. `hostname` is then the node that it is behind. */
  readonly name?: string
  /** The interface on which that node receives its packets. */
  readonly ingress?: string
}

export const getEndpointName = ({ name, hostname }: FlowEndpoint): string => name ?? hostname

/** A loopback or VTEP address. */
export interface RouterEndpoint extends FlowEndpoint {
  /** True for the one loopback per IP version that stands for the router. */
  readonly isPrimary: boolean
  /** The VNIs for which it is the VTEP address. */
  readonly vnis: readonly number[]
}

export interface HostEndpoint extends FlowEndpoint {
  readonly interface: string
  readonly subnet: IpPrefix
  readonly subnetText: string
  /** True for a host that is assumed in an outside network. `interface` is then the exit that leads to it. */
  readonly isRemote?: boolean
}

/** An address that a host has besides the oldest of a subnet, or holds through VRRP. */
interface FurtherAddress extends FlowEndpoint {
  /** The host's own address on that interface, whose gateways it shares. */
  readonly main: HostEndpoint
  readonly isVirtual: boolean
}

export interface Endpoints {
  readonly routers: readonly RouterEndpoint[]
  readonly hosts: readonly HostEndpoint[]
  readonly furtherAddresses: readonly FurtherAddress[]
  /** The nodes that run a routing protocol, or terminate a tunnel of the fabric. */
  readonly routerNames: ReadonlySet<string>
}

/** What one node contributes, before anycast addresses are known. */
interface NodeEndpoints {
  readonly hostname: string
  readonly addresses: readonly NodeAddress[]
  /** The VRRP addresses, which move between nodes and so stand for none. */
  readonly virtualIps: readonly string[]
  /** Best first. */
  readonly loopbacks: readonly NodeAddress[]
  readonly vteps: readonly Omit<RouterEndpoint, 'isPrimary'>[]
  /** A host runs no routing protocol and terminates no tunnel of the fabric. */
  readonly isHost: boolean
  /** A node whose tables are unknown is neither. */
  readonly isRouter: boolean
}

interface NodeAddress extends HostEndpoint {
  readonly isLoopback: boolean
  readonly since: number
}

/** Returns the same object for as long as the nodes have the same endpoints. */
export function findEndpoints(snapshot: NetworkState): Endpoints {
  return snapshot.keep(EndpointFinder).find(snapshot).endpoints
}

/**
 * Returns the nodes that have each subnet on an interface. An address counts as its own /32 or /128 only if
 * it is on a loopback, so that workloads have none.
 */
export function findSubnetOwners(snapshot: NetworkState): ReadonlyMap<string, readonly string[]> {
  return snapshot.keep(EndpointFinder).find(snapshot).subnetOwners
}

/** Returns the VRFs that have each subnet on an interface. A host has no part in a default VRF. */
export function findSubnetVrfs(snapshot: NetworkState): ReadonlyMap<string, ReadonlySet<string>> {
  return snapshot.keep(EndpointFinder).find(snapshot).subnetVrfs
}

/** Returns the addresses from which routers send. */
export const listRouterSources = ({ routers }: Endpoints, version: 4 | 6): RouterEndpoint[] =>
  routers.filter(({ ip, isPrimary, vnis }) => getIpVersion(ip) === version && (isPrimary || vnis.length > 0))

export const listInterfaceSubnets = (snapshot: NetworkState, hostname: string, name: string): string[] =>
  snapshot
    .findRows(addressTable, hostname, 'interface', name)
    .flatMap(({ row }) => parseSubnet(String(row.address))?.subnetText ?? [])

const parseSubnet = memoizeText((text): Pick<HostEndpoint, 'subnet' | 'subnetText'> | undefined => {
  const prefix = isLinkLocal(text) ? undefined : parsePrefix(text)
  const subnet = prefix && { ...prefix, bits: toNetworkAddress(prefix) }
  return subnet && { subnet, subnetText: `${formatIp(subnet)}/${subnet.length}` }
})

interface FoundEndpoints {
  readonly endpoints: Endpoints
  readonly subnetOwners: ReadonlyMap<string, readonly string[]>
  readonly subnetVrfs: ReadonlyMap<string, ReadonlySet<string>>
}

class EndpointFinder {
  private nodes = new Map<string, NodeEndpoints>()
  private unaccepted = ''
  private found: FoundEndpoints | undefined
  private state: object | undefined

  find(snapshot: NetworkState): FoundEndpoints {
    if (snapshot.identifyState('small') === this.state) {
      snapshot.noteReads(NODE_TABLES)
      return this.found!
    }
    this.state = snapshot.identifyState('small')
    const nodes = new Map(snapshot.hostnames.map((hostname) => [hostname, readNode(snapshot, hostname)]))
    const unaccepted = snapshot.hostnames.filter((hostname) => !snapshot.isAccepted(hostname)).join()
    const isSame =
      unaccepted === this.unaccepted &&
      nodes.size === this.nodes.size &&
      nodes
        .entries()
        .every(
          ([name, node]) => node === this.nodes.get(name) || isDeepStrictEqual(node, this.nodes.get(name)),
        )
    this.nodes = nodes
    this.unaccepted = unaccepted
    if (!isSame || !this.found)
      this.found = combineNodes(
        [...nodes.keys()].sort(naturalCompare).map((name) => nodes.get(name)!),
        snapshot,
      )
    return this.found
  }
}

/** An address of an accepted node stays its endpoint, whatever unaccepted nodes claim. */
function combineNodes(nodes: readonly NodeEndpoints[], snapshot: NetworkState): FoundEndpoints {
  const addresses = nodes.flatMap((node) => node.addresses)
  const byIp = Map.groupBy(addresses, ({ ip }) => ip)
  const virtualClaims = Map.groupBy(
    nodes.flatMap(({ hostname, virtualIps }) => virtualIps.map((ip) => ({ hostname, ip }))),
    ({ ip }) => ip,
  )
  const outranks = (own: string, other: string) => snapshot.isAccepted(own) && !snapshot.isAccepted(other)
  const isVirtual = ({ ip, hostname }: FlowEndpoint) =>
    virtualClaims.get(ip)?.some((other) => !outranks(hostname, other.hostname)) === true
  const hasOneOwner = ({ ip, hostname }: FlowEndpoint) =>
    byIp.get(ip)!.every((other) => other.hostname === hostname || outranks(hostname, other.hostname))
  const isUnique = (endpoint: FlowEndpoint) => !isVirtual(endpoint) && hasOneOwner(endpoint)
  const routers = nodes.flatMap((node) => listRouterEndpoints(node, isUnique))
  const hosts: HostEndpoint[] = []
  const furtherAddresses: FurtherAddress[] = []
  for (const node of nodes.filter(({ isHost }) => isHost)) {
    const mains = listHostEndpoints(node.addresses.filter(isUnique))
    for (const main of mains) hosts.push(main)
    for (const address of node.addresses.filter(hasOneOwner)) {
      const { hostname, vrf, ip } = address
      const main = findMainAddress(mains, address)
      if (main && main.ip !== ip)
        furtherAddresses.push({ hostname, vrf, ip, main, isVirtual: isVirtual(address) })
    }
  }
  const bySubnet = Map.groupBy(addresses, ({ subnetText }) => subnetText)
  const subnetOwners = new Map<string, readonly string[]>()
  for (const [text, members] of bySubnet) {
    const owners = members.filter(
      ({ subnet, isLoopback }) => isLoopback || subnet.length < (subnet.version === 4 ? 32 : 128),
    )
    if (owners.length > 0) subnetOwners.set(text, [...new Set(owners.map(({ hostname }) => hostname))])
  }
  const routerNames = new Set(nodes.flatMap(({ hostname, isRouter }) => (isRouter ? hostname : [])))
  const isRouted = ({ hostname, vrf }: NodeAddress) => vrf !== 'default' || routerNames.has(hostname)
  const subnetVrfs = new Map(
    [...bySubnet].map(([text, members]) => [text, new Set(members.filter(isRouted).map(({ vrf }) => vrf))]),
  )
  return { endpoints: { routers, hosts, furtherAddresses, routerNames }, subnetOwners, subnetVrfs }
}

const NODE_TABLES = [
  addressTable,
  linkTable,
  forwardingTable,
  vxlanTable,
  bgpDetailsTable,
  ...ROUTING_PROTOCOL_TABLES,
  vrrpTable,
]

const readNode = memoizeByHost(NODE_TABLES, (snapshot, hostname): NodeEndpoints => {
  const readRows = (table: Table) => snapshot.rows(table, hostname)
  const addresses = (readRows(addressTable) ?? []).flatMap((stored) => toAddress(snapshot, stored))
  const routerIds = [bgpDetailsTable, ospfTable].flatMap((table) =>
    (readRows(table) ?? []).map(({ row }) => row.routerId),
  )
  const loopbacks = addresses
    .filter((address) => isNodeLoopback(snapshot, hostname, address.interface) && address.vrf === 'default')
    .sort((a, b) => Number(routerIds.includes(b.ip)) - Number(routerIds.includes(a.ip)) || compareByAge(a, b))
  // Container overlays such as those of Flannel and Calico have neither a bridge nor a flood list. Unrelated
  // clusters use the same VNI.
  const vnis = readRows(vxlanTable)
    ?.map(({ row }) => row)
    .filter(
      (row) =>
        toListItems(row.replicationList).length > 0 ||
        snapshot.findLink(hostname, String(row.interface))?.master !== null,
    )
  const byVtep = Map.groupBy(vnis ?? [], ({ vtepIp }) => (typeof vtepIp === 'string' ? vtepIp : ''))
  const vteps = [...byVtep].flatMap(([ip, rows]) => {
    const [settings] = snapshot.findRows(forwardingTable, hostname, 'interface', rows[0]!.interface)
    const vrf = snapshot.findLink(hostname, settings?.row.underlay)?.vrf
    const numbers = rows.map(({ vni }) => Number(vni))
    return parsePrefix(ip)
      ? { hostname, vrf: typeof vrf === 'string' ? vrf : 'default', ip, vnis: numbers }
      : []
  })
  const isHost =
    !snapshot.isPolled(hostname) &&
    ROUTING_PROTOCOL_TABLES.every((table) => readRows(table)?.length === 0) &&
    vnis?.length === 0
  const isRouter = ROUTING_PROTOCOL_TABLES.some((table) => readRows(table)?.length) || vteps.length > 0
  const virtualIps = (readRows(vrrpTable) ?? []).flatMap(({ row }) => toListItems(row.addresses))
  return { hostname, addresses, virtualIps, loopbacks, vteps, isHost, isRouter }
})

function toAddress(snapshot: NetworkState, { hostname, row, agentTime: since }: StoredRow): NodeAddress | [] {
  const text = String(row.address)
  const parsed = parseSubnet(text)
  if (!parsed) return []
  return {
    hostname,
    vrf: String(row.vrf),
    ip: text.split('/')[0]!,
    interface: String(row.interface),
    ...parsed,
    isLoopback:
      row.interface === 'lo' || LOOPBACK_TYPES.includes(snapshot.findLink(hostname, row.interface)?.type),
    since,
  }
}

function listRouterEndpoints(
  { loopbacks, vteps }: NodeEndpoints,
  isUnique: (endpoint: FlowEndpoint) => boolean,
): RouterEndpoint[] {
  const primaries = [4, 6].map((version) =>
    loopbacks.find((address) => address.subnet.version === version && isUnique(address)),
  )
  const others = loopbacks
    .filter(({ ip }) => !vteps.some((vtep) => vtep.ip === ip))
    .map(({ hostname, vrf, ip }) => ({ hostname, vrf, ip, vnis: [] }))
  return [...vteps, ...others].map((endpoint) => ({
    ...endpoint,
    isPrimary: primaries.some((address) => address?.ip === endpoint.ip),
  }))
}

/** A VRRP address may be a /32, or on a macvlan of the interface that has its subnet. */
function findMainAddress(mains: readonly HostEndpoint[], address: NodeAddress): HostEndpoint | undefined {
  const isSame = (main: HostEndpoint) =>
    main.interface === address.interface && main.subnetText === address.subnetText
  return (
    mains.find(isSame) ??
    mains.find((main) => main.vrf === address.vrf && isInSubnet(main.subnetText, address.ip))
  )
}

/** Returns the oldest address of each interface and subnet, from which the host sends. */
function listHostEndpoints(addresses: readonly NodeAddress[]): HostEndpoint[] {
  const sorted = addresses.filter((address) => address.interface !== 'lo').sort(compareByAge)
  const groups = Map.groupBy(sorted, (address) => `${address.interface} ${address.subnetText}`)
  return [...groups.values()].map(([oldest]) => oldest!)
}

const compareByAge = (a: NodeAddress, b: NodeAddress) => a.since - b.since || naturalCompare(a.ip, b.ip)
