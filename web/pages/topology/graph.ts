import type { HostPair } from '../../../src/base/text/net/neighbor-map.ts'
import { bindNodeMatcher, isLabelSelector } from '../../../src/base/text/net/node-selector.ts'
import {
  type FullTopology,
  findWorstState,
  type LinkState,
  type TopologyFault,
  type TopologyLink,
  type TopologyNode,
} from '../../../src/protocol/query/topology.ts'
import type { EndpointRow } from '../../lib/endpoints.ts'

export interface MapNode extends Omit<TopologyNode, 'agentStatus'> {
  /** Undefined for a node without an agent. */
  readonly agentStatus: NonNullable<TopologyNode['agentStatus']> | undefined
  /** The endpoints without an agent that it is or leads to, the worst first. */
  readonly endpoints?: readonly EndpointRow[]
  /** True if it stands only for those, and is known from no cable. */
  readonly isLearned?: boolean
}

/** All links between two nodes, with the state of the worst and the utilization of the busiest. */
export interface LinkBundle extends HostPair {
  readonly links: readonly TopologyLink[]
  readonly state: LinkState
  readonly utilization: number | null
  /** The open alerts that explain its problems. */
  readonly faults: readonly TopologyFault[]
  /** True if it leads to a learned node. */
  readonly isLearned?: boolean
}

export interface MapGraph {
  readonly nodes: ReadonlyMap<string, MapNode>
  readonly bundles: readonly LinkBundle[]
}

/** Returns the faults that the problems of the links belong to. */
export function listFaults(
  links: readonly TopologyLink[],
  faults: readonly TopologyFault[],
): TopologyFault[] {
  const ids = links.flatMap(({ problems }) => problems.flatMap(({ alertId }) => alertId ?? []))
  return ids.length === 0 ? [] : faults.filter(({ alertId }) => ids.includes(alertId))
}

export function toGraph({
  nodes,
  links,
  faults = [],
}: Pick<FullTopology, 'nodes' | 'links' | 'faults'>): MapGraph {
  const byPair = Map.groupBy(links, ({ hostname, peerHostname }) =>
    [hostname, peerHostname].sort().join('\t'),
  )
  return {
    nodes: new Map(
      nodes.map((node) => [node.hostname, { ...node, agentStatus: node.agentStatus ?? undefined }]),
    ),
    bundles: [...byPair.values()].map((all) => {
      const known = all.flatMap(({ utilization }) => utilization ?? [])
      return {
        hosts: [all[0]!.hostname, all[0]!.peerHostname!],
        links: all,
        state: findWorstState(all),
        faults: listFaults(all, faults),
        utilization: known.length > 0 ? Math.max(...known) : null,
      }
    }),
  }
}

export interface Subgraph extends MapGraph {
  /** Hosts that match the search; empty if there is no search. */
  readonly found: ReadonlySet<string>
}

/**
 * Selects the hosts that match the search, and their neighbors. An exact name selects only that host.
 * The search can also be a label selector.
 */
export function filterGraph({ nodes, bundles }: MapGraph, find: string): Subgraph {
  const needle = find.trim().toLowerCase()
  if (needle === '') return { nodes, bundles, found: new Set() }
  const matches = isLabelSelector(needle)
    ? bindNodeMatcher(needle, [...nodes.values()])
    : (name: string) =>
        name.toLowerCase().includes(needle) ||
        nodes.get(name)!.endpoints?.some(({ address }) => address === needle)
  const found = new Set(nodes.has(needle) ? [needle] : [...nodes.keys()].filter(matches))
  const incident = bundles.filter(({ hosts }) => hosts.some((name) => found.has(name)))
  const visible = new Set([...found, ...incident.flatMap(({ hosts }) => hosts)])
  return { nodes: new Map([...nodes].filter(([name]) => visible.has(name))), bundles: incident, found }
}
