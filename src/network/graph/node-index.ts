import type { Row } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { ipRuleTable } from '../../tables/l3/ip-rule.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import type { Ruleset } from '../filtering/ruleset.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { RoutingPoint } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import { toUnknown } from '../forwarding/path-outcomes.ts'
import { mapRoutedVnis } from '../forwarding/routed-vnis.ts'
import { readTtl } from '../forwarding/ttl.ts'
import { Input } from '../memo/memo.ts'
import { GraphNode, State } from './elements.ts'

/** What the decisions of a node depend on, apart from its routes and where its next hops lead. */
export interface NodeFacts {
  /** Why its packets cannot be followed. The rest is then empty. */
  readonly blocker: PathStop | undefined
  readonly ruleset: Ruleset | undefined
  /** The VRFs of each of its addresses. */
  readonly addresses: ReadonlyMap<string, readonly (string | undefined)[]>
  readonly wireguardInterfaces: ReadonlySet<unknown>
  readonly routedVnis: ReadonlyMap<string, number>
  /** True if an interface has a TTL below `AMPLE_TTL`. */
  readonly hasLowTtl: boolean
  /** The interfaces whose eBPF programs may bypass its rules. */
  readonly programInterfaces: readonly unknown[]
  /** Equal for nodes that select a table in the same way. */
  readonly ruleText: string
}

export function readNodeFacts(network: ForwardingView, hostname: string): NodeFacts {
  const reason = network.findRoutingBlocker('', hostname)
  if (reason) return { ...NO_FACTS, blocker: toUnknown(reason), ruleText: reason.code }
  const links = network.links(hostname)
  const rows = network.rowsIfKnown(addressTable, hostname).filter(({ vrf }) => vrf !== null)
  const byIp = Map.groupBy(rows, ({ address }) => String(address).split('/')[0]!)
  const vrfs = [...links.values()].flatMap(({ name, type, tableId }) =>
    type === 'vrf' ? [name, tableId] : [],
  )
  const rules = network.rowsIfKnown(ipRuleTable, hostname).map((row) => JSON.stringify(row))
  const ruleset = network.getFilter(hostname)?.ruleset
  return {
    blocker: undefined,
    ruleset,
    addresses: new Map(
      [...byIp].map(([ip, own]) => [ip, own.map((row) => links.get(`${row.interface}`)?.vrf)]),
    ),
    wireguardInterfaces: new Set(network.rowsIfKnown(wireguardTable, hostname).map((row) => row.interface)),
    routedVnis: mapRoutedVnis(network, hostname),
    hasLowTtl: network.rowsIfKnown(forwardingTable, hostname).some(hasLowTtl),
    programInterfaces: ruleset ? network.settings.listProgramInterfaces(hostname) : [],
    ruleText: `${vrfs} ${rules} ${JSON.stringify(network.getRouter(hostname).marks)}`,
  }
}

/** No monitored path has this many routers. */
const AMPLE_TTL = 32

const hasLowTtl = (settings: Row): boolean =>
  ([4, 6] as const).some((version) => (readTtl(settings, version) ?? AMPLE_TTL) < AMPLE_TTL)

const NO_OWNERS: readonly GraphNode[] = []
const NO_FACTS = {
  ruleset: undefined,
  addresses: new Map(),
  wireguardInterfaces: new Set(),
  routedVnis: new Map(),
  hasLowTtl: false,
  programInterfaces: [],
}

/** The nodes and their states. They outlive a snapshot, so they hold nothing of one. */
export class NodeIndex {
  network: ForwardingView
  /** Counts the rounds in which changes are applied. */
  round = 0
  private readonly lowTtlNodes = new Set<GraphNode>()
  private readonly lowTtlInput = new Input()
  /** The states of routers, by slot. */
  readonly slots: Readonly<Record<4 | 6, State[]>> = { 4: [], 6: [] }
  private readonly nodes = new Map<string, GraphNode>()
  readonly facts = new Map<GraphNode, NodeFacts>()
  private readonly owners = new Map<string, readonly GraphNode[]>()
  private stateCount = 0

  constructor(network: ForwardingView) {
    this.network = network
  }

  getNode(hostname: string): GraphNode {
    let node = this.nodes.get(hostname)
    if (!node) {
      node = new GraphNode(hostname)
      this.nodes.set(hostname, node)
    }
    return node
  }

  /** `PathModel` stores those of each node with an agent. */
  getFacts(node: GraphNode): NodeFacts {
    return this.facts.get(node) ?? readNodeFacts(this.network, node.hostname)
  }

  setFacts(node: GraphNode, facts: NodeFacts): void {
    for (const ip of this.facts.get(node)?.addresses.keys() ?? []) {
      const others = this.listOwners(ip).filter((owner) => owner !== node)
      if (others.length > 0) this.owners.set(ip, others)
      else this.owners.delete(ip)
    }
    for (const ip of facts.addresses.keys()) this.owners.set(ip, [...this.listOwners(ip), node])
    this.facts.set(node, facts)
    if (facts.hasLowTtl) this.noteLowTtl(node)
  }

  noteLowTtl(node: GraphNode): void {
    if (!this.lowTtlNodes.has(node)) this.lowTtlInput.markChanged()
    this.lowTtlNodes.add(node)
  }

  /** Lists the nodes that have had a setting or a route with a TTL which a path may use up. */
  listLowTtlNodes(): ReadonlySet<GraphNode> {
    this.lowTtlInput.markRead()
    return this.lowTtlNodes
  }

  listOwners(ip: string): readonly GraphNode[] {
    return this.owners.get(ip) ?? NO_OWNERS
  }

  getState({ hostname, vrf, ingress }: RoutingPoint, version: 4 | 6): State {
    const node = this.getNode(hostname)
    const entry = ingress === undefined ? '' : this.classifyIngress(node, { hostname, vrf, ingress }, version)
    const key = `${vrf} ${version} ${entry}`
    const at = { hostname, vrf, ingress: entry ? ingress : undefined }
    let state = node.states.get(key)
    if (!state) {
      state = new State(this.stateCount++, node, key, at, version)
      node.states.set(key, state)
      if (node.isRouter) this.assignSlot(state)
    }
    // The interface that stood for the others may have changed.
    state.at = at
    return state
  }

  assignSlot(state: State): void {
    state.slot = this.slots[state.version].push(state) - 1
  }

  /** Returns one text for the interfaces that a node treats alike: none if it treats them like its own. */
  private classifyIngress(node: GraphNode, at: Required<RoutingPoint>, version: 4 | 6): string {
    const { blocker, ruleset } = this.getFacts(node)
    if (blocker) return ''
    const router = this.network.getRouter(node.hostname)
    const name = at.ingress!
    const isForwarding = router.isForwarding(at, version)
    // A redirect takes the address of the interface.
    const mayRedirect = ruleset?.hooks.get('prerouting')?.some(({ isNat }) => isNat)
    if (!isForwarding || mayRedirect || ruleset?.readsRoutes || router.dependsOnIngress(version))
      return `${name} ${isForwarding}`
    if (!ruleset) return ''
    const ports = this.network.settings.listSwitchPorts(node.hostname, name)
    const hasProgram = this.network.settings.hasIngressProgram(node.hostname, name)
    return `${hasProgram ? 'program and ' : ''}rules ${JSON.stringify([name, ...ports].map(ruleset.listInterfaceMatches))}`
  }
}
