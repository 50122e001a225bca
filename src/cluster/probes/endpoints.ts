import {
  containsSubnet,
  formatIp,
  type IpPrefix,
  parsePrefix,
  toNetworkAddress,
} from '../../base/text/net/ip.ts'
import { type AssignedPair, probePairSchema } from '../../protocol/agent/probe-assignment.ts'
import { isRecent } from '../../protocol/core/recency.ts'
import { isLoopbackOrLinkLocal } from '../../tables/l3/route.ts'
import { isPhysicalPortName } from '../../tables/link/link.ts'
import { forEachInSlices } from './time-slices.ts'

/** Bounds the memory that one agent's rows can take. */
export const MAX_ADDRESSES_PER_NODE = 2000

/** A row of the `address` table. */
export interface NodeAddress {
  /** With its prefix length. */
  readonly address: string
  readonly interface: string
  readonly vrf: string
  /** When it was first reported, in ms since the epoch. */
  readonly since: number
}

export interface ProbeNode {
  readonly hostname: string
  readonly addresses: readonly NodeAddress[]
  readonly vteps: ReadonlySet<string>
  readonly runsRoutingProtocol: boolean
  /** VRRP addresses, which may move to another node at any time. */
  readonly virtualAddresses?: ReadonlySet<string>
  /** Bridges without an uplink. */
  readonly hostOnlyBridges?: ReadonlySet<string>
  /** The address from which the agent connects. Undefined if it reports none, and so cannot probe. */
  readonly agentAddress: string | undefined
}

/** An address that may be probed, and probed from. */
export interface Endpoint {
  readonly hostname: string
  readonly vrf: string
  readonly address: string
  readonly version: 4 | 6
  readonly subnet: string
  readonly kind: AssignedPair['kind']
}

/** Addresses that come and go are not worth probing. */
const MIN_ADDRESS_AGE_MS = 15_000
/** Per VRF and IP version. */
const MAX_ENDPOINTS_PER_NODE = 4

const LOOPBACK_INTERFACE = /^(lo|loopback|dummy)\d*(:|$)/i
/** Container and VM networks, whose addresses mean nothing on another host. */
const HOST_LOCAL_INTERFACE =
  /^(docker|br-[\da-f]{12}$|virbr|lx[cd]br|incusbr|podman|cni|kube-|nodelocaldns|cilium_|flannel|vboxnet|vmnet)/
const MANAGEMENT_VRF = /^(mgmt|management)/i
const KIND_ORDER: readonly Endpoint['kind'][] = ['vtep', 'loopback', 'host']

export const toBareAddress = ({ address }: NodeAddress): string => address.split('/')[0]!

/** True if a node's bridges can decide what is probed. A router is probed on its loopbacks. */
export function mayHaveHostOnlyBridge({ addresses, runsRoutingProtocol }: ProbeNode): boolean {
  const names = addresses.flatMap((one) => (isLoopbackOrLinkLocal(one.address) ? [] : one.interface))
  if (runsRoutingProtocol && names.some((name) => LOOPBACK_INTERFACE.test(name))) return false
  return names.some(
    (name) => !isPhysicalPortName(name) && !LOOPBACK_INTERFACE.test(name) && !HOST_LOCAL_INTERFACE.test(name),
  )
}

/**
 * Returns the endpoints of each node, best first.
 * @param servers the addresses of the telemetry servers
 */
