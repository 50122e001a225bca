import { formatIp, type IpPrefix, isInSubnet, isPrivate, parsePrefix } from '../../../base/text/net/ip.ts'
import { formatService, type IntentRule } from '../../../settings/intent/schema.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import type { PortRef } from '../../cabling/ports.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import { findExitRoute, listExitsTo } from '../../forwarding/gaps.ts'
import { getIpVersion } from '../../forwarding/packet.ts'
import { listSourceAddresses } from '../../forwarding/source-address.ts'
import { resolveTraceSource } from '../../forwarding/start-points.ts'
import { selectTargetAddress } from '../../forwarding/target-host.ts'
import { getEndpointName } from '../../graph/endpoints.ts'
import type { NetworkState } from '../../state/network-state.ts'
import { listAgentlessEndpoints, recallAgentless } from '../agentless-endpoints.ts'
import { Baseline } from '../baseline.ts'
import type { BaselineSource, FlowKey, KubeKey } from '../baseline-keys.ts'
import { RouteHoldings } from '../route-holdings.ts'
import { EntranceIndex, type RuleEntrance } from './entrances.ts'
import { type NodeAddress, NodeAddresses } from './node-addresses.ts'
import { isHostPrefix, type PrefixSample, RoutingBoundaries, SortedPrefixes } from './prefix-samples.ts'
import type { RuleDestination, RuleGap, RuleProblem, RuleSource, RuleTrace } from './rule-parts.ts'
import { isTracedRule, planTraces } from './traced-rules.ts'

export interface RulePlan {
  readonly rule: IntentRule
  readonly sources: readonly RuleSource[]
  readonly destinations: readonly RuleDestination[]
  /** Replaces the destinations of a rule for MAC addresses or a Kubernetes service. */
  readonly traces?: readonly RuleTrace[]
  /** The addresses of the pods behind that service. */
  readonly endpoints?: readonly string[]
  /** Only for `never`. */
  readonly entrances: readonly RuleEntrance[]
  readonly gaps: readonly RuleGap[]
  /** Set for a learned flow, and for that of a Kubernetes service. */
  readonly learned?: FlowKey | KubeKey
  /** Set if the sources are samples of the Internet. */
  readonly isFromOutside?: true
  /** The nodes that have seen those clients, which stand for them in the baseline. */
  readonly witnesses?: readonly BaselineSource[]
}

/** Bounds the work of all rules together. Each destination is solved once for all sources of its rule. */
const MAX_DESTINATIONS = 50_000
const UNSPECIFIED_ADDRESSES = { 4: '0.0.0.0', 6: '::' }
const MANAGEMENT_VRF = 'mgmt'

const listDistinct = (prefixes: readonly IpPrefix[]) => [
  ...new Map(prefixes.map((one) => [`${one.bits}/${one.length}`, one])).values(),
]

/** Turns rules into the sources and destinations to solve. The snapshot must have the routes. */
export class RulePlanner {
  private readonly snapshot: NetworkState
  private readonly network: ForwardingView
  readonly nodes: NodeAddresses
  private readonly holdings: RouteHoldings
  private readonly boundaries: SortedPrefixes
  private readonly discards: SortedPrefixes
  private hosts: SortedPrefixes<RuleSource & IpPrefix> | undefined
  private entrances: EntranceIndex | undefined
  private remainingDestinations = MAX_DESTINATIONS

  constructor(snapshot: NetworkState, network: ForwardingView) {
    this.snapshot = snapshot
    this.network = network
    this.nodes = new NodeAddresses(snapshot, network)
    this.holdings = RouteHoldings.of(snapshot, network)
    this.boundaries = RoutingBoundaries.of(snapshot, network.routes.registry)
    const discards = snapshot.hostnames.flatMap((hostname) => [...this.holdings.listDiscards(hostname)])
    this.discards = new SortedPrefixes([...new Set(discards.map(({ prefix }) => prefix))])
  }

