/**
 * The MTUs of the ports that lead to devices without an agent, which report none of their own.
 *
 * Example: leaf01 swp1 has had an MTU of 1500 toward 10.1.1.7, and is set to 1300. Unless 10.1.1.7 has
 * changed too, its large frames are lost there, and no ICMP error tells it.
 */
import { parsePrefix } from '../../base/text/net/ip.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { listExitsTo } from '../forwarding/gaps.ts'
import type { HostEndpoint } from '../graph/endpoints.ts'
import { type AgentlessGateway, EdgeMemory } from '../state/edge-memory.ts'
import { INTERNET_ADDRESSES } from './agentless-endpoints.ts'
import { type Baseline, NO_SOURCES } from './baseline.ts'
import { type DestinationKey, toMtuKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import { isHostPrefix } from './intent/prefix-samples.ts'
import { getExampleAddress } from './route-paths.ts'
import { SetAlgebra } from './set-algebra.ts'

export type MtuKey = DestinationKey<'mtu'>

/** Returns the devices without an agent that have been observed, whether or not they are learned yet. */
export function toEdgeMemory(observations: Observations): EdgeMemory {
  const hosts = [...observations].flatMap(([key, { attachment }]) =>
    key.kind === 'endpoint' && attachment ? { ...attachment, vrf: key.vrf, ip: key.ip } : [],
  )
  return new EdgeMemory(hosts, [...observations.keys().filter((key) => key.kind === 'gateway')])
}

/** The ports of containers and VMs are left out, since the same software sets both of their ends. */
function listEdgePorts({ hosts, gateways }: EdgeMemory): Map<string, PortRef> {
  const hostPorts = hosts.flatMap((host) => (host.isCabled ? [...host.ports, ...host.gateways] : []))
  return new Map([...hostPorts, ...gateways].map((port) => [formatPort(port), port]))
}

/** Returns one host for each subnet in which none has an agent. Its `interface` is that of its gateway. */
export function sampleAgentlessHosts(edges: EdgeMemory, monitored: readonly HostEndpoint[]): HostEndpoint[] {
  const monitoredSubnets = new Set(monitored.map(({ subnetText }) => subnetText))
  const candidates = edges.hosts.filter(
    ({ isCabled, subnet, gateways }) =>
      isCabled && subnet && gateways.length > 0 && !monitoredSubnets.has(subnet),
  )
  return [...Map.groupBy(candidates, ({ vrf, subnet }) => `${vrf} ${subnet}`).values()].map(([host]) => {
    const { vrf, ip, subnet, gateways } = host!
    const gateway = gateways[0]!
    const place = { ...gateway, vrf, ingress: gateway.interface }
    return { ...place, ip, name: ip, subnet: parsePrefix(subnet!)!, subnetText: subnet! }
  })
}

/** Returns a host in each outside prefix. A single address is taken for a router, which has no transfers. */
export function sampleOutsideNetworks(
  network: ForwardingView,
  keys: Iterable<DestinationKey>,
  gateways: readonly AgentlessGateway[],
): HostEndpoint[] {
  const names = [...keys].flatMap((key) => (key.kind === 'outside' ? key.prefix : []))
  return names.sort().flatMap((name) => {
    const subnet = parsePrefix(name)!
    if (isHostPrefix(subnet)) return []
    const ip = getExampleAddress(subnet, INTERNET_ADDRESSES)
    const [exit] = listExitsTo(network, ip, gateways)
    if (!exit) return []
    const vrf = network.findInterface(exit)?.vrf ?? 'default'
    const place = { hostname: exit.hostname, interface: exit.interface, vrf, ingress: exit.interface }
    return { ...place, ip, name, subnet, subnetText: name, isRemote: true }
  })
}

/** Lists the gateways of the hosts that have lost a path. A black hole on that path would not show. */
export function listCutOffGateways(baseline: Baseline, observations: Observations): PortRef[] {
  const sets = new SetAlgebra()
  return [...observations].flatMap(([key, { attachment, working }]) => {
    if (key.kind !== 'endpoint' || !attachment) return []
    return sets.apply('difference', baseline.getSources(key), working).size > 0 ? attachment.gateways : []
  })
}

/**
 * Adds the MTU of each such port. A larger one that it has had stays expected.
 * @param isDoubtful true for a port whose hosts may be behind an MTU black hole. It keeps what it has.
 */
export function observeEdgeMtus(
  network: ForwardingView,
  baseline: Baseline,
  observations: Observations,
  edges: EdgeMemory,
  isDoubtful: (port: PortRef) => boolean,
): void {
  const expected = Map.groupBy(listMtuKeys(baseline), formatPort)
  for (const [name, port] of listEdgePorts(edges)) {
    const mtu = network.findInterface(port)?.mtu
    if (!mtu) continue
    const findOrigins = () => [port.hostname]
    for (const key of expected.get(name) ?? [])
      if (key.bytes > mtu || isDoubtful(port)) observations.set(key, { working: NO_SOURCES, findOrigins })
    const working = isDoubtful(port) ? NO_SOURCES : new Set([port.hostname])
    observations.set(toMtuKey(port.hostname, port.interface, mtu), { working, findOrigins })
  }
}

export const listMtuKeys = (baseline: Baseline): MtuKey[] => baseline.list('mtu').map(([key]) => key)

/** Lists the expected MTUs that a live port no longer has. */
export function listLoweredMtus(network: ForwardingView, baseline: Baseline): MtuKey[] {
  const lowered = listMtuKeys(baseline).filter((key) => {
    const link = network.findInterface(key)
    return link?.isUp && link.mtu !== null && link.mtu < key.bytes
  })
  if (lowered.length === 0) return []
  const ports = listEdgePorts(baseline.edges)
  return lowered.filter((key) => ports.has(formatPort(key)))
}
