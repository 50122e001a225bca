import type { Nexthop } from '../../tables/l3/route.ts'
import { NextHopSender } from '../forwarding/next-hop.ts'
import type { RoutingPoint } from '../forwarding/packet.ts'
import { getLastHop, type PathStop, startPath } from '../forwarding/path.ts'
import { toUnknown, untraceableReasons } from '../forwarding/path-outcomes.ts'
import type { NetworkSnapshot } from '../forwarding/snapshot.ts'
import type { Underlay } from '../forwarding/vxlan-tunnel.ts'

/** Where packets end: `stop` is undefined if they are delivered. */
export interface FlowEnd {
  readonly hostname: string
  readonly stop?: PathStop
}

/** One L3 hop leads to the next routing decision, or to an end. */
export type HopResult = RoutingPoint | Required<FlowEnd>

/** A node can report bridges and tunnels that multiply the paths of one hop without bound. */
const MAX_STEPS_PER_HOP = 20_000

/** Resolves next hops with the trace's L2 model. A gateway is resolved once, for all destinations. */
export class HopCache {
  private readonly network: NetworkSnapshot
  private readonly sender: NextHopSender
  private readonly byGateway = new Map<string, readonly HopResult[]>()

  constructor(network: NetworkSnapshot, underlay: Underlay) {
    this.network = network
    this.sender = new NextHopSender(network, underlay)
  }

  resolve(at: RoutingPoint, nextHop: Nexthop | undefined, destination: string): readonly HopResult[] {
    const { hostname } = at
    const out =
      nextHop?.encap === undefined ? this.network.links(hostname).get(nextHop?.interface ?? '') : undefined
    if (out?.type === 'vrf') return [{ hostname, vrf: out.name }]
    if (nextHop?.gateway === undefined) return this.follow(hostname, nextHop, destination)
    const key = `${hostname} ${nextHop.gateway} ${nextHop.interface} ${nextHop.encap}`
    const results = this.byGateway.get(key) ?? this.follow(hostname, nextHop, destination)
    this.byGateway.set(key, results)
    return results
  }

  private follow(from: string, nextHop: Nexthop | undefined, destination: string): HopResult[] {
    const results = new Map<string, HopResult>()
    let steps = 0
    for (const path of this.sender.send(nextHop, destination, startPath(from))) {
      if (++steps > MAX_STEPS_PER_HOP)
        return [
          { hostname: from, stop: toUnknown(untraceableReasons.create('not-read', { hostname: from })) },
        ]
      if (!path) continue
      const { hostname } = getLastHop(path)
      if ('interface' in path) {
        const { vrf } = this.network.links(hostname).get(path.interface)!
        results.set(`${hostname} ${path.interface}`, { hostname, vrf, ingress: path.interface })
      } else if (path.end.verdict !== 'delivered')
        results.set(path.end.reason.sentence, { hostname, stop: path.end })
    }
    return [...results.values()]
  }
}
