import type { Nexthop } from '../../tables/l3/route.ts'
import { followBeyondAgents } from './agentless-target.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { L2Stream } from './l2-forwarding.ts'
import { NextHopSender } from './next-hop.ts'
import type { FilterStep, NodeFilter, TtlReader } from './node-filter.ts'
import {
  encapsulate,
  getIpVersion,
  getTransport,
  isEveryPacket,
  type NodeRule,
  type Packet,
  type RoutingPoint,
} from './packet.ts'
import {
  getLastHop,
  markVisited,
  type PartialPath,
  type PathStream,
  type TracePath,
  updateLastHop,
} from './path.ts'
import {
  addPathWarning,
  markDelivered,
  markDropped,
  markUntraceable,
  pathWarnings,
  type UntraceableReason,
  untraceableReasons,
} from './path-outcomes.ts'
import { selectsOn, UNBOUND_SOURCE } from './policy-rules.ts'
import { findRoutedVni } from './polled-switch.ts'
import { crossPorts, cutPath, listFilteredPorts, markTunneledCables } from './port-filters.ts'
import { listSourceAddresses } from './source-address.ts'
import { findRemainingTtl } from './ttl.ts'

/** The hooks of the current node that a packet has yet to pass after a route lookup. */
type FilterStage = 'send' | 'transmit' | 'done'

/**
 * Follows a packet hop by hop: route lookup, next-hop MAC resolution, L2 delivery, and again on the next
 * node. It uses only state reported by agents and sends no probes. Loop detection ends every path.
 */
export class L3Forwarder {
  private readonly network: ForwardingView
  private readonly isOuter: boolean
  readonly sender: NextHopSender

  /** @param isOuter true for the outer packets of tunnels */
  constructor(network: ForwardingView, isOuter = false) {
    this.network = network
    this.isOuter = isOuter
    const outer = isOuter ? this : new L3Forwarder(network, true)
    this.sender = new NextHopSender(
      network,
      markTunneledCables((vrf, packet, path) => outer.route(vrf, encapsulate(packet, path.packet), path)),
    )
  }

  /**
   * Routes a packet from the last hop of a path.
   * @param ingress the L3 interface that received it; undefined if the node sends it
   */
  *route(vrf: string, packet: Packet, path: PartialPath, ingress?: string): PathStream {
    const at = { hostname: getLastHop(path).hostname, vrf, ingress }
    const filter = ingress === undefined ? undefined : this.network.getFilter(at.hostname)
    const steps = filter?.receive(at, packet, this.createTtlReader(filter, packet, path))
    const results = applySteps(steps, packet, path, (next, passed) =>
      this.lookUp(at, next, passed, ingress === undefined ? 'send' : 'transmit'),
    )
    const doubt = packet.request && packet.doubts?.destination
    yield* doubt ? doubtDrops(results, doubt) : results
  }

  private *lookUp(at: RoutingPoint, packet: Packet, path: PartialPath, stage: FilterStage): PathStream {
    yield undefined
    const { hostname, vrf, ingress } = at
    const blocker = this.network.findRoutingBlocker(packet.destination, hostname)
    if (blocker) {
      // A switch that provides no routes still takes the packets for its own addresses.
      const owners = blocker.code === 'not-provided' ? this.network.findPortsByIp(packet.destination) : []
      const own = owners.find((port) => port.hostname === hostname)
      return yield own ? markDelivered(path, own.interface) : markUntraceable(path, blocker)
    }
    const router = this.network.getRouter(hostname)
    const version = getIpVersion(packet.destination)
    // A packet may pass a node twice if rules send it through a firewall and back.
    const mark = packet.nodeMark?.hostname === hostname ? JSON.stringify(packet.nodeMark.mark) : ''
    const entry = `${router.dependsOnIngress(version) ? ingress : ''} ${mark}`
    // Each tunnel's outer packet is a packet of its own.
    const tunnel = packet.udpPort === undefined ? 0 : path.tunnels.length
    let next = markVisited(path, `${hostname} ${vrf} ${entry} ${tunnel} ${packet.destination}`)
    if (!next) return yield markDropped(path, 'routing-loop', { hostname, vrf })
    if (
      getTransport(packet).protocol === 'icmp' &&
      selectsOn(router.rules[version], 'ipproto', 'sport', 'dport', 'tos', 'dscp')
    )
      next = addPathWarning(next, pathWarnings.create('rules-not-followed', { hostname }))
    yield* this.followRoute(at, packet, next, stage)
  }

