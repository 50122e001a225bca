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
  readonly already?: true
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
const TOGETHER_MS = 60_000

/**
 * The story of an address, in the order of time. It has moved to another node where the one says that it is
 * behind another switch now, and the other has learned it. That it is gone here and learned there means
 * nothing by itself: switches forget who is quiet.
 */
export function buildAddressTimeline(sightings: readonly AddressSighting[]): TimelineEntry[] {
  const story: TimelineEntry[] = []
  const left = new Set<TimelineEntry>()
  const came = new Set<TimelineEntry>()
  for (const one of [...sightings].sort((a, b) => a.time - b.time)) {
    const sentence = sentenceOf(one)
    if (!sentence) continue
    const isLeaving = sentence.what === 'gone' && one.after?.kind === 'far'
    const isComing = sentence.what === 'learned'
    const other = [...(isLeaving ? came : isComing ? left : [])].find(
      ({ time, hostname, vlan }) =>
        one.time - time <= TOGETHER_MS && hostname !== one.hostname && vlan === one.vlan,
    )
    if (other) {
      const [gone, learned] = isLeaving ? [sentence, other] : [other, sentence]
      story[story.indexOf(other)] = { ...learned, time: other.time, what: 'moved', from: gone.from }
      left.delete(other)
      came.delete(other)
      continue
    }
    story.push(sentence)
    if (isLeaving) left.add(sentence)
    if (isComing) came.add(sentence)
  }
  return story
}

/** Undefined where nothing is to be said: that an address is behind another switch, all others tell. */
function sentenceOf({
  hostname,
  time,
  vlan,
  before,
  after,
  already,
}: AddressSighting): TimelineEntry | undefined {
  const [from, to] = [before, after].map((place) => (place?.kind === 'far' ? undefined : place))
  const what = already && to ? 'was' : whatOf(from, to)
  const textOf = (place: AddressLocation | undefined) =>
    place ? `${hostname} ${place.interface}${place.mac === undefined ? '' : ` (${place.mac})`}` : null
  return what && { time, hostname, what, vlan, from: textOf(from), to: textOf(to) }
}

function whatOf(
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
export function formatTimelineEntry({ what, vlan, from, to }: TimelineEntry): string {
  const where = {
    was: `on ${to}`,
    configured: `on ${to}`,
    learned: `on ${to}`,
    removed: `from ${from}`,
    gone: `from ${from}`,
    moved: `from ${from} to ${to}`,
    changed: `from ${from} to ${to}`,
  }
  return `${what} ${where[what]}${vlan === null ? '' : `, VLAN ${vlan}`}`
}
