import type { FabricSizes, Node, Topology } from './topology.ts'

/** What makes a network namespace the node: lines for `ip -batch`, and FRR's part. */
export interface NodeConfiguration {
  readonly ip: readonly string[]
  /** The daemons of FRR beside zebra and staticd, and its configuration; servers have none. */
  readonly frr?: { readonly daemons: readonly string[]; readonly text: string }
}

/** What a program on a node says once the network is up. */
export interface Expectation {
  /** e.g. `3 neighbours by OSPFv2` */
  readonly description: string
  readonly argv: readonly string[]
  readonly isMet: (output: string) => boolean
}

/** A network to test on: its cables, what is configured on its nodes, and what comes of it. */
export interface Scenario {
  readonly name: string
  readonly summary: string
  readonly topology: (sizes: FabricSizes) => Topology
  readonly configure: (topology: Topology, node: Node) => NodeConfiguration
  readonly expects: (topology: Topology, node: Node) => readonly Expectation[]
}

/** How often a program says it: an exit that does not exist is told of no times. */
export const countMatches = (output: string, pattern: RegExp) => [...output.matchAll(pattern)].length