  plan(rule: IntentRule): RulePlan {
    const gaps: RuleGap[] = []
    const items = rule.sources.flatMap((item) => this.resolveSource(rule, item, gaps))
    if (isTracedRule(rule)) {
      const listSources = (resolved: IntentRule, item: string) => this.listSources(resolved, item, gaps)
      const traced = planTraces(this.network, rule, items, listSources)
      return { ...traced, destinations: [], entrances: [], gaps: [...gaps, ...traced.gaps] }
    }
    const named = items.flatMap((item) => this.listSources(rule, item, gaps))
    const destinations: RuleDestination[] = []
    for (const item of rule.targets)
      for (const destination of this.listDestinations(rule, this.resolveTarget(rule, item, items[0]), gaps)) {
        if (this.remainingDestinations-- <= 0) {
          gaps.push({
            item: destination.target,
            reason: `the rules have more than ${MAX_DESTINATIONS} destinations`,
            isLimit: true,
          })
          break
        }
        const isOneWay = rule.kind === 'never' || rule.trace?.isOneWay
        destinations.push(isOneWay ? { ...destination, repliers: [] } : destination)
      }
    const isFromNode = rule.trace && !items.some((item) => parsePrefix(item))
    const sources = isFromNode && destinations[0] ? this.selectTraceSources(named, destinations[0]) : named
    // A host's packets are followed from its gateway, which those to its own subnet do not pass.
    for (const { ip, hostSubnet } of rule.kind === 'never' ? sources : [])
      if (hostSubnet && destinations.some((one) => one.ip !== ip && isInSubnet(hostSubnet, one.ip)))
        gaps.push({ item: ip, reason: `${ip} has no agent, and is in the subnet of a target` })
    const entrances = rule.kind === 'never' ? this.listEntrances(sources, destinations) : []
    return { rule, sources, destinations, entrances, gaps }
  }

  /** Describes one address, with the node that answers for it. */
  locate(ip: string, target = ip): RuleDestination {
    const address = parsePrefix(ip)!
    const [owner, ...others] = this.nodes.listWithin(address)
    const found = { target, ip, version: address.version, attached: this.nodes.listAttached(address) }
    if (owner) {
      const isAnycast = others.some(({ hostname }) => hostname !== owner.hostname)
      return isAnycast ? { ...found, repliers: [owner, ...others] } : { ...found, owner, repliers: [owner] }
    }
    const [host] = this.listHosts(address)
    if (host) return { ...found, host, repliers: [host] }
    const exits = found.attached.length > 0 ? [] : listExitsTo(this.network, ip)
    return { ...found, repliers: exits.map((exit) => this.toOutsideSource(exit, ip)) }
  }

  toOutsideSource(exit: PortRef, ip: string, name = ip): RuleSource {
    const { hostname, interface: ingress } = exit
    const vrf = this.network.findInterface(exit)?.vrf ?? 'default'
    return {
      hostname,
      vrf,
      ip,
      name,
      ingress,
      interface: ingress,
      version: getIpVersion(ip),
      isOutside: true,
    }
  }

  /** A trace may name its source by a MAC address, or by a short or fully qualified hostname. */
  private resolveSource({ trace, vlan, targets }: IntentRule, item: string, gaps: RuleGap[]): string[] {
    if (!trace) return [item]
    const version = vlan === undefined ? (parsePrefix(targets[0] ?? '')?.version ?? 4) : undefined
    const source = resolveTraceSource(this.network, item, version)
    if (typeof source === 'string') return [this.network.resolveHost(source) ?? source]
    if (source.end.verdict !== 'delivered') gaps.push({ item, reason: source.end.reason.sentence })
    return []
  }

  /** A trace to a node goes to one of its addresses. */
  private resolveTarget({ trace, vrf }: IntentRule, item: string, source = ''): string {
    if (!trace || parsePrefix(item)) return item
    const ip = selectTargetAddress(this.network, item, vrf, parsePrefix(source)?.version)
    return typeof ip === 'string' ? ip : item
  }

  /** A trace from a node has the source address that its route selects. */
  private selectTraceSources(
    named: readonly RuleSource[],
    { ip, version }: RuleDestination,
  ): readonly RuleSource[] {
    const { network } = this
    const at = named[0]
    if (!at) return named
    const [hop] = network.getRoutes(at.hostname)?.lookUp(at.vrf, ip)?.action.nextHops ?? []
    const [own] = listSourceAddresses(network, at, version, hop?.interface, hop?.gateway ?? ip)
    const selected = this.nodes.listAll(at.hostname).find((one) => one.ip === own && one.vrf === at.vrf)
    return selected ? [selected] : named
  }

