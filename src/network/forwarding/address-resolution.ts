import { formatIp, isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import type { Table } from '../../tables/core/table.ts'
import { neighborStateTable, neighborTable } from '../../tables/l3/neighbor.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { L2DeliveredPath } from './l2-forwarding.ts'
import { chainSteps, type FilterStep } from './node-filter.ts'
import { getIpVersion, type NodeRule, type Packet } from './packet.ts'
import { EMPTY_HOP, getLastHop, type PartialPath, type PathStop, type TracePath } from './path.ts'
import { addPathWarning, markDropped, pathWarnings } from './path-outcomes.ts'
import { crossPorts, cutPath, type FilteredPort, listFilteredPorts } from './port-filters.ts'
import { listSourceAddresses } from './source-address.ts'

/** Agents report no link-local addresses, so this one stands for a node's own. */
const LINK_LOCAL_SOURCE = 'fe80::ffff'
const SOLICITED_NODE_GROUP = parsePrefix('ff02::1:ff00:0')!

/**
 * Applies packet filters to the ARP or NDP exchange that a hop needs. While the sender still has an entry,
 * packets pass, so a drop then only casts doubt.
 * @param start the path before the frame is sent
 */
export function filterResolution(
  network: ForwardingView,
  neighbor: PortRef & { readonly ip: string },
  start: PartialPath,
  frame: L2DeliveredPath | TracePath,
): L2DeliveredPath | TracePath {
  const { hostname, ip } = neighbor
  const first = start.hops.length - 1
  const end = 'end' in frame ? frame.end : undefined
  if (
    end?.verdict === 'dropped' ||
    !frame.hops.some((hop, i) => i >= first && network.getFilter(hop.hostname))
  )
    return frame
  const findEntry = (table: Table) =>
    network.findRows(table, hostname, 'ipAddress', ip).find((row) => row.interface === neighbor.interface)
  const entry = findEntry(neighborTable)
  const state = findEntry(neighborStateTable)
  // The graph, whose paths have no packet, has no use for a doubt.
  if (entry && (!start.packet || entry.remote || state?.state === 'permanent')) return frame
  const version = getIpVersion(ip)
  const vrf = network.findInterface(neighbor)?.vrf ?? 'default'
  // The kernel asks from the packet's own source if the interface has it.
  const [own] = listSourceAddresses(network, { hostname, vrf }, version, neighbor.interface, ip)
  const sources = version === 4 ? [own] : [LINK_LOCAL_SOURCE, ...(own && !isLinkLocal(ip) ? [own] : [])]
  const owner =
    'end' in frame ? undefined : { hostname: getLastHop(frame).hostname, interface: frame.interface }
  const ports = owner || (end as PathStop).exit ? listFilteredPorts(network, frame, first) : []
  const returning = owner ? listFilteredPorts(network, reversePath(frame, first), 0) : []
  const steps = sources.map((source) =>
    chainSteps(
      carry(network, neighbor, owner, ports, { source, destination: toGroup(ip), resolution: 'request' }),
      () =>
        carry(network, owner, neighbor, returning, {
          source: ip,
          destination: source ?? ip,
          resolution: 'reply',
        }),
    ),
  )
  const rule = steps.find(({ stop }) => stop)?.stop?.reason.facts as NodeRule | undefined
  const isBlocked = steps.every(({ stop }) => stop)
  if (rule && isBlocked && !entry) {
    const hopIndex = frame.hops.findIndex((hop, i) => i >= first && hop.hostname === rule.hostname)
    return markDropped(hopIndex === first ? start : cutPath(frame, hopIndex), 'resolution-filtered', {
      ...rule,
      ip,
    })
  }
  if (entry && !isBlocked) return frame
  const warnings = rule
    ? [pathWarnings.create('resolution-doubtful', { ...rule, ip })]
    : steps.flatMap((step) => step.warnings)
  return { ...frame, ...warnings.reduce<PartialPath>(addPathWarning, frame) }
}

/** Casts doubt on a host without an agent whose gateway filters its ARP or NDP. Its cache is not known. */
export function filterGatewayResolution(
  network: ForwardingView,
  gateway: PortRef & { readonly ip: string },
  source: string,
  path: PartialPath,
): PartialPath {
  const { ip } = gateway
  const { stop } = chainSteps(
    carry(network, undefined, gateway, [], { source, destination: toGroup(ip), resolution: 'request' }),
    () => carry(network, gateway, undefined, [], { source: ip, destination: source, resolution: 'reply' }),
  )
  if (!stop) return path
  return addPathWarning(
    path,
    pathWarnings.create('resolution-doubtful', { ...(stop.reason.facts as NodeRule), ip }),
  )
}

/** Returns the way back to the hop `first`. Tunnels keep their cables. */
function reversePath(path: PartialPath, first: number): PartialPath {
  const hops = path.hops
    .slice(first)
    .reverse()
    .map((hop, i, { length }) => ({
      ...EMPTY_HOP,
      hostname: hop.hostname,
      ...(i > 0 && { inPort: hop.outPort, inVlan: hop.outVlan, inTunnel: hop.outTunnel }),
      ...(i < length - 1 && { outPort: hop.inPort, outVlan: hop.inVlan, outTunnel: hop.inTunnel }),
    }))
  const tunneledCables = (path.tunneledCables ?? []).map((i) => path.hops.length - 2 - i)
  return { ...path, hops, tunneledCables, tunnelMark: undefined }
}

/** Returns the address to which the request for an address is sent. */
function toGroup(ip: string): string {
  const { version, bits } = parsePrefix(ip)!
  if (version === 4) return ip
  return formatIp({ ...SOLICITED_NODE_GROUP, bits: SOLICITED_NODE_GROUP.bits | (bits & 0xffffffn) })
}

function carry(
  network: ForwardingView,
  from: PortRef | undefined,
  to: PortRef | undefined,
  ports: readonly FilteredPort[],
  packet: Packet,
): FilterStep {
  const isArp = getIpVersion(packet.destination) === 4
  const run = (port: PortRef | undefined, isSent: boolean): FilterStep => {
    const filter = port && network.getFilter(port.hostname)
    if (!filter) return { packet, warnings: [] }
    const { hostname, interface: name } = port
    const at = {
      hostname,
      vrf: network.findInterface(port)?.vrf ?? 'default',
      ingress: isSent ? undefined : name,
    }
    const hooks = HOOKS[isArp ? 'arp' : 'ndp'][isSent ? 'sent' : 'received']
    const place = { at, egress: isSent ? { interface: name } : undefined }
    return filter.run(hooks, place, packet)
  }
  const crossed = chainSteps(run(from, true), () => crossPorts(network, ports, packet))
  return chainSteps(crossed, () => run(to, false))
}

const HOOKS = {
  arp: { sent: ['arp-output', 'egress'], received: ['ingress', 'arp-input'] },
  ndp: { sent: ['output', 'postrouting', 'egress'], received: ['ingress', 'prerouting', 'input'] },
} as const