  private *followRoute(
    at: RoutingPoint,
    branched: Packet,
    next: PartialPath,
    stage: FilterStage,
  ): PathStream {
    const { hostname, ingress } = at
    const { branch: _, ...packet } = branched
    const router = this.network.getRouter(hostname)
    const route = router.selectRoute(at, branched)
    if (!('action' in route)) {
      const branches = route.reason.code === 'rule-unknown' ? router.listBranches(at, packet) : []
      if (branches.length === 0) return yield { ...next, end: route }
      const facts = route.reason.facts as { hostname: string; rule: string }
      const noted = addPathWarning(next, pathWarnings.create('rule-undecided', facts))
      const streams = branches.map((one) => this.followRoute(at, one, noted, stage))
      return yield* followEither(streams, packet, untraceableReasons.create('rule-unknown', facts))
    }
    const version = getIpVersion(packet.destination)
    const { source } = packet
    if (source !== undefined && source !== UNBOUND_SOURCE && version === 4 && router.validatesSources(at)) {
      const unloaded = this.network.findRoutingBlocker(source, hostname)
      if (unloaded) return yield markUntraceable(next, unloaded)
      if (!router.acceptsReverseRoute(at, router.findReverseRoute(at, source, packet.destination)))
        return yield markDropped(next, 'rp-filter', { hostname, interface: ingress!, ip: source })
    }
    const { type, nextHops } = route.action
    if (type === 'local') {
      // The wrong node answers a request, but has no use for a reply.
      const hidden = router.findHiddenOwner(route, packet.destination)
      if (hidden && packet.request) return yield markDropped(next, 'taken-locally', hidden)
      const noted = hidden ? addPathWarning(next, pathWarnings.create('answered-locally', hidden)) : next
      return yield* this.deliver(at, nextHops[0]?.interface ?? 'lo', packet, noted, stage)
    }
    const { localPrefix: prefix } = route
    const routed = prefix
      ? addPathWarning(next, pathWarnings.create('maybe-local', { hostname, prefix }))
      : next
    for (const nextHop of nextHops) yield* this.forward(at, route.prefix.text, nextHop, packet, routed, stage)
  }

  private deliver(
    at: RoutingPoint,
    name: string,
    packet: Packet,
    path: PartialPath,
    stage: FilterStage,
  ): PathStream {
    const filter = this.network.getFilter(at.hostname)
    // A packet to a local address also has that address as its source.
    const bound = packet.source === UNBOUND_SOURCE ? { ...packet, source: packet.destination } : packet
    const steps = stage === 'send' ? filter?.send(at, bound, { interface: 'lo' }) : undefined
    return applySteps(steps, bound, path, (sent, passed) =>
      sent.destination === packet.destination
        ? applySteps(
            filter?.deliver(at, sent, this.createTtlReader(filter, sent, passed)),
            sent,
            passed,
            (_, arrived) => yieldPath(markDelivered(arrived, name)),
          )
        : this.lookUp(at, sent, passed, 'transmit'),
    )
  }

  /** Like `receiveAll`, and also follows the frames that leave for a device without an agent. */
  followAll(frames: L2Stream, packet: Packet, sender = 0): PathStream {
    const receive = (some: L2Stream, start = sender) => this.receiveAll(some, packet, start)
    return followBeyondAgents(
      this.network,
      packet,
      this.filterExits(frames, packet, sender),
      receive,
      this.isOuter,
    )
  }

  /** Applies the filters on the way of the frames that leave for a device without an agent. */
  private *filterExits(frames: L2Stream, packet: Packet, start: number): L2Stream {
    for (const frame of frames)
      if (frame && 'end' in frame && frame.end.verdict === 'unknown' && frame.end.exit)
        yield* this.crossPorts(frame, packet, start, (_, passed) => yieldPath({ ...frame, ...passed }))
      else yield frame
  }

  private crossPorts(path: PartialPath, packet: Packet, start: number, proceed: Continuation): PathStream {
    const { last, ...step } = crossPorts(
      this.network,
      listFilteredPorts(this.network, path, start, true),
      packet,
    )
    return applySteps(
      [step],
      packet,
      last ? cutPath(path, last.hopIndex, last.hook === 'egress') : path,
      proceed,
    )
  }

  /**
   * Continues routing wherever these frames arrive.
   * @param start the index of the hop that sends them
   */
  private *receiveAll(frames: L2Stream, packet: Packet, start: number): PathStream {
    for (const result of frames) {
      if (!result || 'end' in result) {
        yield result
        continue
      }
      const { interface: name, checkSource, vrf: arrivalVrf, ...path } = result
      const refusal = checkSource?.(packet.source)
      if (refusal) {
        yield { ...path, end: refusal }
        continue
      }
      const vrf = arrivalVrf ?? this.network.links(getLastHop(path).hostname).get(name)!.vrf
      yield* this.crossPorts(path, packet, start, (next, passed) =>
        this.route(vrf, next, updateLastHop(passed, { inRouterIf: name, inVrf: vrf }), name),
      )
    }
  }

