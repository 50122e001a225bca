import { addressTable } from '../../tables/l3/address.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import type { PortRef } from '../cabling/ports.ts'
import { sendToGateway } from '../forwarding/host-access.ts'
import { NextHopSender } from '../forwarding/next-hop.ts'
import { getIpVersion, type RoutingPoint } from '../forwarding/packet.ts'
import { getLastHop, type PartialPath, startPath } from '../forwarding/path.ts'
import { findGap, toUnknown, untraceableReasons } from '../forwarding/path-outcomes.ts'
import { listFilteredPorts, markTunneledCables } from '../forwarding/port-filters.ts'
import { listVniExits } from '../forwarding/routed-vnis.ts'
import { getFact, getTraits, identifyStop } from '../forwarding/stop-traits.ts'
import type { Underlay } from '../forwarding/vxlan-tunnel.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { Subscription } from '../memo/memo.ts'
import {
  type Edge,
  type FlowEnd,
  type FlowStop,
  type GraphNode,
  type HopArrival,
  type HopLeg,
  NO_LEGS,
  State,
} from './elements.ts'
import type { NodeIndex } from './node-index.ts'

/** A node can report bridges and tunnels that multiply the paths of one hop without bound. */
const MAX_STEPS_PER_HOP = 20_000

export interface HopQuery {
  /** Undefined for the hop through an L3 VNI that all VTEPs share. */
  readonly node: GraphNode | undefined
  readonly nextHop: Nexthop | undefined
  readonly version: 4 | 6
  /** Set if the hop leads elsewhere for other addresses. */
  readonly ip?: string | undefined
  readonly vni?: number
  /** Set for the frames that the host `ip` sends into the interface of `nextHop`. */
  readonly isFromHost?: true
}

interface Hop {
  readonly query: HopQuery
  readonly edges: readonly Edge[]
  /** The settings of the far end that no edge shows. */
  readonly settings: string
}

const formatKey = ({ node, nextHop, version, ip, vni, isFromHost }: HopQuery) =>
  `${isFromHost ? '<' : ''}${node?.hostname ?? vni} ${ip ?? version} ${nextHop?.interface} ${nextHop?.gateway} ${nextHop?.encap}${nextHop?.hopLimit ?? ''}${nextHop?.overlay ? JSON.stringify(nextHop.overlay) : ''}`

/** Resolves next hops into edges with the trace's L2 model, and keeps them until what they read changes. */
export class HopCache {
  private readonly nodes: NodeIndex
  private readonly underlay: Underlay
  private readonly hops = new Map<string, Subscription<Hop>>()
  /** The hops of which an input has changed. They stay in use until `refresh`. */
  private readonly outdated: Hop[] = []
  private readonly senders = new IdentityCache<object, NextHopSender>()

  constructor(nodes: NodeIndex, underlay: Underlay) {
    this.nodes = nodes
    this.underlay = markTunneledCables(underlay)
  }

  /** True if a next hop leads to the same place for all destinations. WireGuard ignores the gateway. */
  isFixed(node: GraphNode, nextHop: Nexthop | undefined): boolean {
    if (nextHop?.gateway === undefined) return false
    return !this.nodes.getFacts(node).wireguardInterfaces.has(nextHop.interface)
  }

  listEdges(node: GraphNode, nextHop: Nexthop | undefined, ip: string): readonly Edge[] {
    return this.get({
      node,
      nextHop,
      version: getIpVersion(ip),
      ip: this.isFixed(node, nextHop) ? undefined : ip,
    })
  }

  /** Returns none unless the gateway is a VTEP that routes the VNI. */
  listVniEdges(nextHop: Nexthop, vni: number, version: 4 | 6): readonly Edge[] {
    return this.get({ node: undefined, nextHop, version, vni })
  }

  /** Lists the distinct places where a next hop ends. */
  resolve({ hostname }: RoutingPoint, nextHop: Nexthop, ip: string): (HopArrival | FlowStop)[] {
    const edges = this.listEdges(this.nodes.getNode(hostname), nextHop, ip)
    if (edges.length === 1) return [edges[0]!.arrival ?? (edges[0]!.to as FlowStop)]
    return [
      ...new Map(edges.map((edge) => [describeTarget(edge), edge.arrival ?? (edge.to as FlowStop)])).values(),
    ]
  }

