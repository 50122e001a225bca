/** The location of an address, as one node sees it. */
export interface AddressLocation {
  /** `own`: configured on the node. `learned`: behind this interface. `far`: behind another switch. */
  readonly kind: 'own' | 'learned' | 'far'
  readonly interface: string
  /** The MAC address that the IP address resolves to. */
  readonly mac?: string
}

/** A change in the location of an address on one node. */
export interface AddressLocationChange {
  readonly hostname: string
  /** The time the agent observed the change, in ms since the epoch on the master's clock. */
  readonly time: number
  readonly vlan: number | null
  readonly before: AddressLocation | undefined
  readonly after: AddressLocation | undefined
  /** True if the address was already there at the start of the range. */
  readonly isInitial?: true
}

export const ADDRESS_EVENT_ACTIONS = [
  'was',
  'configured',
  'removed',
  'learned',
  'gone',
  'moved',
  'changed',
] as const

/** One event in an address timeline. `from` and `to` name a host and interface. */
export interface AddressEvent {
  readonly time: number
  readonly hostname: string
  readonly what: (typeof ADDRESS_EVENT_ACTIONS)[number]
  readonly vlan: number | null
  readonly from: string | null
  readonly to: string | null
  /** Set if the event is about a node's ARP or ND entry for the address, and not about its owner. */
  readonly isNeighborEntry?: true
}

/** A departure and an arrival within this window count as one move. */
const MOVE_WINDOW_MS = 60_000

/**
 * Builds the chronological timeline of an address. A move between nodes requires that one reports the address
 * as remote and the other learns it. A plain removal followed by learning elsewhere is not a move, because
 * switches age out idle addresses.
 */
export function buildAddressTimeline(sightings: readonly AddressLocationChange[]): AddressEvent[] {
  const timeline: AddressEvent[] = []
  const departures = new Set<AddressEvent>()
  const arrivals = new Set<AddressEvent>()
  for (const sighting of [...sightings].sort((a, b) => a.time - b.time)) {
    const entry = toTimelineEntry(sighting)
    if (!entry) continue
    // An arrival or departure that has been undone cannot be half of a later move.
    for (const event of arrivals)
      if (event.vlan === entry.vlan && event.to === entry.from) arrivals.delete(event)
    for (const event of departures)
      if (event.vlan === entry.vlan && event.from === entry.to) departures.delete(event)
    const isDeparture = entry.what === 'gone' && sighting.after?.kind === 'far'
    const isArrival = entry.what === 'learned'
    const counterpart = [...(isDeparture ? arrivals : isArrival ? departures : [])].find(
      ({ time, hostname, vlan }) =>
        sighting.time - time <= MOVE_WINDOW_MS && hostname !== sighting.hostname && vlan === sighting.vlan,
    )
    if (counterpart) {
      const gone = isDeparture ? entry : counterpart
      const learned = isDeparture ? counterpart : entry
      const index = timeline.indexOf(counterpart)
      timeline[index] = { ...learned, time: counterpart.time, what: 'moved', from: gone.from }
      departures.delete(counterpart)
      arrivals.delete(counterpart)
      continue
    }
    timeline.push(entry)
    if (isDeparture) departures.add(entry)
    if (isArrival) arrivals.add(entry)
  }
  return timeline
}

/** Returns undefined if nothing relevant changed. Remote entries are ignored: every switch has one. */
function toTimelineEntry(sighting: AddressLocationChange): AddressEvent | undefined {
  const { hostname, time, vlan, before, after, isInitial } = sighting
  const from = before?.kind === 'far' ? undefined : before
  const to = after?.kind === 'far' ? undefined : after
  const action = isInitial && to ? 'was' : classifyTransition(from, to)
  const formatLocation = (location: AddressLocation | undefined) =>
    location
      ? `${hostname} ${location.interface}${location.mac === undefined ? '' : ` (${location.mac})`}`
      : null
  if (!action) return undefined
  const event = { time, hostname, what: action, vlan, from: formatLocation(from), to: formatLocation(to) }
  return (to ?? from)?.mac === undefined ? event : { ...event, isNeighborEntry: true }
}

function classifyTransition(from?: AddressLocation, to?: AddressLocation): AddressEvent['what'] | undefined {
  if (!from && !to) return undefined
  if (!to) return from!.kind === 'own' ? 'removed' : 'gone'
  if (from?.kind !== to.kind) return to.kind === 'own' ? 'configured' : 'learned'
  if (from.interface !== to.interface) return 'moved'
  return from.mac === to.mac ? undefined : 'changed'
}

export function describeAddressEvent(event: AddressEvent, isIpv6: boolean): string {
  const { what: action, vlan, from, to, isNeighborEntry } = event
  const subject = isNeighborEntry ? `${isIpv6 ? 'ND' : 'ARP'} entry ` : ''
  const locationText = {
    was: `on ${to}`,
    configured: `on ${to}`,
    learned: `on ${to}`,
    removed: `from ${from}`,
    gone: `from ${from}`,
    moved: `from ${from} to ${to}`,
    changed: `from ${from} to ${to}`,
  }
  return `${subject}${action} ${locationText[action]}${vlan === null ? '' : `, VLAN ${vlan}`}`
}
