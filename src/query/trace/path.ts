import type { Message } from '../../model/messages/catalog.ts'

/** A node on the way of a packet, with how it comes in and goes out. What does not apply is null. */
export interface TraceHop {
  readonly hostname: string
  readonly inPort: string | null
  readonly inVlan: number | null
  /** The VNI of a tunnel that ends, or begins, at this node. */
  readonly inTunnel: number | null
  readonly outTunnel: number | null
  /** Where it is routed: between which interfaces and VRFs, by which route, to which next hop. */
  readonly inRouterIf: string | null
  readonly inVrf: string | null
  readonly route: string | null
  readonly via: string | null
  readonly outRouterIf: string | null
  readonly outVrf: string | null
  readonly outPort: string | null
  readonly outVlan: number | null
  /** The smallest of the interfaces that it passes here. */
  readonly mtu: number | null
}

/** The way until now. Ways that part have their beginning in common, so nothing in one is ever changed. */
export interface PartialPath {
  readonly hops: readonly TraceHop[]
  readonly warnings: readonly Message[]
  /** Where the packet was looked at already, and as what: a second time is a loop. */
  readonly visited: ReadonlySet<string>
}

/** How a way ends. Only who has the destination itself, and says so now, has got the packet. */
type PathEnd =
  | { readonly verdict: 'delivered'; readonly interface: string }
  | { readonly verdict: 'dropped' | 'unknown'; readonly reason: Message }

export interface TracePath extends PartialPath {
  readonly end: PathEnd
}

/**
 * Ways as they are found. At each place comes `undefined` first: there may be more ways than anybody can
 * wait for, and whoever takes them can let others have a turn, or give up.
 */
export type PathStream<T = TracePath> = Generator<T | undefined>

const EMPTY_HOP: Omit<TraceHop, 'hostname'> = {
  ...{ inPort: null, inVlan: null, inTunnel: null, outTunnel: null, inRouterIf: null, inVrf: null },
  ...{ route: null, via: null, outRouterIf: null, outVrf: null, outPort: null, outVlan: null, mtu: null },
}

export function startPath(hostname: string): PartialPath {
  return { hops: [{ ...EMPTY_HOP, hostname }], warnings: [], visited: new Set() }
}

export const getLastHop = ({ hops }: PartialPath) => hops.at(-1)!

/** The way with the next node, into which the packet comes by a port. */
export function appendHop(
  path: PartialPath,
  hop: Pick<TraceHop, 'hostname' | 'inPort' | 'inVlan'>,
): PartialPath {
  return { ...path, hops: [...path.hops, { ...EMPTY_HOP, ...hop }] }
}

/** The way with more known of the node where it is. */
export function updateLastHop(path: PartialPath, fields: Partial<TraceHop>): PartialPath {
  return { ...path, hops: [...path.hops.slice(0, -1), { ...getLastHop(path), ...fields }] }
}

/** The way through an interface of the node where it is. */
export function limitMtu(path: PartialPath, mtu: number | null): PartialPath {
  const current = getLastHop(path).mtu
  return mtu === null || (current !== null && current <= mtu) ? path : updateLastHop(path, { mtu })
}

export function appendWarning(path: PartialPath, warning: Message): PartialPath {
  const isDuplicate = path.warnings.some(({ sentence }) => sentence === warning.sentence)
  return isDuplicate ? path : { ...path, warnings: [...path.warnings, warning] }
}

/** The way with one more place where the packet was looked at; undefined: it was there before. */
export function markVisited(path: PartialPath, key: string): PartialPath | undefined {
  return path.visited.has(key) ? undefined : { ...path, visited: new Set([...path.visited, key]) }
}

/** The largest packet that passes whole, in bytes; null: no MTU is known. */
export function getPathMtu({ hops }: Pick<PartialPath, 'hops'>): number | null {
  const mtus = hops.flatMap(({ mtu }) => mtu ?? [])
  return mtus.length > 0 ? Math.min(...mtus) : null
}