  /** Returns where the frames of a host without an agent die on their way to its gateway, if they all do. */
  findAccessDrop(ip: string, ports: readonly PortRef[]): FlowStop | undefined {
    const ends = ports.flatMap(({ hostname, interface: name }) => {
      const node = this.nodes.getNode(hostname)
      const nextHop = { interface: name, isDead: false, isForTos: false }
      return this.get({ node, nextHop, version: getIpVersion(ip), ip, isFromHost: true }).map(({ to }) => to)
    })
    const isDrop = (end: Edge['to']): end is FlowStop =>
      !(end instanceof State) &&
      end.stop !== undefined &&
      (end.stop.verdict === 'dropped' || getTraits(end.stop).isProbableLoss === true)
    return ends.every(isDrop) && ends[0] ? { ...ends[0], isBeforeGateway: true } : undefined
  }

  get hasOutdatedHops(): boolean {
    return this.outdated.length > 0
  }

  /** Resolves the outdated hops again, and returns those that now lead elsewhere. */
  refresh(): HopQuery[] {
    // All go first, because a tunnel's hop is resolved over others.
    const outdated = this.outdated.splice(0).filter(({ query }) => this.delete(formatKey(query)))
    return outdated.flatMap((before) => {
      const key = formatKey(before.query)
      const after = this.keep(key, () => {
        const hop = this.follow(before.query)
        // Decisions keep their edges. What a tunnel accepts is a function, which cannot be compared.
        const isGated = hop.edges.some(({ arrival }) => arrival?.checkSource)
        return !isGated && describeHop(hop) === describeHop(before) ? before : hop
      })
      if (after === before) return []
      // No route may need it any more.
      this.delete(key)
      return before.query
    })
  }

  /** Drops the hops that were resolved for just one of these addresses. */
  forget(ips: ReadonlySet<string>): void {
    for (const [key, { value }] of this.hops)
      if (value.query.ip !== undefined && ips.has(value.query.ip)) this.delete(key)
  }

  private get(query: HopQuery): readonly Edge[] {
    return this.keep(formatKey(query), () => this.follow(query)).edges
  }

  private keep(key: string, follow: () => Hop): Hop {
    const known = this.hops.get(key)
    if (known) return known.value
    const subscription = new Subscription(follow, this.outdated)
    // A tunnel whose underlay leads back into it has resolved the same hop meanwhile.
    this.delete(key)
    this.hops.set(key, subscription)
    return subscription.value
  }

  private delete(key: string): boolean {
    this.hops.get(key)?.cancel()
    return this.hops.delete(key)
  }

  private follow(query: HopQuery): Hop {
    const found = query.node ? this.send(query.node.hostname, query) : this.crossVni(query)
    // The order of an agent's rows must not show in the results.
    const edges =
      found.length < 2
        ? found
        : [...new Map(found.map((edge) => [describeEdge(edge), edge]))]
            .sort(([a], [b]) => (a < b ? -1 : 1))
            .map(([, edge]) => edge)
    return { query, edges, settings: edges.map(({ arrival }) => this.describeValidation(arrival)).join('') }
  }

  private crossVni({ nextHop, version, vni }: HopQuery): Edge[] {
    const ip = nextHop!.gateway!.replace(/^::ffff:(?=\d+\.)/, '')
    return listVniExits(this.nodes.network, ip, vni!).map((arrival) => ({
      nextHop,
      legs: NO_LEGS,
      to: this.nodes.getState(arrival, version),
      arrival,
      vtep: { hostname: arrival.hostname, ip },
    }))
  }

