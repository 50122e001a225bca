import { isInSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { ipRuleTable } from '../../tables/l3/ip-rule.ts'
import { type Mark, NO_MARK, toMark, UNKNOWN_MARK } from '../filtering/marks.ts'
import type { NetworkTables } from './network-tables.ts'
import { getIpVersion, type Packet, type RoutingPoint } from './packet.ts'
import type { PathStop } from './path.ts'
import { toDrop, toUnknown, untraceableReasons } from './path-outcomes.ts'
import {
  applyRules,
  listLeadingTables,
  POLLED_RULES,
  type PolicyRule,
  parseRules,
  type RuleOutcome,
  selectsOn,
} from './policy-rules.ts'
import { UNKNOWN_ROUTES } from './polled-routes.ts'
import { MAIN_TABLE, type ResolvedRoute, type RoutingTables } from './route-lookup.ts'
import type { RouteAction } from './route-registry.ts'

/** What a node does with a reply to a packet; undefined if it has no route. */
export type ReverseRoute = RouteAction | 'unknown' | undefined

/** Those of the IPv4 rules that the kernel starts with. */
const INITIAL_PRIORITIES = '0,32766,32767'

type HiddenOwner = Readonly<Record<'hostname' | 'prefix' | 'owner', string>>

const listBranches = (outcome: RuleOutcome) => (outcome && 'undecidedBy' in outcome && outcome.branches) || []

/** The L3 decisions of one node, in the order of the kernel. Its routes must be loaded. */
export class Router {
  private readonly network: NetworkTables
  private readonly hostname: string
  private readonly tables: RoutingTables
  /** The marks of a packet that no known rule has marked, and in the lookup of `rp_filter`. */
  readonly marks: { readonly initial: Mark; readonly reverse: Mark }
  readonly rules: Readonly<Record<4 | 6, readonly PolicyRule[]>>

  /** @param setsMarks true if the node's filter rules may mark a packet */
  constructor(network: NetworkTables, hostname: string, tables: RoutingTables, setsMarks: boolean) {
    this.network = network
    this.hostname = hostname
    this.tables = tables
    const initial = network.settings.mayMarkUnseen(hostname) ? UNKNOWN_MARK : NO_MARK
    const isValidated = (setsMarks || initial !== NO_MARK) && network.settings.mayValidateMarks(hostname)
    this.marks = { initial, reverse: isValidated ? UNKNOWN_MARK : NO_MARK }
    const vrfs = new Map(
      [...network.links(hostname).values()].flatMap(({ name, type, tableId }) =>
        type === 'vrf' ? [name, String(tableId)].map((key) => [key, name] as const) : [],
      ),
    )
    const rows = network.rowsIfKnown(ipRuleTable, hostname)
    const parse = (version: 4 | 6) =>
      rows.length === 0 && network.isPolled(hostname)
        ? POLLED_RULES
        : parseRules(
            rows.filter((row) => row.version === version),
            vrfs,
          )
    this.rules = { 4: parse(4), 6: parse(6) }
  }

  /** Returns a local or unicast route, or the reason why the packet goes no further. */
  selectRoute(at: RoutingPoint, packet: Packet): ResolvedRoute | PathStop {
    const all = this.lookUp(at, packet)
    const outcome = packet.branch === undefined ? all : listBranches(all)[packet.branch]
    const route = outcome && 'action' in outcome ? outcome : undefined
    if (route?.action.type === 'local') return route
    const { hostname, vrf, ingress = '' } = at
    const version = getIpVersion(packet.destination)
    if (!this.isForwarding(at, version))
      return toDrop('forwarding-off', { hostname, interface: ingress, version })
    if (route?.action.type === 'unicast') return route
    if (route?.action.type === UNKNOWN_ROUTES) {
      const what = version === 6 ? 'its IPv6 routes' : `the routes of VRF ${vrf}`
      return toUnknown(untraceableReasons.create('not-provided', { hostname, what }))
    }
    if (route)
      return toDrop('route-to-nowhere', { hostname, vrf, prefix: route.prefix.text, type: route.action.type })
    // `l3mdev unreachable` serves as the unreachable default route of every VRF.
    if (!outcome || ('discardedBy' in outcome && outcome.discardedBy.packets === 'from all l3mdev set'))
      return toDrop('no-route', { hostname, vrf, ip: packet.destination })
    if ('discardedBy' in outcome) return toDrop('rule-discards', this.describeRule(outcome.discardedBy))
    const { undecidedBy } = outcome as { readonly undecidedBy: PolicyRule }
    return toUnknown(untraceableReasons.create('rule-unknown', this.describeRule(undecidedBy)))
  }

  /** The kernel makes the whole subnet of an IPv4 loopback local. Describes it if it hides another node. */
  findHiddenOwner({ prefix, action }: ResolvedRoute, ip: string): HiddenOwner | undefined {
    const { network, hostname } = this
    if (action.type !== 'local' || prefix.isHost) return undefined
    // A transparent proxy has a local route without such an address.
    const hasSubnet = network
      .findRows(addressTable, hostname, 'interface', action.nextHops[0]?.interface ?? 'lo')
      .some(({ address }) => isInSubnet(String(address), ip))
    const owners = hasSubnet ? network.findPortsByIp(ip).map((port) => port.hostname) : []
    if (owners.length === 0 || owners.includes(hostname)) return undefined
    return { hostname, prefix: prefix.text, owner: owners.sort()[0]! }
  }

  /** Returns the packet once for each outcome that undecided rules may have; none if they are too many. */
  listBranches(at: RoutingPoint, packet: Packet): Packet[] {
    return listBranches(this.lookUp(at, packet)).map((_, branch) => ({ ...packet, branch }))
  }

  /**
   * Lists the tables that every packet is looked up in first. If they have a unicast route, `selectRoute`
   * finds the same. Any other result needs `selectRoute`.
   */
  listLeadingTables(at: RoutingPoint, version: 4 | 6): string[] {
    if (!this.isForwarding(at, version)) return []
    const { tables } = this
    const packet = { destination: version === 4 ? '0.0.0.0' : '::', source: undefined }
    return listLeadingTables(this.rules[version], { packet, at, tables, mark: NO_MARK, isReverse: false })
  }

  /** False only if the node is known not to forward what it receives there. */
  isForwarding(at: RoutingPoint, version: 4 | 6): boolean {
    if (at.ingress === undefined) return true
    return this.getIngressSettings(at)[version === 4 ? 'ipv4Forwarding' : 'ipv6Forwarding'] !== false
  }

  /** True if IPv4 packets that arrive here are subject to reverse path filtering. */
  validatesSources(at: RoutingPoint): boolean {
    return at.ingress !== undefined && Number(this.getIngressSettings(at).rpFilter) > 0
  }

  /** True if the rules treat a packet differently depending on the interface that received it. */
  dependsOnIngress(version: 4 | 6): boolean {
    return selectsOn(this.rules[version], 'iif', 'oif', 'uidrange')
  }

  /** Looks up the route back to a packet's source. The routes to it must be loaded. */
  findReverseRoute(
    { hostname, vrf }: RoutingPoint,
    source: string,
    destination: string | undefined,
    mark = this.marks.reverse,
  ): ReverseRoute {
    const outcome = this.lookUp({ hostname, vrf }, { source: destination, destination: source }, mark)
    if (outcome && 'undecidedBy' in outcome) return 'unknown'
    return outcome && 'action' in outcome ? outcome.action : undefined
  }

  /** Applies `rp_filter` to a received IPv4 packet. */
  acceptsReverseRoute(at: RoutingPoint, route: ReverseRoute): boolean {
    // An anycast peer can send from a local address, which depends on `accept_local`.
    if (route === 'unknown' || route?.type === 'local') return true
    if (route?.type !== 'unicast') return false
    const { ingress = '' } = at
    if (route.nextHops.some((hop) => !hop || hop.interface === ingress)) return true
    // Loose mode is strict on an interface without an IPv4 address.
    return this.getIngressSettings(at).rpFilter === 2 && this.hasIpv4Address(ingress)
  }

  /** @param reverseMark set for the lookup of the route back to a source */
  private lookUp(at: RoutingPoint, packet: Packet, reverseMark?: Mark): RuleOutcome {
    const carried =
      packet.nodeMark?.hostname === this.hostname
        ? (packet.nodeMark.routeMark ?? packet.nodeMark.mark)
        : this.marks.initial
    const mark =
      reverseMark ?? (packet.mark !== undefined && at.ingress === undefined ? toMark(packet.mark) : carried)
    const input = { packet, at, tables: this.tables, mark, isReverse: reverseMark !== undefined }
    const outcome = applyRules(this.rules[getIpVersion(packet.destination)], input)
    return (outcome && 'action' in outcome && this.findLongerRoute(outcome, packet.destination)) || outcome
  }

  /** Until its first IPv4 rule, the kernel keeps `local` and `main` in one trie: the longest prefix wins. */
  private findLongerRoute({ prefix, action }: ResolvedRoute, ip: string): ResolvedRoute | undefined {
    if (action.type !== 'local' || prefix.isHost || prefix.version !== 4) return undefined
    const isMerged = this.rules[4].map(({ priority }) => priority).join() === INITIAL_PRIORITIES
    const route = isMerged ? this.tables.lookUp(MAIN_TABLE, ip) : undefined
    return route && route.prefix.length > prefix.length ? { ...route, localPrefix: prefix.text } : undefined
  }

  /** In a VRF too, `ip_rcv_finish` routes with the receiving interface, not with the VRF's device. */
  private getIngressSettings({ ingress = '' }: RoutingPoint) {
    return this.network.settings.get(this.hostname, ingress)
  }

  private hasIpv4Address(name: string): boolean {
    return this.network
      .findRows(addressTable, this.hostname, 'interface', name)
      .some((row) => parsePrefix(String(row.address))?.version === 4)
  }

  private describeRule({ priority, text }: PolicyRule) {
    return { hostname: this.hostname, rule: `${priority}: ${text}` }
  }
}
