import type { EvaluationContext } from '../evaluate/context.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { HostGroup } from './agentless-impact.ts'
import type { IslandFinder, RerouteTest } from './cabling-islands.ts'
import type { FailedGraphs } from './failed-graph.ts'
import type { Failure } from './failure.ts'
import type { PortMap } from './port-map.ts'

/** What the assessments of one failure share. */
export interface ImpactContext extends NetworkPaths {
  readonly snapshot: NetworkState
  readonly ports: PortMap
  readonly failure: Failure
  /** Evaluates the network as it is. */
  readonly evaluation: EvaluationContext
  readonly failed: FailedGraphs
  readonly findIsland: IslandFinder
  readonly mayReroute: RerouteTest
  readonly hostGroups: readonly HostGroup[]
  /** By the address of each host. */
  readonly groupsByHost: ReadonlyMap<string, HostGroup>
  /** The addresses that stand only for a failed node. Their loss is the failure itself. */
  readonly ownIps: ReadonlySet<string>
}
