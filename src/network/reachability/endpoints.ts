import type { StoredRow } from '../../tables/core/table.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { bgpDetailsTable, bgpTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatIp, type IpPrefix, isLinkLocal, parsePrefix, toNetworkAddress } from '../../text/net/ip.ts'
import type { NetworkSnapshot } from '../forwarding/snapshot.ts'
import type { CheckSnapshot } from '../state/snapshot.ts'

/** An address of a node, as the source or the destination of packets. */
export interface FlowEndpoint {
  readonly hostname: string
  readonly vrf: string
  readonly ip: string
}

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
}

export interface Endpoints {
  readonly routers: readonly RouterEndpoint[]
  readonly hosts: readonly HostEndpoint[]
}

/** A further loopback address is checked once its routes have had time to spread. */
const SETTLING_TIME_MS = 10_000
/** Bounds the work for a node with very many addresses. */
const MAX_ADDRESSES_PER_NODE = 64

interface NodeAddress extends FlowEndpoint {
  readonly interface: string
  readonly prefix: IpPrefix
  readonly since: number
}

/** Each router may have a route to each endpoint. More cannot be read within the time limit of a query. */
const MAX_ROUTES = 1_500_000

export function hasTooManyRoutes({ routers, hosts }: Endpoints): boolean {
  return new Set(routers.map(({ hostname }) => hostname)).size * (routers.length + hosts.length) > MAX_ROUTES
}

/** Finds the endpoints of the nodes with current data. */
export function findEndpoints(snapshot: CheckSnapshot, network: NetworkSnapshot): Endpoints {
  const hostnames = snapshot.hostnames.toSorted(naturalCompare)
  const addresses = hostnames.map((hostname) =>
    (snapshot.rows(addressTable, hostname) ?? []).flatMap(toAddress),
  )
  const isAnycast = ({ ip, hostname }: FlowEndpoint) =>
    network.findPortsByIp(ip).some((port) => port.hostname !== hostname)
  const routers: RouterEndpoint[] = []
  const hosts: HostEndpoint[] = []
  for (const [i, hostname] of hostnames.entries()) {
    const own = listRouterEndpoints(snapshot, network, hostname, addresses[i]!, isAnycast)
    routers.push(...own.slice(0, MAX_ADDRESSES_PER_NODE))
    if (!isHost(snapshot, network, hostname)) continue
    const unique = addresses[i]!.filter((address) => !isAnycast(address))
    hosts.push(...listHostEndpoints(unique).slice(0, MAX_ADDRESSES_PER_NODE))
  }
  return { routers, hosts }
}

function toAddress({ hostname, row, agentTime: since }: StoredRow): NodeAddress | [] {
  const text = String(row.address)
  const prefix = parsePrefix(text)
  if (!prefix || isLinkLocal(text)) return []
  return {
    hostname,
    vrf: String(row.vrf),
    ip: text.split('/')[0]!,
    interface: String(row.interface),
    prefix,
    since,
  }
}

/** A host runs no routing protocol and terminates no tunnel of the fabric. */
const isHost = (snapshot: CheckSnapshot, network: NetworkSnapshot, hostname: string) =>
  [bgpTable, ospfTable].every((table) => snapshot.rows(table, hostname)?.length === 0) &&
  listFabricVnis(snapshot, network, hostname)?.length === 0

/**
 * Leaves out container overlays such as those of Flannel and Calico, which have neither a bridge nor a flood
 * list. Unrelated clusters use the same VNI. Returns undefined without current data.
 */
function listFabricVnis(snapshot: CheckSnapshot, network: NetworkSnapshot, hostname: string) {
  if (!snapshot.rows(vxlanTable, hostname)) return undefined
  return network
    .vnis(hostname)
    .filter((vni) => vni.floodList.length > 0 || snapshot.findLink(hostname, vni.interface)?.master !== null)
}

function listRouterEndpoints(
  snapshot: CheckSnapshot,
  network: NetworkSnapshot,
  hostname: string,
  addresses: readonly NodeAddress[],
  isAnycast: (endpoint: FlowEndpoint) => boolean,
): RouterEndpoint[] {
  const vnis = listFabricVnis(snapshot, network, hostname) ?? []
  const vteps = [...Map.groupBy(vnis, ({ vtepIp }) => vtepIp ?? '')].filter(([ip]) => parsePrefix(ip))
  const routerIds = [bgpDetailsTable, ospfTable].flatMap((table) =>
    (snapshot.rows(table, hostname) ?? []).map(({ row }) => row.routerId),
  )
  const loopbacks = addresses
    .filter((address) => address.interface === 'lo' && address.vrf === 'default')
    .sort((a, b) => Number(routerIds.includes(b.ip)) - Number(routerIds.includes(a.ip)) || compareByAge(a, b))
  const primaries = [4, 6].map((version) =>
    loopbacks.find((address) => address.prefix.version === version && !isAnycast(address)),
  )
  const isPrimary = (ip: string) => primaries.some((address) => address?.ip === ip)
  const tunnelEnds = vteps.map(([ip, mappings]) => {
    const { underlay } = network.settings.get(hostname, mappings[0]!.interface)
    const vrf = snapshot.findLink(hostname, underlay)?.vrf
    const vniNumbers = mappings.map(({ vni }) => vni)
    return {
      hostname,
      vrf: typeof vrf === 'string' ? vrf : 'default',
      ip,
      isPrimary: isPrimary(ip),
      vnis: vniNumbers,
    }
  })
  const others = loopbacks
    .filter(({ ip }) => !vteps.some(([vtep]) => vtep === ip))
    .filter(({ ip, since }) => isPrimary(ip) || snapshot.at - since >= SETTLING_TIME_MS)
  return [
    ...tunnelEnds,
    ...others.map(({ ip, vrf }) => ({ hostname, vrf, ip, isPrimary: isPrimary(ip), vnis: [] })),
  ]
}

/** Returns the oldest address of each interface and subnet. Further ones take the same paths. */
function listHostEndpoints(addresses: readonly NodeAddress[]): HostEndpoint[] {
  const endpoints = addresses
    .filter((address) => address.interface !== 'lo')
    .sort(compareByAge)
    .map(({ prefix, since: _, ...address }) => {
      const subnet = { ...prefix, bits: toNetworkAddress(prefix) }
      return { ...address, subnet, subnetText: `${formatIp(subnet)}/${subnet.length}` }
    })
  const groups = Map.groupBy(endpoints, (endpoint) => `${endpoint.interface} ${endpoint.subnetText}`)
  return [...groups.values()].map(([oldest]) => oldest!)
}

const compareByAge = (a: NodeAddress, b: NodeAddress) => a.since - b.since || naturalCompare(a.ip, b.ip)