export async function selectEndpoints(
  nodes: readonly ProbeNode[],
  servers: readonly string[],
  now: number,
): Promise<Map<string, Endpoint[]>> {
  const toKey = (address: NodeAddress) => `${address.vrf} ${toBareAddress(address)}`
  const ownerCounts = new Map<string, number>()
  // The prefix length that an address is reported with does not tell whether it is another's broadcast.
  const broadcasts = new Set<string>()
  await forEachInSlices(nodes, ({ addresses }) => {
    for (const { vrf, address } of addresses) {
      const broadcast = findBroadcastAddress(address)
      if (broadcast) broadcasts.add(`${vrf} ${broadcast}`)
    }
    for (const key of new Set(addresses.map(toKey))) ownerCounts.set(key, (ownerCounts.get(key) ?? 0) + 1)
  })
  const serverAddresses = servers.flatMap((server) => parsePrefix(server) ?? [])
  const endpoints = new Map<string, Endpoint[]>()
  await forEachInSlices(nodes, (node) => {
    const oldest = node.addresses.reduce((min, { since }) => Math.min(min, since), Infinity)
    // The addresses of a node's first report are not new, whatever their timestamp.
    const isSettled = (since: number) => since <= oldest || !isRecent(since, now, MIN_ADDRESS_AGE_MS)
    const usable = node.addresses.filter(
      (address) =>
        isSettled(address.since) &&
        !isLoopbackOrLinkLocal(address.address) &&
        ownerCounts.get(toKey(address)) === 1 &&
        !broadcasts.has(toKey(address)) &&
        !node.virtualAddresses?.has(toBareAddress(address)) &&
        !node.hostOnlyBridges?.has(address.interface) &&
        !HOST_LOCAL_INTERFACE.test(address.interface),
    )
    endpoints.set(node.hostname, selectNodeEndpoints(node, usable, serverAddresses))
  })
  return endpoints
}

/** IPv6 has no broadcast address, and neither has an IPv4 /31 or /32. */
function findBroadcastAddress(address: string): string | undefined {
  const prefix = address.includes(':') ? undefined : parsePrefix(address)
  if (!prefix || prefix.length > 30) return undefined
  return formatIp({ ...prefix, bits: prefix.bits | ((1n << BigInt(32 - prefix.length)) - 1n) })
}

function selectNodeEndpoints(
  node: ProbeNode,
  usable: readonly NodeAddress[],
  servers: readonly IpPrefix[],
): Endpoint[] {
  const getKind = (address: NodeAddress): Endpoint['kind'] => {
    if (node.vteps.has(toBareAddress(address))) return 'vtep'
    return LOOPBACK_INTERFACE.test(address.interface) || address.interface === address.vrf
      ? 'loopback'
      : 'host'
  }
  const valid = usable.filter(
    (address) =>
      probePairSchema.shape.vrf.safeParse(address.vrf).success &&
      probePairSchema.shape.target.safeParse(toBareAddress(address)).success &&
      parsePrefix(address.address),
  )
  const onPorts = valid.filter((address) => getKind(address) === 'host')
  const loopbacks = valid.filter((address) => getKind(address) !== 'host')
  // The link and SVI addresses of a router are often reachable only by accident, as behind an MLAG pair.
  const isRouter = loopbacks.length > 0 && (node.runsRoutingProtocol || node.vteps.size > 0)
  const selected = isRouter ? loopbacks : [...loopbacks, ...preferDataPlane(node, onPorts, servers)]
  const rank = (address: NodeAddress) => KIND_ORDER.indexOf(getKind(address))
  const endpoints = selected
    .sort((a, b) => rank(a) - rank(b) || a.since - b.since || (a.address < b.address ? -1 : 1))
    .map((address): Endpoint => {
      const prefix = parsePrefix(address.address)!
      const subnet = `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/${prefix.length}`
      const { hostname } = node
      const { vrf } = address
      const { version } = prefix
      return { hostname, vrf, address: toBareAddress(address), version, subnet, kind: getKind(address) }
    })
  const perSubnet = Map.groupBy(endpoints, ({ vrf, subnet }) => `${vrf} ${subnet}`)
  const primaries = [...perSubnet.values()].map(([first]) => first!)
  const groups = Map.groupBy(primaries, ({ vrf, version, kind }) => `${vrf} ${version} ${kind}`)
  return [...groups.values()].flatMap((group) => group.slice(0, MAX_ENDPOINTS_PER_NODE))
}

/** Drops the addresses of the management interface, unless the node has no others. */
function preferDataPlane(
  { agentAddress }: ProbeNode,
  addresses: readonly NodeAddress[],
  servers: readonly IpPrefix[],
): readonly NodeAddress[] {
  const isManagement = (address: NodeAddress) =>
    MANAGEMENT_VRF.test(address.vrf) ||
    toBareAddress(address) === agentAddress ||
    servers.some((server) => containsSubnet(parsePrefix(address.address)!, server))
  const interfaces = new Set(addresses.filter(isManagement).map((address) => address.interface))
  const dataPlane = addresses.filter((address) => !interfaces.has(address.interface))
  return dataPlane.length > 0 ? dataPlane : addresses
}
