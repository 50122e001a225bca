import type { Message } from '../../model/messages/catalog.ts'

/** A node on the way of a packet, with how it comes in and goes out. What does not apply is null. */
export interface Hop {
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
export interface Trail {
  readonly hops: readonly Hop[]
  readonly warnings: readonly Message[]
  /** Where the packet was looked at already, and as what: a second time is a loop. */
  readonly seen: ReadonlySet<string>
}

/** How a way ends. Only who has the destination itself, and says so now, has got the packet. */
type End =
  | { readonly verdict: 'delivered'; readonly interface: string }
  | { readonly verdict: 'dropped' | 'unknown'; readonly why: Message }

export interface Path extends Trail {
  readonly end: End
}

/**
 * Ways as they are found. At each place comes `undefined` first: there may be more ways than anybody can
 * wait for, and whoever takes them can let others have a turn, or give up.
 */
export type Ways<T = Path> = Generator<T | undefined>

const NOTHING: Omit<Hop, 'hostname'> = {
  ...{ inPort: null, inVlan: null, inTunnel: null, outTunnel: null, inRouterIf: null, inVrf: null },
  ...{ route: null, via: null, outRouterIf: null, outVrf: null, outPort: null, outVlan: null, mtu: null },
}

export function startAt(hostname: string): Trail {
  return { hops: [{ ...NOTHING, hostname }], warnings: [], seen: new Set() }
}

export const here = ({ hops }: Trail) => hops.at(-1)!

/** The way with the next node, into which the packet comes by a port. */
export function entering(trail: Trail, hop: Pick<Hop, 'hostname' | 'inPort' | 'inVlan'>): Trail {
  return { ...trail, hops: [...trail.hops, { ...NOTHING, ...hop }] }
}

/** The way with more known of the node where it is. */
export function noted(trail: Trail, known: Partial<Hop>): Trail {
  return { ...trail, hops: [...trail.hops.slice(0, -1), { ...here(trail), ...known }] }
}

/** The way through an interface of the node where it is. */
export function through(trail: Trail, mtu: number | null): Trail {
  const before = here(trail).mtu
  return mtu === null || (before !== null && before <= mtu) ? trail : noted(trail, { mtu })
}

export function warned(trail: Trail, warning: Message): Trail {
  const isKnown = trail.warnings.some(({ sentence }) => sentence === warning.sentence)
  return isKnown ? trail : { ...trail, warnings: [...trail.warnings, warning] }
}

/** The way with one more place where the packet was looked at; undefined: it was there before. */
export function seenAt(trail: Trail, place: string): Trail | undefined {
  return trail.seen.has(place) ? undefined : { ...trail, seen: new Set([...trail.seen, place]) }
}

/** The largest packet that passes whole, in bytes; null: no MTU is known. */
export function mtuOf({ hops }: Pick<Trail, 'hops'>): number | null {
  const known = hops.flatMap(({ mtu }) => mtu ?? [])
  return known.length > 0 ? Math.min(...known) : null
}
