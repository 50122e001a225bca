import type { Port, PortMap } from './port-map.ts'

/** What fails at one time. */
export interface Failure {
  readonly nodes: ReadonlySet<string>
  /** Includes the ports of the nodes, and the far end of each cable. */
  readonly ports: ReadonlySet<Port>
}

export function createFailure(map: PortMap, nodes: readonly string[], ports: readonly Port[] = []): Failure {
  const own = [...ports, ...nodes.flatMap((hostname) => map.list(hostname))]
  return { nodes: new Set(nodes), ports: new Set(own.flatMap((port) => [port, port.peer ?? port])) }
}

/** Worst first. `degraded` means that the paths survive, but are too small or have a fault. */
export const IMPACT_RESULTS = ['cut', 'reconvergence', 'degraded', 'unknown', 'survives'] as const
export type ImpactResult = (typeof IMPACT_RESULTS)[number]

export const PAIR_RESULTS = IMPACT_RESULTS.filter((result) => result !== 'degraded')
export type PairResult = (typeof PAIR_RESULTS)[number]

export const IMPACT_CODES = [
  ...['no-cabling', 'no-next-hop', 'withdrawal', 'doubtful-path', 'route', 'bridged', 'gateway', 'mlag'],
  ...['bgp', 'unmonitored', 'not-modeled', 'not-current', 'not-found', 'too-large', 'no-path'],
  ...['capacity', 'open-fault', 'flow'],
] as const

/** One reason why a failure is not safe. */
export interface ImpactFinding {
  readonly result: Exclude<ImpactResult, 'survives'>
  readonly code: (typeof IMPACT_CODES)[number]
  /** The nodes that it affects. */
  readonly nodes: readonly string[]
  /** A short phrase without a final period. */
  readonly reason: string
  readonly pairs?: number
  readonly example?: string
  /** The names of the flows that it is about. */
  readonly flows?: readonly string[]
}