  private forward(
    at: RoutingPoint,
    prefix: string,
    nextHop: Nexthop | undefined,
    packet: Packet,
    path: PartialPath,
    stage: FilterStage,
  ): PathStream {
    const out =
      nextHop?.encap === undefined ? this.network.links(at.hostname).get(nextHop?.interface ?? '') : undefined
    const exit = nextHop?.overlay ? this.findOverlayExit(at, nextHop.overlay.vni) : out
    const routing = exit && {
      route: prefix,
      via: nextHop!.gateway ?? null,
      outRouterIf: exit.name,
      outVrf: exit.vrf,
    }
    // At a tunnel's ingress node, the hop shows the routing of the inner packet.
    const routed = routing && getLastHop(path).outTunnel === null ? updateLastHop(path, routing) : path
    const isSender = !this.isOuter && path.hops.length === 1
    const next = isSender && nextHop?.hopLimit ? { ...routed, hopLimit: nextHop.hopLimit } : routed
    const isLeak = out?.type === 'vrf'
    const bound = packet.source === UNBOUND_SOURCE && !isLeak ? this.bindSource(at, nextHop, packet) : packet
    const filter = stage === 'done' ? undefined : this.network.getFilter(at.hostname)
    const egress = { interface: isLeak ? undefined : nextHop?.interface, gateway: nextHop?.gateway }
    const readTtl = filter && this.createTtlReader(filter, packet, next)
    const steps = stage === 'send' ? filter?.send(at, bound, egress, readTtl) : undefined
    const toPath = (step: FilterStep | undefined) => (step?.isRerouted ? path : next)
    return applySteps(steps, bound, toPath, (sent, passed, step) => {
      // With a new mark, the node looks up the same destination again, which is not a loop.
      if (step?.isRerouted)
        return this[sent.destination === packet.destination ? 'followRoute' : 'lookUp'](
          at,
          sent,
          passed,
          'transmit',
        )
      return applySteps(filter?.transmit(at, sent, egress, readTtl), sent, passed, (leaving, left) =>
        // A VRF's device routes a leaked packet as if the node had sent it.
        isLeak
          ? this.lookUp({ hostname: at.hostname, vrf: out.name }, leaving, left, 'done')
          : this.followAll(
              this.sender.send(nextHop, leaving.destination, left),
              leaving,
              left.hops.length - 1,
            ),
      )
    })
  }

  private createTtlReader(filter: NodeFilter, packet: Packet, path: PartialPath): TtlReader {
    return () =>
      this.isOuter || filter.maySetTtl(packet.source, packet.destination)
        ? undefined
        : findRemainingTtl(this.network, path, packet)
  }

  private findOverlayExit({ hostname, vrf }: RoutingPoint, vni: number) {
    const routed = findRoutedVni(this.network, hostname, (mapping) => mapping.vni === vni)
    const name = routed?.routerInterface ?? this.network.listPolledVnis(hostname)[0]?.interface
    return name === undefined ? undefined : { name, vrf: routed?.vrf ?? vrf }
  }

  private bindSource(at: RoutingPoint, nextHop: Nexthop | undefined, packet: Packet): Packet {
    const target = nextHop?.gateway ?? packet.destination
    const version = getIpVersion(packet.destination)
    const [source, ...others] = listSourceAddresses(this.network, at, version, nextHop?.interface, target)
    return { ...packet, source: others.length === 0 ? source : undefined }
  }
}

type Continuation = (packet: Packet, path: PartialPath, step: FilterStep | undefined) => PathStream

/** Ends the path where a filter drops the packet. Otherwise it continues with what the filter made of it. */
function* applySteps(
  steps: readonly FilterStep[] | undefined,
  before: Packet,
  start: PartialPath | ((step: FilterStep | undefined) => PartialPath),
  proceed: Continuation,
): PathStream {
  const apply = (step: FilterStep | undefined) =>
    applyStep(step, before, typeof start === 'function' ? start(step) : start, proceed)
  const guess = steps?.find((step) => step.guess)?.guess
  if (guess) yield* followEither(steps!.map(apply), before, untraceableReasons.create('nat-unknown', guess))
  else for (const step of steps ?? [undefined]) yield* apply(step)
}

/** Follows the branches of an undecided rule. A drop stands only if each branch has one. */
function* followEither(
  branches: readonly PathStream[],
  packet: Packet,
  doubt: UntraceableReason,
): PathStream {
  const drops: TracePath[][] = []
  for (const branch of branches) {
    drops.push([])
    for (const path of branch)
      if (path?.end.verdict === 'dropped') drops.at(-1)!.push(path)
      else yield path
  }
  const isCertain = isEveryPacket(packet) || drops.every(({ length }) => length > 0)
  for (const path of drops.flat()) yield isCertain ? path : markUntraceable(path, doubt)
}

/** The real packet may have other addresses, so a drop proves nothing. */
function* doubtDrops(paths: PathStream, rule: NodeRule): PathStream {
  const reason = untraceableReasons.create('nat-unknown', rule)
  for (const path of paths) yield path?.end.verdict === 'dropped' ? markUntraceable(path, reason) : path
}

/** V8 builds a new prototype for each generator function in a closure, so none is declared per packet. */
function* applyStep(
  step: FilterStep | undefined,
  before: Packet,
  path: PartialPath,
  proceed: Continuation,
): PathStream {
  const packet = step?.packet ?? before
  const next = { ...(step?.warnings.reduce(addPathWarning, path) ?? path), packet }
  if (step?.stop) return yield { ...next, end: step.stop }
  const doubt = before.doubts?.destination ? undefined : packet.doubts?.destination
  yield* doubt ? doubtDrops(proceed(packet, next, step), doubt) : proceed(packet, next, step)
}

function* yieldPath(path: TracePath): PathStream {
  yield path
}