  /** The first is the example, and a client most likely uses the address in its own subnet. */
  listEntrances(sources: readonly RuleSource[], destinations: readonly RuleDestination[]): RuleEntrance[] {
    this.entrances ??= new EntranceIndex(this.network, this.nodes)
    const all = this.entrances.list(destinations)
    const senders = new Set(all.length > 1 ? sources.map(({ ip }) => ip) : [])
    const isNear = ({ ip }: RuleEntrance) =>
      this.nodes.listAttached(parsePrefix(ip)!).some((one) => senders.has(one.ip))
    return [...all.filter(isNear), ...all.filter((one) => !isNear(one))]
  }

  /** Lists the remembered hosts without an agent in a prefix, each where its gateway receives its packets. */
  private listHosts(prefix: IpPrefix): RuleSource[] {
    const { snapshot, network } = this
    this.hosts ??= new SortedPrefixes(
      listAgentlessEndpoints(
        snapshot,
        { network },
        recallAgentless({ network }, Baseline.of(snapshot.baseline)),
      )
        .filter(({ isAttached }) => isAttached)
        .flatMap(({ entries, attachment }) =>
          entries.map((at) => ({
            ...at,
            ...parsePrefix(at.ip)!,
            interface: at.ingress!,
            hostSubnet: attachment.subnet,
          })),
        ),
    )
    return [...this.hosts.listWithin(prefix)]
  }

  private selectNodes(item: string, gaps: RuleGap[]): readonly string[] {
    const hostnames = this.nodes.selectNodes(item)
    if (hostnames.length === 0) gaps.push({ item, reason: `${item} matches no node` })
    for (const hostname of hostnames) {
      const reason = this.snapshot.explainUnknownPeer([linkTable, addressTable], hostname)
      if (reason) gaps.push({ item: hostname, reason })
    }
    return hostnames
  }

  private listSources(rule: IntentRule, item: string, gaps: RuleGap[]): readonly RuleSource[] {
    const { nodes } = this
    const prefix = parsePrefix(item)
    if (prefix) {
      const owned = [...nodes.listWithin(prefix), ...this.listHosts(prefix)].filter(
        ({ vrf }) => vrf === (rule.vrf ?? vrf),
      )
      if (owned.length === 0 && rule.kind === 'reach' && rule.protocol && isHostPrefix(prefix))
        owned.push(...this.listEntries(item).filter(({ vrf }) => vrf === (rule.vrf ?? vrf)))
      if (owned.length === 0)
        gaps.push({
          item,
          reason: `no node has an address in ${item}${rule.vrf ? ` in VRF ${rule.vrf}` : ''}`,
        })
      return owned
    }
    const { vrf = 'default' } = rule
    return this.selectNodes(item, gaps).flatMap((hostname) => {
      if (vrf !== 'default' && this.snapshot.findLink(hostname, vrf)?.type !== 'vrf') {
        gaps.push({ item: hostname, reason: `${hostname} has no VRF ${vrf}` })
        return []
      }
      const own =
        rule.kind === 'never'
          ? nodes.listAll(hostname).filter((one) => one.vrf === vrf)
          : nodes.listMain(hostname, vrf)
      const lacking = ([4, 6] as const).filter((version) => !own.some((one) => one.version === version))
      return [
        ...own,
        ...lacking.map((version) => ({ hostname, vrf, version, ip: UNSPECIFIED_ADDRESSES[version] })),
      ]
    })
  }

  private *listDestinations(rule: IntentRule, item: string, gaps: RuleGap[]): Generator<RuleDestination> {
    const prefix = parsePrefix(item)
    if (!prefix) {
      for (const hostname of this.selectNodes(item, gaps)) {
        const addresses = this.listTargetAddresses(rule, hostname)
        if (addresses.length === 0) gaps.push({ item: hostname, reason: `${hostname} has no address` })
        for (const owner of addresses)
          yield {
            target: hostname,
            ip: owner.ip,
            version: owner.version,
            owner,
            attached: [owner],
            repliers: [owner],
          }
      }
      return
    }
    const { version } = prefix
    if (rule.kind === 'reach' && rule.protocol) {
      if (isHostPrefix(prefix)) return yield this.locate(item)
      // A port is open or closed on each host.
      for (const { ip } of prefix.length > 0 ? this.listMembers(prefix) : []) yield this.locate(ip, item)
    }
    for (const whole of rule.kind === 'reach' ? this.resolveRange(rule, prefix) : [prefix])
      for (const { ip } of rule.kind === 'reach'
        ? this.listTypicalSamples(whole)
        : this.boundaries.listSamples(whole)) {
        const attached = this.nodes.listAttached(parsePrefix(ip)!)
        const repliers = isHostPrefix(whole) ? this.listHosts(whole).slice(0, 1) : []
        const details = isHostPrefix(whole) ? { host: repliers[0] } : { prefix: whole }
        yield { target: item, ip, version, attached, repliers, ...details }
      }
  }

