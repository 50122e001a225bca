import type { MessageJson } from '../../protocol/messages/catalog.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { Mark } from '../filtering/marks.ts'
import type { Packet } from './packet.ts'

/** One node on a path, with ingress and egress details. Fields that do not apply are null. */
export interface TraceHop {
  readonly hostname: string
  readonly inPort: string | null
  readonly inVlan: number | null
  /** The VNIs of the tunnels that end and start at this node. */
  readonly inTunnel: number | null
  readonly outTunnel: number | null
  /** For a routed hop: the L3 interfaces and VRFs, the matched route and the next hop. */
  readonly inRouterIf: string | null
  readonly inVrf: string | null
  readonly route: string | null
  readonly via: string | null
  readonly outRouterIf: string | null
  readonly outVrf: string | null
  readonly outPort: string | null
  readonly outVlan: number | null
  /** The smallest MTU of the interfaces traversed on this node. */
  readonly mtu: number | null
}

/** The VTEP addresses of a VXLAN tunnel, and the index of the hop that encapsulates. */
interface PathTunnel extends Packet {
  readonly vni: number
  readonly hopIndex: number
}

/** A path under construction. It is immutable, because branching paths share their prefix. */
export interface PartialPath {
  readonly hops: readonly TraceHop[]
  readonly warnings: readonly MessageJson[]
  /** Forwarding lookups already made on this path. Repeating one means a loop. */
  readonly visited: ReadonlySet<string>
  readonly tunnels: readonly PathTunnel[]
  /** The packet as it was last routed, after any NAT. */
  readonly packet?: Packet | undefined
  /** The `hoplimit` of the route by which the first node sends it, if any. */
  readonly hopLimit?: number | undefined
  /** The cables that the packet crosses inside a tunnel, each by the index of the hop before it. */
  readonly tunneledCables?: readonly number[]
  /** The mark that the outer packet of the last tunnel has at its far end, if any. */
  readonly tunnelMark?: { readonly hopIndex: number; readonly mark: Mark } | undefined
}

/** The L3 interface by which a frame has left for a neighbor without an agent, and reached its port. */
export interface NetworkExit extends PortRef {
  readonly ip: string
  /** True if the neighbor is the destination, and false for a gateway. */
  readonly isHost: boolean
  /** True if the interface is a bridge port, on which the frame of another such host has come in. */
  readonly isBridged?: boolean
}

/** Why a packet goes no further, or cannot be followed. */
export interface PathStop {
  readonly verdict: 'dropped' | 'unknown'
  readonly reason: MessageJson
  readonly exit?: NetworkExit
  /** Set if the outer packet of a tunnel has left. */
  readonly outerExit?: NetworkExit | undefined
  /** Set in the graph if the packet also goes on, past a switch or an underlay without an agent. */
  readonly isLinkGap?: true
}

/**
 * A packet is delivered only if a live agent reports the destination as its own, or as in
 * `agentless-target.ts`. `interface` is then empty.
 */
type PathEnd = { readonly verdict: 'delivered'; readonly interface: string } | PathStop

export interface TracePath extends PartialPath {
  readonly end: PathEnd
  /** Set if it is delivered to the outside. */
  readonly exit?: NetworkExit
}

/**
 * A stream of paths. Every forwarding lookup first yields `undefined`, so that the consumer can yield to the
 * event loop or give up: the number of paths is unbounded.
 */
export type PathStream<T = TracePath> = Generator<T | undefined>

export const EMPTY_HOP: Omit<TraceHop, 'hostname'> = {
  inPort: null,
  inVlan: null,
  inTunnel: null,
  outTunnel: null,
  inRouterIf: null,
  inVrf: null,
  route: null,
  via: null,
  outRouterIf: null,
  outVrf: null,
  outPort: null,
  outVlan: null,
  mtu: null,
}

export function startPath(hostname: string): PartialPath {
  return { hops: [{ ...EMPTY_HOP, hostname }], warnings: [], visited: new Set(), tunnels: [] }
}

export const getLastHop = ({ hops }: PartialPath) => hops.at(-1)!

export function appendHop(path: PartialPath, hop: Pick<TraceHop, 'hostname' | 'inPort' | 'inVlan'>) {
  return { ...path, hops: [...path.hops, { ...EMPTY_HOP, ...hop }] }
}

export function updateLastHop(path: PartialPath, fields: Partial<TraceHop>): PartialPath {
  return { ...path, hops: [...path.hops.slice(0, -1), { ...getLastHop(path), ...fields }] }
}

/** Lowers the MTU of the last hop to that of an interface it traverses. */
export function lowerLastHopMtu(path: PartialPath, mtu: number | null): PartialPath {
  const current = getLastHop(path).mtu
  return mtu === null || (current !== null && current <= mtu) ? path : updateLastHop(path, { mtu })
}

const TUNNEL_VISIT_PREFIX = 'tunnel '

/** Marks a path that has entered a tunnel. The outer packets of further tunnels keep the mark. */
export const toTunnelVisit = (port: PortRef): string =>
  `${TUNNEL_VISIT_PREFIX}${port.hostname} ${port.interface}`

export const isTunnelVisit = (key: string): boolean => key.startsWith(TUNNEL_VISIT_PREFIX)

/** Returns undefined if the path has already visited `key`. */
export function markVisited(path: PartialPath, key: string): PartialPath | undefined {
  return path.visited.has(key) ? undefined : { ...path, visited: new Set([...path.visited, key]) }
}

/** Returns the smallest MTU on the path in bytes; null if none is known. */
export function getPathMtu({ hops }: Pick<PartialPath, 'hops'>): number | null {
  const mtus = hops.flatMap(({ mtu }) => mtu ?? [])
  return mtus.length > 0 ? Math.min(...mtus) : null
}

/**
 * True if the first node of a path sends the packet, rather than receives it from a device without an agent.
 */
export const isOwnPacket = ({ hops, warnings }: PartialPath): boolean =>
  hops[0]!.inRouterIf === null && !warnings.some(({ code }) => code === 'source-without-agent')
