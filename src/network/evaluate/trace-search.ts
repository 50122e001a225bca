/** Lists the paths of one packet, for `netq trace` and for the rules that the graphs cannot follow. */

import { normalizeIp, parsePrefix } from '../../base/text/net/ip.ts'
import { formatPort } from '../cabling/ports.ts'
import { sendFromBeyond, sendFromHost, sendFromOutside } from '../forwarding/agentless-sender.ts'
import { findReflectingPort } from '../forwarding/bridge-ports.ts'
import { doubtRoutingDrop, warnOfUnread } from '../forwarding/bypasses.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { isHandedOver } from '../forwarding/gaps.ts'
import { doubtUnprovenTunnel } from '../forwarding/ip-tunnel.ts'
import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import { getIpVersion, getTransport, type Packet } from '../forwarding/packet.ts'
import {
  getPathMtu,
  type NetworkExit,
  type PathStream,
  startPath,
  type TracePath,
} from '../forwarding/path.ts'
import {
  addPathWarning,
  markUntraceable,
  pathWarnings,
  untraceableReasons,
} from '../forwarding/path-outcomes.ts'
import { UNBOUND_SOURCE } from '../forwarding/policy-rules.ts'
import { checkReplyEnd, listReplies, type PacketTemplate } from '../forwarding/replies.ts'
import { listSourceAddresses } from '../forwarding/source-address.ts'
import { findTraceStarts, findVlanEgresses, resolveTraceSource } from '../forwarding/start-points.ts'
import { checkTtl } from '../forwarding/ttl.ts'

/** An IP address, or a MAC address in a VLAN. */
type Destination = { readonly ip: string } | { readonly mac: string; readonly vlan: number }

export interface TraceRequest {
  /** A hostname or IP address. A MAC address is accepted, and resolved to one of those. */
  readonly from: string
  readonly to: Destination
  /** Defaults to the VRF of the source address, or to the default VRF for a hostname. */
  readonly vrf?: string
  /** For a reply: the VRF in which it is routed, if that is not the one of its source address. */
  readonly routingVrf?: string
  /** Restricts the start nodes when several have the source address. */
  readonly hostnames?: readonly string[]
  /** Defaults to a ping. */
  readonly packet?: PacketTemplate
  /** For a reply from the outside: where its request left. */
  readonly exits?: readonly NetworkExit[]
}

/** All paths from a source to a destination, with dropped and incomplete ones first. */
export interface TracedPaths extends TraceRequest {
  readonly paths: readonly TracePath[]
  readonly isTruncated: boolean
}

/** Pauses after each step. A caller that resumes it with true gets the paths so far, as truncated. */
export type TraceSearch = Generator<undefined, TracedPaths, boolean>

const MAX_PATHS = 1000
const VERDICT_ORDER: readonly TracePath['end']['verdict'][] = ['dropped', 'unknown', 'delivered']
const rank = ({ end }: TracePath) => VERDICT_ORDER.indexOf(end.verdict)

/** Finds the paths to the destination. */
export function* searchForward(network: ForwardingView, request: TraceRequest): TraceSearch {
  const version = 'ip' in request.to ? parsePrefix(request.to.ip)?.version : undefined
  const from = resolveTraceSource(network, request.from, version)
  if (typeof from !== 'string') return { ...request, paths: [from], isTruncated: false }
  const resolved = { ...request, from }
  const paths: TracePath[] = []
  let isTruncated = false
  for (const path of generatePaths(network, resolved)) {
    isTruncated = path !== undefined && paths.length === MAX_PATHS
    if (isTruncated) break
    if (path) paths.push(doubtRoutingDrop(network, checkTtl(network, doubtUnprovenTunnel(path))))
    isTruncated = yield
    if (isTruncated) break
  }
  const distinct = new Map(paths.map((path) => [JSON.stringify([path.hops, path.end]), path]))
  const annotated = warnOfUnequalLengths([...distinct.values()]).map((path) =>
    warnOfNeighbors(network, warnOfSize(warnOfUnread(network, path), request.packet?.transport?.size)),
  )
  return { ...resolved, paths: annotated.sort((a, b) => rank(a) - rank(b)), isTruncated }
}

