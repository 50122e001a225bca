import { isLinkLocal, isPrivate } from '../../base/text/net/ip.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { PortRef } from '../cabling/ports.ts'
import { formatPort } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import {
  findBounce,
  findLeak,
  isInside,
  isTransit,
  listExitsTo,
  listReentries,
  MAX_REENTRIES,
  selectBranches,
} from './gaps.ts'
import type { L2DeliveredPath, L2Stream } from './l2-forwarding.ts'
import { getIpVersion, getTransport, type Packet } from './packet.ts'
import {
  appendHop,
  getLastHop,
  type NetworkExit,
  type PartialPath,
  type PathStream,
  type TracePath,
} from './path.ts'
import {
  addPathWarning,
  markDelivered,
  markUntraceable,
  type PathWarning,
  pathWarnings,
} from './path-outcomes.ts'

/** Routes the packet on from where these frames arrive. `start` is the index of the hop that sends them. */
export type FrameReceiver = (frames: L2Stream, start?: number) => PathStream

/**
 * Continues the frames that leave for a device without an agent. Reaching the port of a host is delivery, and
 * so is leaving for the outside. A packet for a monitored subnet goes on where it comes back.
 * @param isOuter true for the outer packet of a tunnel, which only the far end can take
 */
export function* followBeyondAgents(
  network: ForwardingView,
  packet: Packet,
  frames: L2Stream,
  receive: FrameReceiver,
  isOuter: boolean,
): PathStream {
  for (const frame of frames) {
    const exit = frame && 'end' in frame && frame.end.verdict === 'unknown' ? frame.end.exit : undefined
    const path = frame as TracePath
    const crossed = exit && !exit.isHost ? crossProvider(network, exit, packet, path) : undefined
    // The other tunnels have evidence of their own for an underlay that cannot be followed.
    const isVxlan =
      isOuter && exit?.isHost === false && packet.udpPort !== undefined && !getTransport(packet).isLongLived
    if (!crossed && isVxlan) yield* crossGap(network, exit, packet, path, receive)
    else if (!exit || isOuter || crossed) yield* receive(toStream(crossed ?? frame))
    else if (exit.isHost || exit.ip === packet.destination) yield deliverToHost(network, exit, path)
    else yield* passGateway(network, exit, packet, path, receive)
  }
}

function* toStream(frame: TracePath | L2DeliveredPath | undefined): L2Stream {
  yield frame
}

/** Appends the hop of a device without an agent. */
const enter = (path: PartialPath, hostname: string, ...warnings: readonly PathWarning[]) =>
  appendHop(warnings.reduce(addPathWarning, path), { hostname, inPort: null, inVlan: null })

function deliverToHost(network: ForwardingView, exit: NetworkExit, path: TracePath): TracePath {
  const { hostname, outPort } = getLastHop(path)
  const facts = { ip: exit.ip, hostname, interface: outPort ?? exit.interface }
  // A switch that only passes the frame on has no entry of its own.
  const isResolved = exit.isBridged
    ? network.searchRows(neighborTable, 'ipAddress', exit.ip)?.length
    : network
        .findRows(neighborTable, exit.hostname, 'ipAddress', exit.ip)
        .some((row) => row.interface === exit.interface)
  const warning = pathWarnings.create(isResolved ? 'target-without-agent' : 'target-not-seen', facts)
  return markDelivered(enter(path, exit.ip, warning), '')
}

function* passGateway(
  network: ForwardingView,
  exit: NetworkExit,
  packet: Packet,
  path: TracePath,
  receive: FrameReceiver,
): PathStream {
  const { destination } = packet
  const { end: _, ...left } = path
  const isComingBack = isInside(network, destination)
  const facts = { hostname: exit.hostname, interface: exit.interface, ip: exit.ip }
  if (isComingBack === undefined) return yield path
  if (isComingBack) return yield* crossGap(network, exit, packet, path, receive)
  const code = isProvider(network, exit, packet) ? 'target-outside' : 'gap-crossed'
  yield { ...markDelivered(enter(left, exit.ip, pathWarnings.create(code, facts)), ''), exit }
}