  /** A default route is no way to a private address, which is more likely a mistake. */
  private listEntries(ip: string): RuleSource[] {
    const isRouted = ({ hostname, ingress }: RuleSource) =>
      !isPrivate(ip) || findExitRoute(this.network, { hostname, interface: ingress! }, ip)!.prefix.length > 0
    return this.locate(ip).repliers.filter((one) => one.isOutside && isRouted(one))
  }

  private listMembers(prefix: IpPrefix): RuleSource[] {
    const { nodes } = this
    const main = nodes
      .listWithin(prefix)
      .filter((one) => nodes.listMain(one.hostname, 'default').includes(one))
    return [...main, ...this.listHosts(prefix)]
  }

  private listTargetAddresses(
    { kind, vrf = 'default' }: IntentRule,
    hostname: string,
  ): readonly NodeAddress[] {
    const { nodes } = this
    if (kind === 'never')
      return nodes.listAll(hostname).filter((one) => one.vrf !== MANAGEMENT_VRF || one.vrf === vrf)
    // A server in a tenant's VRF does not know of it.
    const inVrf = nodes.listMain(hostname, vrf)
    return inVrf.length > 0 ? inVrf : nodes.listMain(hostname, 'default')
  }

  /**
   * A range that is neither routed as a whole nor a subnet stands for the subnets in it. An aggregate
   * outlasts the loss of its parts, so it also stands for the subnets of the main addresses in it.
   */
  private resolveRange({ vrf = 'default' }: IntentRule, range: IpPrefix): readonly IpPrefix[] {
    const { nodes } = this
    if (range.length === 0 || isHostPrefix(range) || nodes.listAttached(range).length > 0) return [range]
    const covering = this.network.routes.registry.listCovering(formatIp(range))
    const route = covering.find(({ length }) => length === range.length)
    if (route && this.holdings.get(vrf, route).holders.size > 0) {
      const main = nodes.listWithin(range).filter((one) => nodes.listMain(one.hostname, vrf).includes(one))
      return [range, ...listDistinct(main.map(({ subnet }) => subnet))]
    }
    const subnets = listDistinct([...nodes.subnets.listWithin(range)])
    return subnets.length > 0 ? subnets : [range]
  }

  /** Samples the prefix itself and each part that a node discards, or all parts if they cover it. */
  private listTypicalSamples(whole: IpPrefix): PrefixSample[] {
    const findOwn = (prefix: IpPrefix) =>
      this.boundaries.listSamples(prefix).find(({ part }) => part === prefix)
    const own = findOwn(whole)
    // A default route is not meant to cover what is discarded on purpose.
    if (own && whole.length === 0) return [own]
    if (!own) {
      const parts = [...this.boundaries.listSamples(whole)]
      const shortest = parts.reduce((length, { part }) => Math.min(length, part.length), Infinity)
      return whole.length === 0 ? parts.filter(({ part }) => part.length === shortest) : parts
    }
    const discarded = [...this.discards.listWithin(whole)].filter(({ length }) => length > whole.length)
    return [own, ...discarded.flatMap((part) => findOwn(part) ?? [])]
  }
}

/** For example `web-to-db (tcp/5432)`, or `web01 to db01 (tcp/5432)` for a learned flow. */
export function labelFlow({ rule, learned, isFromOutside }: RulePlan, problem?: RuleProblem): string {
  const from = problem && !isFromOutside ? getEndpointName(problem.example.source) : rule.sources[0]
  const ports = typeof problem?.port === 'number' && { ports: [String(problem.port)] }
  return `${learned && learned.kind !== 'kube' ? `${from} to ${rule.targets[0]}` : rule.name} (${formatService({ ...rule, ...ports })})`
}
