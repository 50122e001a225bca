import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { formatPort, type PortRef, type TraceInterface } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { PathStop, TracePath } from './path.ts'
import { toDrop } from './path-outcomes.ts'
import { getTraits } from './stop-traits.ts'

/**
 * Most copies of a flooded frame are meant to be dropped. A clue marks a drop that may explain why none
 * arrived: at the port of the destination's `owner`, or in a `tunnel`. With `underlay`, the tunnel leads to
 * the destination, and only some of its paths drop.
 */
export type EndedPath = TracePath & { readonly clue?: 'owner' | 'tunnel' | 'underlay' }

/** The interfaces that may stand for all the ports of a bridge. */
export const BRIDGE_TYPES: readonly string[] = ['bridge', 'vlan', 'macvlan']

/** True if the frame left by a port that is up, to a device without an agent. */
export const isLeaving = ({ end }: TracePath): boolean =>
  end.verdict === 'unknown' && getTraits(end).isLeaving === true

/** Returns why a bridge port passes no frames in either direction, if so. */
export function findPortStateDrop(
  network: ForwardingView,
  hostname: string,
  name: string,
): PathStop | undefined {
  if (network.isBlocked(hostname, name)) return toDrop('blocked', { hostname, interface: name })
  const { portState: state } = network.settings.get(hostname, name)
  if (typeof state !== 'string' || state === 'forwarding') return undefined
  return toDrop('port-state', { hostname, interface: name, state })
}

/** Returns why a bridge does not send a frame from one of its ports to another, if so. */
export function findEgressDrop(
  network: ForwardingView,
  hostname: string,
  { name, isUp }: TraceInterface,
  from: string | undefined,
): PathStop | undefined {
  if (!isUp) return toDrop('interface-down', { hostname, interface: name })
  const isIsolated = (port: string) => network.settings.get(hostname, port).isolated === true
  if (from !== undefined && from !== name && isIsolated(name) && isIsolated(from))
    return toDrop('ports-isolated', { hostname, ports: [from, name].sort().join(' and ') })
  return findPortStateDrop(network, hostname, name)
}

/**
 * Returns a drop if a port can never get a frame for an unknown MAC address. Without unicast flooding alone,
 * an ARP broadcast still gets through, and the reply makes the address known.
 */
export function findFloodingDrop(
  network: ForwardingView,
  hostname: string,
  { name, type }: TraceInterface,
  mac: string,
): PathStop | undefined {
  const { flood, broadcastFlood, portLearning } = network.settings.get(hostname, name)
  if (flood !== false) return undefined
  // EVPN learns the hosts behind a tunnel. It announces a VTEP's own address at once, or never.
  const isOfVtep = () =>
    network.findPortsByMac(mac).some((port) => network.rowsIfKnown(vxlanTable, port.hostname).length > 0)
  const canLearn = broadcastFlood !== false && (portLearning !== false || (type === 'vxlan' && !isOfVtep()))
  return canLearn ? undefined : toDrop('flooding-off', { hostname, interface: name })
}

/** True if a sticky FDB entry leads away from where a device without an agent was seen. */
export function isMisplaced(
  network: ForwardingView,
  port: PortRef,
  mac: string,
  from: string | undefined,
): boolean {
  if (network.mayOwnMac(mac)) return false
  const known = network.recall(mac).listPorts(mac)
  const own = known.filter(({ hostname }) => hostname === port.hostname)
  if (own.length > 0) return own.every((one) => one.interface !== port.interface)
  // The bridge of a host only shares the segment.
  return port.interface === from && network.settings.get(port.hostname, from).ipv4Forwarding === true
}

/**
 * True if a port in hairpin mode faces a switch, which learns the sender of each broadcast on the wrong port.
 */
export function isReflecting(network: ForwardingView, port: PortRef): boolean {
  const link = network.findInterface(port)
  if (!link || network.settings.get(port.hostname, port.interface).hairpin !== true) return false
  const { cabling, settings } = network
  const peers = [...new Set(cabling.listPeersBelow(port).map(formatPort))]
  const isHostNic = link.type === 'eth' && settings.get(port.hostname, link.name).ipv4Forwarding === false
  if (link.type === 'vxlan' || peers.length > 1 || (isHostNic && peers.length === 0)) return true
  return cabling.findPeerSwitchPort(port) !== undefined
}

/** Finds such a port on a path, or on a segment that the path crosses. */
export function findReflectingPort(network: ForwardingView, { hops }: TracePath): PortRef | undefined {
  const ports = hops.flatMap(({ hostname, outPort, inTunnel, outTunnel }): PortRef[] => {
    const vnis = (inTunnel ?? outTunnel) === null ? [] : network.rowsIfKnown(vxlanTable, hostname)
    const tunnels = vnis.flatMap((row) =>
      row.vni === inTunnel || row.vni === outTunnel ? { hostname, interface: String(row.interface) } : [],
    )
    const port = { hostname, interface: outPort ?? '' }
    if (!network.findInterface(port)) return tunnels
    const peers = network.cabling.listLldpPeers(port)
    return [...tunnels, port, ...(peers.length > 0 ? peers : network.cabling.inferPeers(port, undefined))]
  })
  return ports.find((port) => isReflecting(network, port))
}

/** True if the bridge of a port has nowhere to forward a frame but back: it only shares the segment. */
export function isBystander(
  network: ForwardingView,
  peer: PortRef,
  tag: number | null,
  mac: string,
): boolean {
  const { hostname } = peer
  const port = network.findInterface(peer)
  const bridge = port?.master ? network.links(hostname).get(port.master) : undefined
  if (bridge?.type !== 'bridge' || network.findBridgingBlocker(mac, hostname)) return false
  const entry = network.findFdbEntry(hostname, bridge, tag ?? port!.pvid, mac)
  if (entry) return entry.egressPort === port!.name && !entry.origin
  const isAside = (link: TraceInterface) =>
    link.macAddress !== mac && (link.master !== bridge.name || link === port)
  return (
    network.settings.get(hostname, bridge.name).ipv4Forwarding === false &&
    network.links(hostname).values().every(isAside)
  )
}

/**
 * Selects the copy of a flooded frame that best explains why none arrived. A destination whose port is known
 * is not behind another one, unless a switch without an agent leads there.
 * @param visited `Frame.flooded`
 */
export function explainFlood(
  network: ForwardingView,
  mac: string,
  ended: readonly EndedPath[],
  visited: ReadonlySet<string>,
): EndedPath | undefined {
  const cabled = network.findPortsByMac(mac).flatMap((port) => network.cabling.findPeerSwitchPort(port) ?? [])
  const switches = [...cabled, ...network.recall(mac).listPorts(mac)].map(({ hostname }) => hostname)
  const isVisited = visited.values().some((key) => switches.includes(key.split(' ')[0]!))
  const hasTunnelDrop = ended.some(({ clue, end }) => clue === 'tunnel' && end.verdict === 'dropped')
  const isUnrelated = (path: TracePath) =>
    isLeaving(path) && (isVisited || hasTunnelDrop || (path.end as PathStop).reason.code === 'no-cable')
  const related = switches.length === 0 ? ended : ended.filter((path) => !isUnrelated(path))
  return (
    ended.find(({ clue }) => clue === 'owner') ??
    related.find(({ end }) => end.verdict === 'unknown') ??
    related[0]
  )
}
