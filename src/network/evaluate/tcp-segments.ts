/**
 * Traces the segments of a TCP connection, and tells how large they get.
 *
 * Example: 10.1.0.10 and 10.2.0.10 have an MTU of 1500, and a router sets the MSS in the SYN of 10.2.0.10 to
 * 1360. The packets of 10.1.0.10 then have at most 1400 bytes.
 */
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion, type Packet, type Transport } from '../forwarding/packet.ts'
import { getPathMtu, type TracePath } from '../forwarding/path.ts'
import { listReplies } from '../forwarding/replies.ts'
import { isWayVerified } from '../forwarding/stop-traits.ts'
import type { FlowEndpoint, HostEndpoint } from '../graph/endpoints.ts'
import type { EvaluationContext } from './context.ts'
import { MAX_TRACE_STEPS, traceSteps } from './trace-steps.ts'

/** Assumed for a router's loopback, and for a host without an agent. */
const ETHERNET_MTU_BYTES = 1500
/** The IP and TCP headers, which the MSS does not count. */
const HEADER_BYTES = { 4: 40, 6: 60 }
/** For one router or rule: the senders, and the receivers. */
const MAX_TRACED_HOSTS = 16

const SYN = { protocol: 'tcp', sourcePort: 'ephemeral' } as const

/** Why the large packets through a node could not be evaluated. */
export interface SizeGap {
  readonly hostname: string
  readonly why: 'too-many-hosts' | 'too-many-paths' | 'unverified' | 'assumed-mtu'
}

export const isDelivered = ({ end }: TracePath): boolean => end.verdict === 'delivered'

/** A device without an agent may clamp, so a path across one is not certain. */
export const isCertain = (path: TracePath): boolean => isDelivered(path) && isWayVerified(path)

export const isAgentless = ({ ingress }: FlowEndpoint): boolean => ingress !== undefined

/** A host without an agent is taken to have Ethernet's MTU, or the smaller one of its gateway. */
export function getEndpointMtu(network: ForwardingView, endpoint: FlowEndpoint | HostEndpoint): number {
  if ('isRemote' in endpoint && endpoint.isRemote) return ETHERNET_MTU_BYTES
  const { hostname, ingress } = endpoint
  const name = ingress ?? ('interface' in endpoint ? endpoint.interface : '')
  const mtu = network.findInterface({ hostname, interface: name })?.mtu || ETHERNET_MTU_BYTES
  return isAgentless(endpoint) ? Math.min(mtu, ETHERNET_MTU_BYTES) : mtu
}

/** Returns the largest packet that the sender of a path puts on it. */
const getSendingMtu = (network: ForwardingView, { hops }: TracePath, sender: FlowEndpoint): number =>
  isAgentless(sender) ? getEndpointMtu(network, sender) : (hops[0]!.mtu ?? 0)

export class SegmentTracer {
  /** The limit that has kept some pair from being traced. A packet with too many paths seems to have none. */
  limit: 'too-many-hosts' | 'too-many-paths' | undefined
  private readonly context: EvaluationContext
  private readonly dataPaths = new Map<string, TracePath[]>()

  constructor(context: EvaluationContext) {
    this.context = context
  }

  /** Lists the pairs that the limits and the time allow to be traced. */
  *listPairs<T>(senders: readonly T[], receivers: readonly T[]): Generator<readonly [T, T]> {
    if (Math.max(senders.length, receivers.length) > MAX_TRACED_HOSTS) this.limit ??= 'too-many-hosts'
    for (const sender of senders.slice(0, MAX_TRACED_HOSTS))
      for (const receiver of receivers.slice(0, MAX_TRACED_HOSTS)) {
        if (this.limit === 'too-many-paths' || !this.context.hasTime()) return
        yield [sender, receiver]
      }
  }

  /** Lists the paths of a packet of a connection that some nodes have seen from its start. */
  traceTracked(from: FlowEndpoint, to: string, transport: Transport, seenBy: readonly string[]): TracePath[] {
    const request = { translations: [], alwaysTrackedBy: seenBy, everTrackedBy: seenBy }
    return this.trace(from, { source: from.ip, destination: to, transport, request })
  }

  /** Lists the paths that do not drop a segment, by default a small one. */
  traceData(from: FlowEndpoint, to: FlowEndpoint, size?: number): TracePath[] {
    const key = `${from.hostname} ${from.vrf} ${from.ingress} ${from.ip} ${to.ip} ${size}`
    const known = this.dataPaths.get(key)
    if (known) return known
    const transport = { protocol: 'tcp', message: 'data', size } as const
    const paths = this.traceTracked(from, to.ip, transport, this.context.hostnames)
    const passing = paths.filter(({ end }) => end.verdict !== 'dropped')
    this.dataPaths.set(key, passing)
    return passing
  }

