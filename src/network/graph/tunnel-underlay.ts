import type { TraceInterface } from '../cabling/ports.ts'
import { isHandedOver } from '../forwarding/gaps.ts'
import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import { getIpVersion, type Packet } from '../forwarding/packet.ts'
import { appendHop, getLastHop, type PartialPath, type PathStream } from '../forwarding/path.ts'
import { markDelivered } from '../forwarding/path-outcomes.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { Input, ignoreReads } from '../memo/memo.ts'
import type { FlowEnd } from './elements.ts'
import type { FlowContext } from './flow.ts'
import type { FlowOutcome } from './flow-outcome.ts'
import type { FlowSolver } from './flow-solver.ts'
import { describeStop } from './hop-cache.ts'
import type { NodeFacts } from './node-index.ts'
import { PING, toUdpKind } from './packet-kinds.ts'

/** No underlay has this many hops, so a tunnel with such a TTL needs no hop count. */
const AMPLE_TTL = 16

interface UnderlayContext extends FlowContext {
  /** Returns the solver whose sources are the VTEPs. */
  getVtepSolver(version: 4 | 6): FlowSolver
}

interface UsedTunnel {
  readonly hostname: string
  readonly source: string
  /** How its outer packets end, and the input that stands for that. */
  readonly text: string
  readonly input: Input
}

/** The tunnels to one address and port that hops have used. */
interface UsedTunnels {
  readonly destination: string
  readonly udpPort: number | undefined
  outcome: FlowOutcome
  readonly tunnels: Map<string, UsedTunnel>
}

/** Routes the outer packets of all tunnels to a VTEP once, instead of once per frame and ECMP path. */
export class TunnelUnderlay {
  private readonly context: UnderlayContext
  private readonly used = new Map<string, UsedTunnels>()
  private readonly marking = new IdentityCache<NodeFacts, Map<string, boolean>>()
  /** An underlay may itself lead into a tunnel. */
  private isBusy = false

  constructor(context: UnderlayContext) {
    this.context = context
  }

  *route(vrf: string, packet: Packet, path: PartialPath, ttl = AMPLE_TTL): PathStream {
    const { context } = this
    const { source = '', destination, udpPort } = packet
    const { hostname } = getLastHop(path)
    const isPlain = !packet.transport && ttl >= AMPLE_TTL && !this.isBusy && !this.mayBeMarked(packet)
    const index = isPlain
      ? context.getVtepSolver(getIpVersion(source)).list.findSource(hostname, source)
      : undefined
    if (index === undefined || context.getGraph(destination).isBusy)
      return yield* new L3Forwarder(context.nodes.network, true).route(vrf, packet, path)
    const key = `${destination} ${udpPort}`
    const outcome = this.solve(destination, udpPort)
    const used: UsedTunnels = this.used.get(key) ?? { destination, udpPort, outcome, tunnels: new Map() }
    const sender = `${hostname} ${source}`
    const ends = listEnds(outcome, index)
    // `markChangedTunnels` has yet to compare the others with a newer outcome.
    if (!used.tunnels.has(sender))
      used.tunnels.set(sender, { hostname, source, text: describeEnds(ends), input: new Input() })
    this.used.set(key, used)
    used.tunnels.get(sender)!.input.markRead()
    if (ends.some(({ stop }) => isHandedOver(stop)))
      return yield* new L3Forwarder(context.nodes.network, true).route(vrf, packet, path)
    for (const { hostname: last, stop } of ends) {
      const ended = appendHop(path, { hostname: last, inPort: null, inVlan: null })
      yield stop ? { ...ended, end: stop } : markDelivered(ended, 'lo')
    }
  }

  /** Outdates the hops through the tunnels that now end in another way. */
  markChangedTunnels(): void {
    for (const [key, used] of [...this.used]) {
      const outcome = this.solve(used.destination, used.udpPort)
      if (outcome === used.outcome) continue
      used.outcome = outcome
      const solver = this.context.getVtepSolver(getIpVersion(used.destination))
      for (const [sender, { hostname, source, text, input }] of used.tunnels) {
        const index = solver.list.findSource(hostname, source)
        if (index !== undefined && describeEnds(listEnds(outcome, index)) === text) continue
        used.tunnels.delete(sender)
        input.markChanged()
      }
      if (used.tunnels.size === 0) this.used.delete(key)
    }
  }

  /** True if the far end may mark the outer packet. The graph does not keep that mark for the inner one. */
  private mayBeMarked({ destination, udpPort = 0 }: Packet): boolean {
    const { nodes } = this.context
    return nodes.listOwners(destination).some((node) => {
      const facts = nodes.getFacts(node)
      const { hostname } = node
      const key = `${destination} ${udpPort}`
      if (!facts.ruleset?.setsMarks) return false
      node.rows.markRead()
      const known = this.marking.get(facts, () => new Map())
      const isMarkedOn = ({ name, vrf }: TraceInterface) => {
        const place = { at: { hostname, vrf, ingress: name } }
        const outer = { source: undefined, destination, udpPort }
        return nodes.network.getFilter(hostname)?.run(['ingress', 'prerouting', 'input'], place, outer).packet
          .nodeMark
      }
      if (!known.has(key)) known.set(key, nodes.network.links(hostname).values().some(isMarkedOn))
      return known.get(key)
    })
  }

  private solve(destination: string, udpPort: number | undefined): FlowOutcome {
    const solver = this.context.getVtepSolver(getIpVersion(destination))
    this.isBusy = true
    try {
      const kind = udpPort === undefined ? PING : toUdpKind(udpPort)
      return ignoreReads(() => solver.solve(destination, undefined, kind))
    } finally {
      this.isBusy = false
    }
  }
}

const listEnds = ({ ends }: FlowOutcome, index: number) =>
  [...ends.keys()].filter((end) => ends.get(end)!.has(index))

const describeEnds = (ends: readonly FlowEnd[]) => ends.map(describeStop).sort().join('\n')
