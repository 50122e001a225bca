import type { Nexthop } from '../../tables/l3/route.ts'
import { followBeyondAgents } from './agentless-target.ts'
import type { L2Stream } from './l2-forwarding.ts'
import { NextHopSender } from './next-hop.ts'
import { getIpVersion, type Packet, type RoutingPoint } from './packet.ts'
import { getLastHop, markVisited, type PartialPath, type PathStream, updateLastHop } from './path.ts'
import { addPathWarning, markDelivered, markDropped, markUntraceable, pathWarnings } from './path-outcomes.ts'
import { selectsOn, UNBOUND_SOURCE } from './policy-rules.ts'
import type { NetworkSnapshot } from './snapshot.ts'
import { listSourceAddresses } from './source-address.ts'

/**
 * Follows a packet hop by hop: route lookup, next-hop MAC resolution, L2 delivery, and again on the next
 * node. It uses only state reported by agents and sends no probes. Loop detection ends every path.
 */
export class L3Forwarder {
  private readonly network: NetworkSnapshot
  readonly sender: NextHopSender

  constructor(network: NetworkSnapshot) {
    this.network = network
    this.sender = new NextHopSender(network, (vrf, packet, path) => this.route(vrf, packet, path))
  }

  /**
   * Routes a packet from the last hop of a path.
   * @param ingress the L3 interface that received it; undefined if the node sends it
   */
  *route(vrf: string, packet: Packet, path: PartialPath, ingress?: string): PathStream {
    yield undefined
    const { hostname } = getLastHop(path)
    const blocker = this.network.findRoutingBlocker(packet.destination, hostname)
    if (blocker) return yield markUntraceable(path, blocker)
    const at = { hostname, vrf, ingress }
    const router = this.network.getRouter(hostname)
    const version = getIpVersion(packet.destination)
    // A packet may pass a node twice if rules send it through a firewall and back.
    const entry = router.dependsOnIngress(version) ? ingress : ''
    // Each tunnel's outer packet is a packet of its own.
    const tunnel = packet.udpPort === undefined ? 0 : path.tunnels.length
    let next = markVisited(path, `${hostname} ${vrf} ${entry} ${tunnel} ${packet.destination}`)
    if (!next) return yield markDropped(path, 'routing-loop', { hostname, vrf })
    if (
      packet.udpPort === undefined &&
      selectsOn(router.rules[version], 'ipproto', 'sport', 'dport', 'tos', 'dscp')
    )
      next = addPathWarning(next, pathWarnings.create('rules-not-followed', { hostname }))
    const route = router.selectRoute(at, packet)
    if (!('action' in route)) return yield { ...next, end: route }
    const { source } = packet
    if (source !== undefined && source !== UNBOUND_SOURCE && version === 4 && router.validatesSources(at)) {
      const unloaded = this.network.findRoutingBlocker(source, hostname)
      if (unloaded) return yield markUntraceable(next, unloaded)
      if (!router.acceptsReverseRoute(at, router.findReverseRoute(at, source, packet.destination)))
        return yield markDropped(next, 'rp-filter', { hostname, interface: ingress!, ip: source })
    }
    const { type, nextHops } = route.action
    if (type === 'local') return yield markDelivered(next, nextHops[0]?.interface ?? 'lo')
    for (const nextHop of nextHops) yield* this.forward(at, route.prefix.text, nextHop, packet, next)
  }

  /** Continues routing wherever these frames arrive. */
  *receiveAll(frames: L2Stream, packet: Packet): PathStream {
    for (const result of frames) {
      if (!result || 'end' in result) {
        yield result
        continue
      }
      const { interface: name, checkSource, ...path } = result
      const refusal = checkSource?.(packet.source)
      if (refusal) {
        yield { ...path, end: refusal }
        continue
      }
      const { vrf } = this.network.links(getLastHop(path).hostname).get(name)!
      yield* this.route(vrf, packet, updateLastHop(path, { inRouterIf: name, inVrf: vrf }), name)
    }
  }

  private forward(
    at: RoutingPoint,
    prefix: string,
    nextHop: Nexthop | undefined,
    packet: Packet,
    path: PartialPath,
  ): PathStream {
    const out =
      nextHop?.encap === undefined ? this.network.links(at.hostname).get(nextHop?.interface ?? '') : undefined
    const routing = out && {
      route: prefix,
      via: nextHop!.gateway ?? null,
      outRouterIf: out.name,
      outVrf: out.vrf,
    }
    // At a tunnel's ingress node, the hop shows the routing of the inner packet.
    const next = routing && getLastHop(path).outTunnel === null ? updateLastHop(path, routing) : path
    // A VRF's device routes a leaked packet as if the node had sent it.
    if (out?.type === 'vrf') return this.route(out.name, packet, next)
    const bound = packet.source === UNBOUND_SOURCE ? this.bindSource(at, nextHop, packet) : packet
    const frames = this.sender.send(nextHop, packet.destination, next)
    return this.receiveAll(followBeyondAgents(this.network, at, nextHop, bound, frames), bound)
  }

  private bindSource(at: RoutingPoint, nextHop: Nexthop | undefined, packet: Packet): Packet {
    const target = nextHop?.gateway ?? packet.destination
    const version = getIpVersion(packet.destination)
    const [source, ...others] = listSourceAddresses(this.network, at, version, nextHop?.interface, target)
    return { ...packet, source: others.length === 0 ? source : undefined }
  }
}
