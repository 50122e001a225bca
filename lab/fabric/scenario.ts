import type { FabricSizes, Node, Topology } from './topology.ts'

/** A node's `ip -batch` commands and FRR configuration. */
export interface NodeConfiguration {
  readonly ip: readonly string[]
  /** FRR daemons besides zebra and staticd, and frr.conf. Servers run no FRR. */
  readonly frr?: { readonly daemons: readonly string[]; readonly text: string }
}

/** A condition on a command's output that holds once the network has converged. */
export interface Expectation {
  /** For example `3 OSPFv2 neighbors`. */
  readonly description: string
  readonly argv: readonly string[]
  readonly isMet: (output: string) => boolean
}

/** A test network: topology, node configuration and convergence conditions. */
export interface Scenario {
  readonly name: string
  readonly summary: string
  readonly topology: (sizes: FabricSizes) => Topology
  readonly configure: (topology: Topology, node: Node) => NodeConfiguration
  readonly expects: (topology: Topology, node: Node) => readonly Expectation[]
}

export const countMatches = (output: string, pattern: RegExp) => [...output.matchAll(pattern)].length
