/** Where a node has an address. */
export interface AddressLocation {
  /** `own`: it is the node's; `learned`: it is behind this interface; `far`: behind another switch. */
  readonly kind: 'own' | 'learned' | 'far'
  readonly interface: string
  /** The MAC address by which the node knows an IP address. */
  readonly mac?: string
}

/** What became of an address on a node. */
export interface AddressSighting {
  readonly hostname: string
  /** When the agent saw it, by the master's clock; ms since the epoch. */
  readonly time: number
  readonly vlan: number | null
  readonly before: AddressLocation | undefined
  readonly after: AddressLocation | undefined
  /** It was there when the while began that is asked for. */
  readonly isInitial?: true
}

export const TIMELINE_ACTIONS = [
  'was',
  'configured',
  'removed',
  'learned',
  'gone',
  'moved',
  'changed',
] as const

/** One sentence of the story of an address; `from` and `to` are a host and its interface. */
export interface TimelineEntry {
  readonly time: number
  readonly hostname: string
  readonly what: (typeof TIMELINE_ACTIONS)[number]
  readonly vlan: number | null
  readonly from: string | null
  readonly to: string | null
}

/** That an address left a node and came to another belongs together within this time, in milliseconds. */
const MOVE_WINDOW_MS = 60_000

/**
 * The story of an address, in the order of time. It has moved to another node where the one says that it is
 * behind another switch now, and the other has learned it. That it is gone here and learned there means
 * nothing by itself: switches forget who is quiet.
 */
export function buildAddressTimeline(sightings: readonly AddressSighting[]): TimelineEntry[] {
  const timeline: TimelineEntry[] = []
  const departures = new Set<TimelineEntry>()
  const arrivals = new Set<TimelineEntry>()
  for (const sighting of [...sightings].sort((a, b) => a.time - b.time)) {
    const entry = toTimelineEntry(sighting)
    if (!entry) continue
    const isDeparture = entry.what === 'gone' && sighting.after?.kind === 'far'
    const isArrival = entry.what === 'learned'
    const counterpart = [...(isDeparture ? arrivals : isArrival ? departures : [])].find(
      ({ time, hostname, vlan }) =>
        sighting.time - time <= MOVE_WINDOW_MS && hostname !== sighting.hostname && vlan === sighting.vlan,
    )
    if (counterpart) {
      const [gone, learned] = isDeparture ? [entry, counterpart] : [counterpart, entry]
      timeline[timeline.indexOf(counterpart)] = {
        ...learned,
        time: counterpart.time,
        what: 'moved',
        from: gone.from,
      }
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

/** Undefined where nothing is to be said: that an address is behind another switch, all others tell. */
function toTimelineEntry({
  hostname,
  time,
  vlan,
  before,
  after,
  isInitial,
}: AddressSighting): TimelineEntry | undefined {
  const [from, to] = [before, after].map((location) => (location?.kind === 'far' ? undefined : location))
  const action = isInitial && to ? 'was' : classifyTransition(from, to)
  const formatLocation = (location: AddressLocation | undefined) =>
    location
      ? `${hostname} ${location.interface}${location.mac === undefined ? '' : ` (${location.mac})`}`
      : null
  return action && { time, hostname, what: action, vlan, from: formatLocation(from), to: formatLocation(to) }
}

function classifyTransition(
  from: AddressLocation | undefined,
  to: AddressLocation | undefined,
): TimelineEntry['what'] | undefined {
  if (!from && !to) return undefined
  if (!to) return from!.kind === 'own' ? 'removed' : 'gone'
  if (from?.kind !== to.kind) return to.kind === 'own' ? 'configured' : 'learned'
  if (from.interface !== to.interface) return 'moved'
  return from.mac === to.mac ? undefined : 'changed'
}

/** As an operator reads it. */
export function formatTimelineEntry({ what: action, vlan, from, to }: TimelineEntry): string {
  const locationText = {
    was: `on ${to}`,
    configured: `on ${to}`,
    learned: `on ${to}`,
    removed: `from ${from}`,
    gone: `from ${from}`,
    moved: `from ${from} to ${to}`,
    changed: `from ${from} to ${to}`,
  }
  return `${action} ${locationText[action]}${vlan === null ? '' : `, VLAN ${vlan}`}`
}