  /** False if a host would connect from the address of another interface, as to a management port. */
  mayChooseAddress(from: FlowEndpoint | HostEndpoint, to: FlowEndpoint): boolean {
    if (isAgentless(from) || !('interface' in from)) return true
    return this.traceData(from, to).some(({ hops }) => hops[0]!.outRouterIf === from.interface)
  }

  /**
   * False if no port is open from one host to another, if NAT hides one from the other, or if the client
   * would send from the address of another interface.
   * @param masqueraders the nodes that may translate the client's address
   */
  mayConnect(from: HostEndpoint, to: FlowEndpoint, masqueraders: readonly string[] = []): boolean {
    return this.trace(from, { source: from.ip, destination: to.ip, transport: SYN }).some(
      ({ end, packet, hops }) =>
        end.verdict === 'delivered' &&
        (isAgentless(from) || hops[0]!.outRouterIf === from.interface) &&
        (packet?.translations ?? []).every(
          ({ side, hostname }) => side === 'source' && masqueraders.includes(hostname),
        ),
    )
  }

  /**
   * Returns the largest packet that TCP sends on a path before any ICMP error: what the sender's route takes,
   * and what the receiver's SYN asks for. It is undefined if no way of that SYN counts.
   */
  findSegmentSize(
    path: TracePath,
    sender: FlowEndpoint,
    receiver: FlowEndpoint,
    isCounted = isCertain,
  ): number | undefined {
    const { network } = this.context
    const announced = this.traceAnswers(sender, receiver)
      .filter(isCounted)
      .map((back) => getAnnouncedSize(network, back, receiver, sender))
    if (announced.length === 0) return undefined
    // A clamp that only some handshakes meet leaves the other connections without one.
    return Math.min(getSendingMtu(network, path, sender), Math.max(...announced))
  }

  /** Lists the ways back. A receiver without a route to the sender may answer its translated address. */
  private traceAnswers(sender: FlowEndpoint, receiver: FlowEndpoint): TracePath[] {
    const direct = this.traceData(receiver, sender)
    if (direct.some(isDelivered)) return direct
    const syn = { source: sender.ip, destination: receiver.ip, transport: SYN }
    return listReplies(syn, this.trace(sender, syn), sender.ip).flatMap(({ to, packet }) =>
      to === undefined ? [] : this.trace(receiver, { ...packet, source: receiver.ip, destination: to }),
    )
  }

  /** True if no monitored node drops the largest segments that TCP comes to send between two ends. */
  carriesFullSegments(sender: FlowEndpoint, receiver: FlowEndpoint): boolean {
    const paths = this.traceData(sender, receiver).filter(isDelivered)
    const size = paths[0] && this.findSegmentSize(paths[0], sender, receiver, isDelivered)
    if (!size) return false
    const fitting = Math.min(size, Math.max(...paths.map((path) => getPathMtu(path) ?? size)))
    return this.traceData(sender, receiver, fitting).filter(isDelivered).length === paths.length
  }

  private trace(from: FlowEndpoint, packet: Packet): TracePath[] {
    const steps = traceSteps(this.context.network, from, packet).toArray()
    if (steps.length <= MAX_TRACE_STEPS) return steps.filter((path) => path !== undefined)
    this.limit = 'too-many-paths'
    return []
  }
}

/** Returns the largest packet that a host's SYN asks for, once it has crossed a path. */
function getAnnouncedSize(
  network: ForwardingView,
  path: TracePath,
  from: FlowEndpoint,
  to: FlowEndpoint,
): number {
  const syn: Packet = { source: from.ip, destination: to.ip, transport: { protocol: 'tcp' } }
  const limits = path.hops.flatMap(({ hostname, inRouterIf, inVrf, outRouterIf, mtu }) => {
    if (inRouterIf === null && outRouterIf === null) return []
    const at = { hostname, vrf: inVrf ?? 'default', ingress: inRouterIf ?? undefined }
    const clamps = network
      .getFilter(hostname)
      ?.listClamps({ at, egress: { interface: outRouterIf ?? '' } }, syn)
    // The kernel takes the smaller MTU of the routes to both ends.
    const [back] = network.getRoutes(hostname)?.lookUp(at.vrf, from.ip)?.action.nextHops ?? []
    const backMtu = back?.mtu ?? network.findInterface({ hostname, interface: back?.interface ?? '' })?.mtu
    const routeMtu = Math.min(mtu ?? 0, backMtu ?? Infinity)
    return (clamps ?? []).map(({ mss }) =>
      mss === undefined ? routeMtu : mss + HEADER_BYTES[getIpVersion(to.ip)],
    )
  })
  return Math.min(getSendingMtu(network, path, from), ...limits)
}