function warnOfSize(path: TracePath, size = 0): TracePath {
  const mtu = getPathMtu(path) ?? Infinity
  return size > mtu
    ? { ...path, ...addPathWarning(path, pathWarnings.create('exceeds-mtu', { size, mtu })) }
    : path
}

/** Names a port that reflects frames, and a router without an agent past which the path is not known. */
function warnOfNeighbors(network: ForwardingView, path: TracePath): TracePath {
  const port = findReflectingPort(network, path)
  const exit = path.end.verdict === 'unknown' && isHandedOver(path.end) && path.end.exit
  const isKnownRouter = exit && network.recall().gateways.some(({ ip }) => ip === exit.ip)
  const warnings = [
    ...(port ? [pathWarnings.create('hairpin-on', port)] : []),
    ...(isKnownRouter
      ? [
          pathWarnings.create('gap-crossed', {
            hostname: exit.hostname,
            interface: exit.interface,
            ip: exit.ip,
          }),
        ]
      : []),
  ]
  return { ...path, ...warnings.reduce(addPathWarning, path) }
}

/** Warns on paths that are longer than another from the same node: they add latency and failure points. */
function warnOfUnequalLengths(paths: readonly TracePath[]): TracePath[] {
  const fewest = new Map<string, number>()
  const isDelivered = ({ end }: TracePath) => end.verdict === 'delivered'
  for (const { hops } of paths.filter(isDelivered)) {
    const { hostname } = hops[0]!
    fewest.set(hostname, Math.min(hops.length, fewest.get(hostname) ?? Infinity))
  }
  return paths.map((path) => {
    const nodes = path.hops.length
    const shortest = fewest.get(path.hops[0]!.hostname)!
    if (!isDelivered(path) || nodes <= shortest) return path
    return { ...path, ...addPathWarning(path, pathWarnings.create('longer', { nodes, fewest: shortest })) }
  })
}

function* generatePaths(
  network: ForwardingView,
  { from, to, vrf, routingVrf, hostnames, packet, exits }: TraceRequest,
): PathStream {
  const forwarder = new L3Forwarder(network)
  const sent = 'ip' in to ? { ...packet, ...toPacket(from, to.ip) } : undefined
  if (exits && sent) {
    for (const exit of exits) yield* sendFromOutside(network, forwarder, exit, sent)
    return
  }
  const starts = findTraceStarts(network, from, vrf)
  if ('end' in starts) return yield* (sent && (yield* sendFromBeyond(network, forwarder, sent))) || [starts]
  const selected = starts.filter(({ hostname }) => hostnames?.includes(hostname) !== false)
  // The last node on the way to a host without an agent need not be the one that takes its packets.
  for (const start of selected.length === 0 ? starts.filter(({ ingress }) => ingress) : selected) {
    const { path, hostname } = start
    if ('ip' in to)
      yield* start.ingress
        ? sendFromHost(network, forwarder, start.ingress, sent!, path)
        : forwarder.route(routingVrf ?? start.vrf, sent!, path)
    else {
      const egresses = findVlanEgresses(network, hostname, to.vlan, to.mac)
      if (egresses.length === 0)
        yield markUntraceable(path, untraceableReasons.create('not-in-vlan', { hostname, vlan: to.vlan }))
      for (const { out, tag } of egresses) yield* forwarder.sender.bridge(out, tag, to.mac, path)
    }
  }
}

/** A node that is named as the source selects the source address itself. */
function toPacket(from: string, to: string): Packet {
  const isUsable = parsePrefix(from)?.version === getIpVersion(to)
  return { source: isUsable ? normalizeIp(from) : UNBOUND_SOURCE, destination: normalizeIp(to) }
}