/** False if a packet still depends on routers of the network's own, which netq does not see. */
function isProvider(
  network: ForwardingView,
  exit: NetworkExit,
  { source = '', destination }: Packet,
): boolean {
  const isPublic = (ip: string) => !isPrivate(ip) && !isLinkLocal(ip)
  if (!isPublic(destination)) return false
  // A provider carries no private source, unless its own router translates it.
  if (isPublic(exit.ip)) return source.includes(':') || !isPrivate(source)
  const forwards =
    network.settings.get(exit.hostname, exit.interface)[`ipv${getIpVersion(destination)}Forwarding`] !== false
  const { gateways } = network.recall()
  const isBounded = gateways.length > MAX_REENTRIES
  const exits = isBounded ? gateways : listExitsTo(network, destination)
  return (
    forwards && !exits.some(({ ip }) => isPublic(ip)) && (isBounded || !isTransit(network, exit, destination))
  )
}

/** Resumes a packet where it comes back. Past a second router without an agent, its path stays unknown. */
function* crossGap(
  network: ForwardingView,
  exit: NetworkExit,
  packet: Packet,
  path: TracePath,
  receive: FrameReceiver,
): PathStream {
  const { destination } = packet
  const { end: _, ...left } = path
  const warning = pathWarnings.create('gap-crossed', {
    hostname: exit.hostname,
    interface: exit.interface,
    ip: exit.ip,
  })
  const leak = findLeak(network, exit, destination)
  if (leak) return yield { ...left, end: leak }
  const entered = enter(left, exit.ip, warning)
  const hasCrossed = path.warnings.some(({ code }) => code === 'gap-crossed')
  const branches = (hasCrossed ? [] : listReentries(network, exit, destination)).map((at) => {
    const blocker = network.findBlocker(at.hostname, linkTable)
    if (blocker) return receive(toStream(markUntraceable(entered, blocker)))
    const arrived = appendHop(entered, { hostname: at.hostname, inPort: at.interface, inVlan: null })
    return receive(toStream({ ...arrived, interface: at.interface }), arrived.hops.length - 1)
  })
  const resumed = yield* selectBranches(branches)
  if (resumed) return yield* resumed
  const bounce = hasEnteredBy(network, exit, packet, path) && findBounce(network, exit, destination)
  yield bounce ? { ...left, end: bounce } : path
}

/** True if the router behind an exit has handed in a packet from the outside by that same interface. */
function hasEnteredBy(
  network: ForwardingView,
  exit: NetworkExit,
  { source }: Packet,
  path: TracePath,
): boolean {
  const entry = path.hops.find(({ inRouterIf }) => inRouterIf !== null)
  const { gateways } = network.recall()
  return (
    entry?.hostname === exit.hostname &&
    entry.inRouterIf === exit.interface &&
    entry.hostname === path.hops[0]!.hostname &&
    gateways.length <= MAX_REENTRIES &&
    source !== undefined &&
    isInside(network, source) === false &&
    listExitsTo(network, source).some((one) => formatPort(one) === formatPort(exit))
  )
}

/** WireGuard's handshakes show that a provider carries packets between the two endpoints, and no others. */
function crossProvider(
  network: ForwardingView,
  { hostname, ip: gateway }: NetworkExit,
  { source, destination }: Packet,
  { end: _, ...path }: TracePath,
): L2DeliveredPath | undefined {
  const near = network
    .findRows(wireguardTable, hostname, 'endpoint', destination)
    .find((row) => row.state === 'up')
  if (!near) return undefined
  const isFarEnd = (owner: PortRef) =>
    network.findInterface(owner)?.isUp &&
    network
      .findRows(wireguardTable, owner.hostname, 'endpoint', source ?? '')
      .some((row) => row.state === 'up' && row.keyId === near.peer && row.peer === near.keyId)
  const owner = network.findPortsByIp(destination).find(isFarEnd)
  if (!owner) return undefined
  const facts = { hostname, peerHostname: owner.hostname }
  const entered = enter(path, gateway, pathWarnings.create('provider-crossed', facts))
  const arrived = appendHop(entered, { hostname: owner.hostname, inPort: owner.interface, inVlan: null })
  return { ...arrived, interface: owner.interface }
}
