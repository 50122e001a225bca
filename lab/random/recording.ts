/** What a trial observed. It is plain data, so that it can be saved and scored again without a network. */

import type { CollectionFailure } from '../../src/protocol/read-model.ts'
import type { NetworkPlan } from './network/choices.ts'

export const PROBE_PORT = 8080
/** `tcp` is a handshake, and `bulk` a connection that sends full segments. */
export const PROBE_KINDS = ['ping', 'large', 'tcp', 'bulk'] as const

export interface NodeFacts {
  readonly name: string
  readonly hasAgent: boolean
  readonly isHost?: true
  /** The provider answers probes, and sends none. */
  readonly isOutside: boolean
  /** The VRF of its addresses, unless that is the default one. A trace finds it by the source address. */
  readonly vrf?: string
  /** A host's addresses on its LAN, or a router's loopbacks. */
  readonly endpoints: readonly string[]
  /** The addresses on links, of gateways and of containers. They are only pinged. */
  readonly otherAddresses: readonly string[]
  /**
   * Set for the hosts of a network with an MSS clamp. Those with an agent send `bulk` probes to the others,
   * and to the routers.
   */
  readonly takesBulkProbes?: true
  /** The tables that its agent declares as not provided. */
  readonly notProvided?: readonly string[]
}

export interface NetworkFacts {
  readonly nodes: readonly NodeFacts[]
  /** Set if only small pings are sent. All those of the healthy network are then traced. */
  readonly hasOnlyPings?: true
}

/** `<kind> <source address> <destination address>` */
export type Probe = string

export function parseProbe(probe: Probe) {
  const [kind, from = '', to = ''] = probe.split(' ')
  return { kind: kind as (typeof PROBE_KINDS)[number], from, to }
}

export interface Change {
  readonly node: string
  /** The part of the node's state that it changes, such as `route`. */
  readonly family: string
  readonly summary: string
  /** Shell scripts. */
  readonly apply: string
  readonly undo: string
  /** The arguments of `show impact` that describe it, if it takes the node or one of its ports down. */
  readonly impactArguments?: readonly string[]
}

/** What an agent sends. */
export interface AgentReport {
  /** Batch lines. The first report of a trial has all rows, and the others the differences. */
  readonly lines: readonly string[]
  readonly unreadable?: Readonly<Record<string, CollectionFailure>>
}

/** The network once it has converged. */
export interface NetworkState {
  readonly unanswered: readonly Probe[]
  /** By node. */
  readonly reports: Readonly<Record<string, AgentReport>>
}

export interface ChangeEffect extends NetworkState {
  /** What the changed node reported at once, before the others reacted. */
  readonly firstReport?: AgentReport
  /** The endpoints that the changed node no longer has on an interface that is up. */
  readonly withdrawn: readonly string[]
}

/** One change, or several that overlap, from a healthy network back to it. */
export interface Trial {
  readonly plan: NetworkPlan
  readonly facts: NetworkFacts
  /** In epoch milliseconds. Rows have times from around then. */
  readonly recordedAt: number
  readonly healthy: NetworkState
  /** True if netq is told of the TCP connections. */
  readonly hasFlows?: boolean
  readonly steps: readonly { readonly change: Change; readonly effect: ChangeEffect }[]
  /** Absent if the network did not recover when the changes were undone. */
  readonly repaired?: NetworkState | undefined
}
