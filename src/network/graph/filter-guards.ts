import type { Nexthop } from '../../tables/l3/route.ts'
import { parsePrefix } from '../../text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import { chainSteps, type FilterStep, type NodeFilter } from '../forwarding/node-filter.ts'
import type { Packet, RoutingPoint } from '../forwarding/packet.ts'
import { getLastHop, startPath } from '../forwarding/path.ts'
import { toUnknown, untraceableReasons } from '../forwarding/path-outcomes.ts'
import { crossPorts, type FilteredPort } from '../forwarding/port-filters.ts'
import type { FlowEndpoint } from './endpoints.ts'
import type { FlowEnd } from './hop-cache.ts'
import { SourceSet } from './source-set.ts'

/** Adds the sources that a filter drops or translates to `ends`, and returns those that pass unchanged. */
export type Guard = (packet: Packet, sources: SourceSet, ends: Map<FlowEnd, SourceSet>) => SourceSet

/** Bounds the paths that are followed after one translation. */
const MAX_TRACE_STEPS = 20_000

/**
 * Applies packet filters to the solver's sets of sources. Sources that no address in a node's rules tells
 * apart are evaluated once. The graph of a destination does not hold for a translated packet, so that is
 * traced.
 */
export class FilterGuards {
  private readonly network: ForwardingView
  private readonly sources: readonly FlowEndpoint[]
  private readonly classes = new Map<string, readonly SourceSet[]>()
  private addresses: readonly bigint[] | undefined

  constructor(network: ForwardingView, sources: readonly FlowEndpoint[]) {
    this.network = network
    this.sources = sources
  }

  guardArrival(filter: NodeFilter, at: RoutingPoint): Guard | undefined {
    if (at.ingress === undefined || !hasHook(filter, 'ingress', 'prerouting')) return undefined
    return this.createGuard(filter, at, (packet) => filter.receive(at, packet))
  }

  guardDelivery(filter: NodeFilter, at: RoutingPoint): Guard | undefined {
    if (at.ingress === undefined || !hasHook(filter, 'input')) return undefined
    return this.createGuard(filter, at, (packet) => filter.deliver(at, packet))
  }

  guardDeparture(filter: NodeFilter, at: RoutingPoint, nextHop: Nexthop | undefined): Guard | undefined {
    const isSender = at.ingress === undefined
    if (!hasHook(filter, isSender ? 'output' : 'forward', 'postrouting', 'egress')) return undefined
    const isLeak = this.network.links(at.hostname).get(nextHop?.interface ?? '')?.type === 'vrf'
    const egress = { interface: isLeak ? undefined : nextHop?.interface, gateway: nextHop?.gateway }
    const transmit = (packet: Packet) => filter.transmit(at, packet, egress)
    if (!isSender) return this.createGuard(filter, at, transmit)
    const guard = this.createGuard(filter, at, (packet) =>
      chainSteps(filter.send(at, packet, egress), transmit),
    )
    // The others come from another VRF, and have passed the filters there.
    const own = SourceSet.of(this.sources, ({ hostname, vrf }) => hostname === at.hostname && vrf === at.vrf)
    return (packet, sources, ends) =>
      sources.subtract(own).addAll(guard(packet, sources.intersect(own), ends))
  }

  guardPorts(ports: readonly FilteredPort[] = []): Guard[] {
    return ports.map((port) =>
      this.createGuard(
        this.network.getFilter(port.hostname)!,
        { hostname: port.hostname, vrf: 'default' },
        (packet) => crossPorts(this.network, [port], packet),
      ),
    )
  }

  private createGuard(filter: NodeFilter, at: RoutingPoint, run: (packet: Packet) => FilterStep): Guard {
    return (packet, sources, ends) => {
      let passing = sources
      for (const all of sources.findFirst() === undefined ? [] : this.classify(filter)) {
        const members = sources.intersect(all)
        const first = members.findFirst()
        if (first === undefined) continue
        const sent = { ...packet, source: this.sources[first]!.ip }
        const { stop, packet: after } = run(sent)
        const isTranslated = after.translations !== undefined && !after.doubts?.destination
        if (!stop && !isTranslated) continue
        passing = passing.subtract(members)
        if (stop) ends.set({ hostname: at.hostname, stop }, members)
        else if (after.source !== sent.source) this.trace(at, sent, members, ends)
        else
          for (const [i, { ip }] of this.sources.entries())
            if (members.has(i))
              this.trace(
                at,
                { ...packet, source: ip },
                SourceSet.of(this.sources, (_, j) => j === i),
                ends,
              )
      }
      return passing
    }
  }

  private trace(at: RoutingPoint, packet: Packet, members: SourceSet, ends: Map<FlowEnd, SourceSet>): void {
    const found = new Map<string, FlowEnd>()
    let steps = 0
    for (const path of new L3Forwarder(this.network).route(
      at.vrf,
      packet,
      startPath(at.hostname),
      at.ingress,
    )) {
      if (++steps > MAX_TRACE_STEPS) {
        const stop = toUnknown(untraceableReasons.create('not-read', { hostname: at.hostname }))
        found.set('', { hostname: at.hostname, stop })
        break
      }
      if (!path) continue
      const { hostname } = getLastHop(path)
      if (path.end.verdict === 'delivered') found.set(hostname, { hostname, isTranslated: true })
      else found.set(path.end.reason.sentence, { hostname, stop: path.end })
    }
    for (const [, end] of [...found].sort(([a], [b]) => (a < b ? -1 : 1))) ends.set(end, members.clone())
  }

  private classify({ ruleset: { addressBounds, addressKey } }: NodeFilter): readonly SourceSet[] {
    if (!this.classes.has(addressKey)) {
      this.addresses ??= this.sources.map(({ ip }) => parsePrefix(ip)!.bits)
      const groups = new Map<number, SourceSet>()
      for (const [i, address] of this.addresses.entries()) {
        const position = addressBounds.findIndex((bound) => bound > address)
        if (!groups.has(position)) groups.set(position, new SourceSet(this.sources.length))
        groups.get(position)!.add(i)
      }
      this.classes.set(addressKey, [...groups.values()])
    }
    return this.classes.get(addressKey)!
  }
}

const hasHook = ({ ruleset }: NodeFilter, ...hooks: readonly string[]) =>
  hooks.some((hook) => ruleset.hooks.has(hook))
