import { addressTable } from '../../tables/l3/address.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { SourceCheck } from '../forwarding/ip-tunnel.ts'
import { NextHopSender } from '../forwarding/next-hop.ts'
import type { RoutingPoint } from '../forwarding/packet.ts'
import { getLastHop, type PartialPath, type PathStop, startPath } from '../forwarding/path.ts'
import { toUnknown, untraceableReasons } from '../forwarding/path-outcomes.ts'
import { type FilteredPort, listFilteredPorts, markTunneledCables } from '../forwarding/port-filters.ts'
import type { Underlay } from '../forwarding/vxlan-tunnel.ts'
import { type HopLeg, listLegs } from './hop-legs.ts'
import type { InputRecorder, TrackedCache } from './tracked-cache.ts'

/** Where packets end: `stop` is undefined if they are delivered. */
export interface FlowEnd {
  readonly hostname: string
  readonly stop?: PathStop
  /** Set if they are delivered after NAT. */
  readonly isTranslated?: true
}

export type FlowStop = Required<Pick<FlowEnd, 'hostname' | 'stop'>>

/** One L3 hop leads to the next routing decision, or to an end. */
export type HopResult = HopArrival | FlowStop

export interface HopArrival extends RoutingPoint {
  readonly checkSource?: SourceCheck | undefined
  /** The ports with packet filters on the way there. */
  readonly ports?: readonly FilteredPort[]
}

/** One of the paths to a result. */
interface HopWay {
  readonly legs: readonly HopLeg[]
  readonly result: HopResult
}

/** A node can report bridges and tunnels that multiply the paths of one hop without bound. */
const MAX_STEPS_PER_HOP = 20_000

/** The results of one next hop to a gateway. */
export interface GatewayHop {
  readonly hostname: string
  readonly nextHop: Nexthop
  readonly results: readonly HopResult[]
  readonly ways: readonly HopWay[]
  /** Equal for results that send every packet the same way. */
  readonly fingerprint: string
}

/**
 * Resolves next hops with the trace's L2 model. A gateway is resolved once, for all destinations, which do
 * not depend on what it read: `PathModel` discards them if its results change.
 */
export class HopCache {
  private readonly network: ForwardingView
  private readonly sender: NextHopSender
  private readonly recorder: InputRecorder
  private readonly gateways: TrackedCache<GatewayHop>
  private readonly wireguardInterfaces = new Map<string, ReadonlySet<unknown>>()

  constructor(
    network: ForwardingView,
    underlay: Underlay,
    recorder: InputRecorder,
    gateways: TrackedCache<GatewayHop>,
  ) {
    this.network = network
    this.sender = new NextHopSender(network, markTunneledCables(underlay))
    this.recorder = recorder
    this.gateways = gateways
  }

  resolve(at: RoutingPoint, nextHop: Nexthop | undefined, destination: string): readonly HopResult[] {
    const { hostname } = at
    if (!this.isFixed(hostname, nextHop)) return this.follow(hostname, nextHop, destination).results
    return this.resolveGateway(hostname, nextHop!).results
  }

  /** Like `resolve`, with the cables and tunnels on the path. */
  listWays(hostname: string, nextHop: Nexthop | undefined, destination: string): readonly HopWay[] {
    if (!this.isFixed(hostname, nextHop)) return this.follow(hostname, nextHop, destination).ways
    return this.resolveGateway(hostname, nextHop!).ways
  }

  /** True if a next hop leads to the same place for all destinations. WireGuard ignores the gateway. */
  isFixed(hostname: string, nextHop: Nexthop | undefined): boolean {
    if (nextHop?.gateway === undefined) return false
    return !this.listWireguardInterfaces(hostname).has(nextHop.interface)
  }

  private listWireguardInterfaces(hostname: string): ReadonlySet<unknown> {
    let names = this.wireguardInterfaces.get(hostname)
    if (!names) {
      // They are part of the node's routing description.
      const rows = this.recorder.isolate(() => this.network.rowsIfKnown(wireguardTable, hostname))
      names = new Set(rows.map((row) => row.interface))
      this.wireguardInterfaces.set(hostname, names)
    }
    return names
  }

  resolveGateway(hostname: string, nextHop: Nexthop): GatewayHop {
    const key = `${hostname} ${nextHop.gateway} ${nextHop.interface} ${nextHop.encap}`
    const compute = (): GatewayHop => {
      const { results, ways } = this.follow(hostname, nextHop, nextHop.gateway!)
      return {
        hostname,
        nextHop,
        results,
        ways,
        fingerprint: results.map((result) => this.describe(result)).join('\n'),
      }
    }
    return this.recorder.isolate(() => this.gateways.get(key, compute))
  }

  /** Includes the settings with which the solver receives a packet. It leaves out the age of stale data. */
  private describe(result: HopResult): string {
    const { network } = this
    const { hostname } = result
    if ('stop' in result) {
      const { code, sentence } = result.stop.reason
      return `${hostname} ${code === 'not-current' ? sentence.split(':')[0] : sentence}`
    }
    const { vrf, ingress = '' } = result
    const { ipv4Forwarding, ipv6Forwarding, rpFilter } = network.settings.get(hostname, ingress)
    const addresses = rpFilter ? network.findRows(addressTable, hostname, 'interface', ingress) : []
    const hasIpv4 = addresses.some(({ address }) => !String(address).includes(':'))
    return `${hostname} ${vrf} ${ingress} ${ipv4Forwarding} ${ipv6Forwarding} ${rpFilter} ${hasIpv4} ${formatPorts(result.ports)}`
  }

  private follow(
    from: string,
    nextHop: Nexthop | undefined,
    destination: string,
  ): Pick<GatewayHop, 'results' | 'ways'> {
    const endAt = (result: HopResult) => ({ results: [result], ways: [{ legs: [], result }] })
    const out =
      nextHop?.encap === undefined ? this.network.links(from).get(nextHop?.interface ?? '') : undefined
    if (out?.type === 'vrf') return endAt({ hostname: from, vrf: out.name })
    const results = new Map<string, HopResult>()
    const ways: HopWay[] = []
    const add = (key: string, result: HopResult, path: PartialPath) => {
      results.set(key, result)
      ways.push({ legs: listLegs(path), result })
    }
    let steps = 0
    for (const path of this.sender.send(nextHop, destination, startPath(from))) {
      if (++steps > MAX_STEPS_PER_HOP)
        return endAt({
          hostname: from,
          stop: toUnknown(untraceableReasons.create('not-read', { hostname: from })),
        })
      if (!path) continue
      const { hostname } = getLastHop(path)
      // A frame that arrives may still be refused, and then has both an interface and an end.
      const end = 'end' in path ? path.end : undefined
      if (end && end.verdict !== 'delivered') add(end.reason.sentence, { hostname, stop: end }, path)
      else if ('interface' in path) {
        const vrf = path.vrf ?? this.network.links(hostname).get(path.interface)!.vrf
        const ports = listFilteredPorts(this.network, path, 0)
        const arrival = {
          hostname,
          vrf,
          ingress: path.interface,
          checkSource: path.checkSource,
          ...(ports.length > 0 && { ports }),
        }
        add(`${hostname} ${path.interface}${path.vrf ?? ''}${formatPorts(ports)}`, arrival, path)
      }
    }
    // The order of an agent's rows must not show in the results.
    return { results: [...results].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, result]) => result), ways }
  }
}

const formatPorts = (ports: readonly FilteredPort[] = []) =>
  ports.map(({ hostname, hook, port }) => ` ${hostname} ${hook} ${port}`).join('')
