/* The JSON result of `show topology`. Times are in epoch seconds. */

import type { DeviceState } from '../poller/device-state.ts'

/**
 * Ordered from best to worst.
 *
 * | state | meaning |
 * |---|---|
 * | `unknown` | The data of both ends is stale, or LLDP has lost the neighbor |
 * | `degraded` | Errors, drops, high utilization, or an alert of severity WARNING |
 * | `missing` | The blueprint expects the link, but it is absent or connects elsewhere |
 * | `failing` | The link is up, but a check or a threshold rule of severity ERROR or above fails on it |
 * | `failed` | The link is up, but a BGP session over it is not established |
 * | `down` | An end is down |
 */
export const CABLE_STATES = ['up', 'unknown', 'degraded', 'missing', 'failing', 'failed', 'down'] as const
export type LinkState = (typeof CABLE_STATES)[number]

export const rankLinkState = (state: LinkState): number => CABLE_STATES.indexOf(state)

export const findWorstState = (links: readonly { readonly state: LinkState }[]): LinkState =>
  CABLE_STATES[links.reduce((worst, { state }) => Math.max(worst, rankLinkState(state)), 0)]!

/** Ordered from best to worst. A node without an agent is `unknown`. */
export const NODE_LEVELS = ['good', 'unknown', 'warning', 'bad'] as const
export type NodeLevel = (typeof NODE_LEVELS)[number]

/** The first three are the sources of alert conditions. The others are read from the network's state. */
export const PROBLEM_SOURCES = ['event', 'check', 'threshold', 'session', 'probe', 'counters'] as const

export interface TopologyProblem {
  readonly source: (typeof PROBLEM_SOURCES)[number]
  /** The event type, check, threshold rule or protocol; for counters `errors`, `drops` or `utilization`. */
  readonly name: string
  readonly level: 'warning' | 'bad'
  readonly hostname: string
  readonly interface: string | null
  readonly message: string
  readonly alertId: string | null
}

export interface TopologyLink {
  readonly hostname: string
  readonly interface: string
  /** Null in a summary, for a port whose neighbor is unknown. */
  readonly peerHostname: string | null
  readonly peerInterface: string | null
  readonly state: LinkState
  /** Empty if the link is up. */
  readonly reason: string
  readonly since: number | null
  /** In the busier direction. Null without a current sample; the percentage also without a port speed. */
  readonly bitsPerSecond: number | null
  readonly utilization: number | null
  /** Worst first. */
  readonly problems: readonly TopologyProblem[]
}

export interface TopologyNode {
  readonly hostname: string
  /** Null for a node without an agent, which is known only from its neighbors. */
  readonly agentStatus: 'Fresh' | 'Waiting' | 'Rotten' | null
  /** Only for a polled device. */
  readonly deviceState?: DeviceState
  /** 0 for servers, 1 for leaves, 2 for spines and so on. Null if unconnected, or a management switch. */
  readonly tier: number | null
  /** Absent if the node has none. */
  readonly labels?: Readonly<Record<string, string>>
  readonly level: NodeLevel
  /** That of the busiest port, in percent. */
  readonly utilization: number | null
  /** The worst loss of the probes that have this node in common. */
  readonly lossPercent: number | null
  /** Those that belong to none of the node's links, worst first. */
  readonly problems: readonly TopologyProblem[]
}

/** Probes between two nodes that lose packets. They are end to end, and do not identify a link. */
export interface LossyPath {
  readonly hostname: string
  /** Null for a gateway. */
  readonly peerHostname: string | null
  /** The target address of the worst probe. */
  readonly target: string
  readonly lossPercent: number
}

/** An open alert, as a map shows it. An end without an agent is an address or a prefix. */
export interface TopologyFault {
  readonly alertId: string
  readonly summary: string
  /** The probable cause in one line, if it is known. */
  readonly cause: string | null
  /** The node to repair. Null if only effects are known. */
  readonly culprit: string | null
  readonly victims: readonly string[]
  /** Examples of the pairs that have lost traffic between them, and not the cables that it took. */
  readonly lostPaths: readonly (readonly [string, string])[]
  /** True if traffic is or may be lost. */
  readonly isSevere: boolean
}

export const FAULT_ROLES = ['culprit', 'victim'] as const
export type FaultRole = (typeof FAULT_ROLES)[number]

/** A node that causes one fault and suffers from another is a culprit. */
export const assignFaultRoles = (faults: readonly TopologyFault[]): ReadonlyMap<string, FaultRole> =>
  new Map([
    ...faults.flatMap(({ victims }) => victims.map((name) => [name, 'victim'] as const)),
    ...faults.flatMap(({ culprit }) => (culprit === null ? [] : [[culprit, 'culprit'] as const])),
  ])

/** One node, or all nodes of a tier that are not shown singly. */
export interface NodeGroup {
  readonly tier: number | null
  /** Null for several nodes. */
  readonly hostname: string | null
  /** The number of nodes at each level. */
  readonly levels: Readonly<Record<NodeLevel, number>>
  /** The number of nodes with each role in the severe faults. */
  readonly roles: Readonly<Record<FaultRole, number>>
  /** The group's worst node, and what is wrong with it. The reason is empty if nothing is. */
  readonly worstHostname: string
  readonly reason: string
}

/** All links between two groups, with the state, one end and the reason of the worst. */
export interface GroupLink extends Pick<TopologyLink, 'state' | 'hostname' | 'reason'> {
  /** Indexes of `groups`. */
  readonly from: number
  readonly to: number
  readonly links: number
  /** The alert that explains the worst link. */
  readonly alertId?: string | null
}

/** What is wrong although no open alert accounts for it: the worst few of each kind, and their numbers. */
export interface UnexplainedProblems {
  readonly links: readonly TopologyLink[]
  readonly linkCount: number
  readonly lossyPaths: readonly LossyPath[]
  readonly lossyPathCount: number
}

/**
 * The inputs that take long to read in a large network, and may follow in a later result. `ports` is the
 * state of the ports, BGP sessions and probes.
 */
export const SLOW_TOPOLOGY_PARTS = ['ports', 'history', 'blueprint', 'traffic'] as const
export type SlowTopologyPart = (typeof SLOW_TOPOLOGY_PARTS)[number]

interface TopologyCommon {
  readonly links: readonly TopologyLink[]
  /** Worst first. */
  readonly lossyPaths: readonly LossyPath[]
  readonly counts: {
    readonly nodes: number
    readonly links: Readonly<Record<LinkState, number>>
    /** The links whose traffic is known. */
    readonly measuredLinks: number
    readonly lossyPaths: number
  }
  /** False if failing checks may be missing: alerts are not fully evaluated, or omit conditions. */
  readonly checksComplete: boolean
  /** The parts that are still being read, and those that cannot be read. */
  readonly pending: readonly SlowTopologyPart[]
  readonly unavailable: readonly SlowTopologyPart[]
  /** How long ago the state and the traffic were read. */
  readonly ageSeconds: number
  readonly trafficAgeSeconds: number | null
}

export interface FullTopology extends TopologyCommon {
  readonly nodes: readonly TopologyNode[]
  /** Worst first. */
  readonly faults: readonly TopologyFault[]
}

/** Its size does not depend on that of the network. `links` has only the worst, and then the busiest. */
export interface SummarizedTopology extends TopologyCommon {
  readonly groups: readonly NodeGroup[]
  readonly groupLinks: readonly GroupLink[]
  /** A few lost paths between two groups. */
  readonly groupPaths: readonly Pick<GroupLink, 'from' | 'to'>[]
  readonly unexplained: UnexplainedProblems
}
