import type { HostPair } from '../../../src/base/text/net/neighbor-map.ts'
import { isInternet } from '../../../src/protocol/alerts/diagnosis.ts'
import { assignFaultRoles, type FaultRole, type TopologyFault } from '../../../src/protocol/query/topology.ts'
import type { MapGraph, MapNode, Subgraph } from './graph.ts'

/** Those of several faults. More lines would hide the cables. */
const MAX_DRAWN_PATHS = 12

export interface LostPath extends HostPair {
  readonly isLostPath: true
  readonly fault: TopologyFault
}

export interface FaultMarks {
  readonly roles: ReadonlyMap<string, FaultRole>
  readonly lostPaths: readonly LostPath[]
}

/** Places faults on the nodes of a map. An address is on the node that stands for it. */
export function markFaults(faults: readonly TopologyFault[], { nodes }: MapGraph): FaultMarks {
  const owners = new Map(
    [...nodes.values()].flatMap(({ hostname, agentStatus, endpoints = [] }) =>
      agentStatus
        ? []
        : endpoints.flatMap(({ name, address }) => [[name, hostname] as const, [address, hostname] as const]),
    ),
  )
  const findNode = (name: string): string[] => {
    const found = nodes.has(name)
      ? name
      : owners.get(isInternet(name) ? 'Internet' : name.replace(/\/(32|128)$/, ''))
    return found === undefined ? [] : [found]
  }
  const roles = assignFaultRoles(
    faults.map((fault) => ({ ...fault, victims: fault.victims.flatMap(findNode) })),
  )
  const paths = faults.flatMap((fault) =>
    fault.lostPaths.flatMap((ends): LostPath[] => {
      const [a, b] = ends.flatMap(findNode).sort()
      return a === undefined || b === undefined || a === b ? [] : [{ hosts: [a, b], isLostPath: true, fault }]
    }),
  )
  const distinct = [...Map.groupBy(paths, ({ hosts }) => hosts.join('\t')).values()].map(([first]) => first!)
  return {
    roles: new Map([...roles].filter(([name]) => nodes.has(name))),
    lostPaths: distinct.slice(0, MAX_DRAWN_PATHS),
  }
}

/**
 * Selects the nodes that a fault concerns, with the links among them. The switches next to its culprit and to
 * its hosts show where those are.
 */
export function selectFaultArea(graph: MapGraph, fault: TopologyFault): Subgraph {
  const { roles, lostPaths } = markFaults([fault], graph)
  const hasProblem = ({ problems }: Pick<MapNode, 'problems'>) =>
    problems.some(({ alertId }) => alertId === fault.alertId)
  const failed = graph.bundles.filter(({ links }) => links.some(hasProblem))
  const concerned = new Set([...roles.keys(), ...[...lostPaths, ...failed].flatMap(({ hosts }) => hosts)])
  const isHost = (name: string) => graph.nodes.get(name)?.tier === 0
  const switches = graph.bundles
    .filter(({ hosts }) =>
      hosts.some((name) => name === fault.culprit || (concerned.has(name) && isHost(name))),
    )
    .flatMap(({ hosts }) => hosts.filter((name) => !isHost(name)))
  const names = new Set([...concerned, ...switches])
  const nodes = new Map([...graph.nodes].filter(([name, node]) => names.has(name) || hasProblem(node)))
  const bundles = graph.bundles.filter(({ hosts }) => hosts.every((name) => nodes.has(name)))
  return { nodes, bundles, found: new Set() }
}
