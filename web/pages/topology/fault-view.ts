import type { HostPair } from '../../../src/base/text/net/neighbor-map.ts'
import { isInternet } from '../../../src/detect/definitions/alerts/diagnosis.ts'
import {
  assignFaultRoles,
  type FaultRole,
  type TopologyFault,
} from '../../../src/query/definitions/topology.ts'
import type { MapGraph, Subgraph } from './graph.ts'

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

/** Selects the nodes that a fault concerns and the culprit's neighbors, with the links among them. */
export function selectFaultArea(graph: MapGraph, fault: TopologyFault): Subgraph {
  const { roles, lostPaths } = markFaults([fault], graph)
  const hasProblem = ({ problems }: { readonly problems: readonly { readonly alertId: string | null }[] }) =>
    problems.some(({ alertId }) => alertId === fault.alertId)
  const concerned = graph.bundles.filter(
    ({ hosts, links }) => links.some(hasProblem) || hosts.some((name) => name === fault.culprit),
  )
  const names = new Set([...roles.keys(), ...[...lostPaths, ...concerned].flatMap(({ hosts }) => hosts)])
  const nodes = new Map([...graph.nodes].filter(([name, node]) => names.has(name) || hasProblem(node)))
  const bundles = graph.bundles.filter(({ hosts }) => hosts.every((name) => nodes.has(name)))
  return { nodes, bundles, found: new Set() }
}