/** A destination without an agent replies through the node before it. */
const getLastAgentHost = ({ hops, end }: TracePath) =>
  hops.at(end.verdict === 'delivered' && end.interface === '' ? -2 : -1)!.hostname

/**
 * While the rule for the table `local` comes first, Linux takes a packet from a VRF for an address of the
 * default VRF. It answers an IPv4 ping through the VRF that received it.
 */
function findEchoVrf(
  network: ForwardingView,
  requests: readonly TracePath[],
  packet: PacketTemplate,
): Pick<TraceRequest, 'routingVrf'> {
  const vrfs = requests.map(({ hops, end }) => {
    const { hostname, inVrf } = hops.at(-1)!
    const owner = end.verdict === 'delivered' && network.findInterface({ hostname, interface: end.interface })
    return owner && owner.vrf === 'default' && inVrf !== 'default' && !network.isPolled(hostname) && inVrf
  })
  const [vrf] = vrfs
  const isEcho = getTransport(packet).protocol === 'icmp'
  return isEcho && vrf && vrfs.every((other) => other === vrf) ? { routingVrf: vrf } : {}
}

/** Traces the reply: from the nodes that the forward trace reached, back to its source. */
export function* searchReturn(
  network: ForwardingView,
  { from, to, vrf, paths, packet = {} }: TracedPaths,
): TraceSearch {
  const starts = findTraceStarts(network, from, vrf)
  const [start] = 'end' in starts ? [] : starts
  const first = paths[0]?.hops[0]
  const ends = paths.filter(({ end }) => end.verdict === 'delivered').map(getLastAgentHost)
  const hostnames = [...new Set(ends)]
  const toUnknownResult = (name: string): TracedPaths => ({
    from: name,
    to: { ip: from },
    paths: [markUntraceable(startPath(name), untraceableReasons.create('no-way-back', { name: from }))],
    isTruncated: false,
  })
  if ('ip' in to) {
    const { version } = parsePrefix(to.ip)!
    // A packet to a local address also has that address as its source.
    const isLocal = first?.outRouterIf === null && hostnames.length > 0
    const sender = isLocal
      ? to.ip
      : start && listSourceAddresses(network, start, version, first?.outRouterIf, first?.via ?? to.ip)[0]
    const ip = parsePrefix(from) ? from : sender
    if (ip === undefined) return toUnknownResult(to.ip)
    const results: TracedPaths[] = []
    for (const reply of listReplies(packet, paths, normalizeIp(ip))) {
      const repliers = reply.paths.map(getLastAgentHost)
      const exits = [
        ...new Map(reply.paths.flatMap(({ exit }) => (exit ? [[formatPort(exit), exit]] : []))).values(),
      ]
      const request = { from: reply.from ?? to.ip, to: { ip: reply.to ?? ip }, packet: reply.packet }
      const result = yield* searchForward(network, {
        ...request,
        ...(version === 4 && findEchoVrf(network, reply.paths, packet)),
        ...(exits.length > 0 ? { exits } : repliers.length > 0 && { hostnames: repliers }),
      })
      const checked = result.paths.map((path) => checkReplyEnd(path, reply.paths, normalizeIp(to.ip)))
      results.push({ ...result, paths: checked })
    }
    return {
      ...results[0]!,
      paths: results.flatMap((result) => result.paths).sort((a, b) => rank(a) - rank(b)),
      isTruncated: results.some(({ isTruncated }) => isTruncated),
    }
  }
  const out = start && first?.outPort ? network.links(start.hostname).get(first.outPort) : undefined
  const [reached] = hostnames
  if (reached === undefined || !out?.macAddress) return toUnknownResult(to.mac)
  return yield* searchForward(network, { from: reached, to: { mac: out.macAddress, vlan: to.vlan } })
}