  private send(from: string, { nextHop, version, ip = nextHop!.gateway!, isFromHost }: HopQuery): Edge[] {
    const { network } = this.nodes
    const toEdge = (
      legs: readonly HopLeg[],
      to: Edge['to'],
      arrival?: HopArrival,
      ports?: Edge['ports'],
    ): Edge => ({
      nextHop,
      legs,
      to,
      arrival,
      ports: ports?.length ? ports : undefined,
      vtep: undefined,
    })
    const blocker = network.findRoutingBlocker('', from)
    if (blocker) return [toEdge(NO_LEGS, { hostname: from, stop: toUnknown(blocker) })]
    const out = nextHop?.encap === undefined ? network.links(from).get(nextHop?.interface ?? '') : undefined
    if (out?.type === 'vrf') {
      const arrival = { hostname: from, vrf: out.name }
      return [toEdge(NO_LEGS, this.nodes.getState(arrival, version), arrival)]
    }
    const edges: Edge[] = []
    let steps = 0
    const sender = this.senders.get(network, () => new NextHopSender(network, this.underlay))
    const paths = isFromHost
      ? sendToGateway(network, sender, { hostname: from, interface: nextHop!.interface }, ip)
      : sender.send(nextHop, ip, startPath(from))
    for (const path of paths) {
      if (++steps > MAX_STEPS_PER_HOP) {
        const stop = toUnknown(untraceableReasons.create('not-read', { hostname: from }))
        return [toEdge(NO_LEGS, { hostname: from, stop })]
      }
      if (!path) continue
      const { hostname } = getLastHop(path)
      // A frame that arrives may still be refused, and then has both an interface and an end.
      const end = 'end' in path ? path.end : undefined
      const gap = findGap(path)
      if (gap && end?.verdict !== 'dropped') {
        const stop = toUnknown(untraceableReasons.create('no-agent', { hostname: gap.device }))
        edges.push(toEdge(listLegs(path), { hostname: gap.hostname, stop: { ...stop, isLinkGap: true } }))
      }
      if (end && end.verdict !== 'delivered')
        edges.push(
          toEdge(
            listLegs(path),
            { hostname, stop: end },
            undefined,
            end.exit && listFilteredPorts(network, path, 0),
          ),
        )
      else if ('interface' in path) {
        const vrf = path.vrf ?? network.links(hostname).get(path.interface)!.vrf
        const at = { hostname, vrf, ingress: path.interface }
        const ports = listFilteredPorts(network, path, 0)
        const mayValidate = version === 4 && !network.findRoutingBlocker('', hostname)
        const arrival = {
          ...at,
          checkSource: path.checkSource,
          validatesSources: mayValidate && network.getRouter(hostname).validatesSources(at),
        }
        edges.push(toEdge(listLegs(path), this.nodes.getState(at, version), arrival, ports))
      }
    }
    // The copies of a flooded frame can all end without a verdict.
    if (edges.length > 0) return edges
    const stop = toUnknown(
      untraceableReasons.create('not-followed', { hostname: from, way: `${nextHop?.interface}` }),
    )
    return [toEdge(NO_LEGS, { hostname: from, stop })]
  }

  private describeValidation(arrival: HopArrival | undefined): string {
    if (!arrival?.validatesSources) return ''
    const { network } = this.nodes
    const { hostname, ingress = '' } = arrival
    const addresses = network.findRows(addressTable, hostname, 'interface', ingress)
    const hasIpv4 = addresses.some(({ address }) => !String(address).includes(':'))
    return `${network.settings.get(hostname, ingress).rpFilter}${Number(hasIpv4)}`
  }
}

function listLegs({ hops, tunnels }: PartialPath): HopLeg[] {
  return hops.flatMap(({ hostname: from, outPort }, i) => {
    const next = hops[i + 1]
    if (outPort === null && (!next || next.hostname === from)) return []
    const found = outPort === null ? tunnels.find(({ hopIndex }) => hopIndex === i) : undefined
    const tunnel = found && { source: found.source, destination: found.destination }
    return {
      from,
      outPort,
      to: next?.hostname,
      inPort: next?.inPort ?? null,
      inVlan: next?.inVlan ?? null,
      tunnel,
    }
  })
}

/** Leaves out the age of stale data. */
export function describeStop({ hostname, stop }: FlowEnd): string {
  if (!stop) return hostname
  return `${hostname} ${stop.reason.code === 'not-current' ? getFact(stop, 'hostname') : identifyStop(stop)}`
}

function describeTarget({ to, arrival, ports }: Edge): string {
  const target = to instanceof State ? `${to.node.hostname} ${arrival!.ingress} ${to.key}` : describeStop(to)
  return ports ? `${target} ${JSON.stringify(ports.map((port) => ({ ...port, hopIndex: 0 })))}` : target
}

const describeEdge = (edge: Edge) => `${describeTarget(edge)} ${JSON.stringify(edge.legs)}`

const describeHop = ({ edges, settings }: Hop) => `${edges.map(describeEdge).join('\n')} ${settings}`
