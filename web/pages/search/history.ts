import { linkPeer } from './attachment.ts'
import { type HistoryEntry, joinPhrases, linkPort, linkSearch, type Phrase, phrase } from './finding.ts'
import type { AddressEventRow, ChangeRow, LldpRow } from './reader.ts'

function parseLocation(location: string) {
  const [hostname = '', name = '', mac] = location.split(' ')
  return { port: { hostname, interface: name }, mac: mac?.slice(1, -1) }
}

function describeLocation(location: string | null): Phrase {
  if (location === null) return []
  const { port, mac } = parseLocation(location)
  return mac === undefined ? [linkPort(port)] : phrase`${linkPort(port)} (ARP/ND, ${linkSearch(mac)})`
}

/** @param subject starts the sentence; without it, the verb does */
export function toAddressEntry(
  { time, what, vlan, from, to }: AddressEventRow,
  subject: Phrase = [],
): HistoryEntry {
  const origin = describeLocation(from)
  const target = describeLocation(to)
  const verb = subject.length > 0 ? phrase`${subject} ${what}` : `${what[0]!.toUpperCase()}${what.slice(1)}`
  const place =
    from === null
      ? phrase`on ${target}`
      : to === null
        ? phrase`from ${origin}`
        : phrase`from ${origin} to ${target}`
  return {
    time: time * 1000,
    text: joinPhrases([phrase`${verb} ${place}`, vlan === null ? '' : `VLAN ${vlan}`]),
    kind: what === 'was' ? 'initial' : from === null ? 'added' : 'replaced',
  }
}

/**
 * Drops the routine aging of ARP and ND entries from the chronological events of an IP address. It keeps a
 * new MAC address and, while no node owns the address, the first entry to appear and the last to go.
 */
export function dropNeighborAging(events: readonly AddressEventRow[]): AddressEventRow[] {
  const owners = new Set<string>()
  const neighbors = new Set<string>()
  let latestMac: string | undefined
  return events.filter(({ what, from, to }) => {
    const { mac } = parseLocation(to ?? from ?? '')
    const locations = mac === undefined ? owners : neighbors
    const wasEmpty = locations.size === 0
    if (from !== null) locations.delete(from)
    if (to !== null) locations.add(to)
    if (mac === undefined) return true
    const isNewMac = to !== null && mac !== latestMac
    if (to !== null) latestMac = mac
    return isNewMac || what === 'moved' || (owners.size === 0 && (wasEmpty || locations.size === 0))
  })
}

/** Returns the MAC addresses in chronological events, the latest first. */
export const listEventMacs = (events: readonly AddressEventRow[]): string[] =>
  events
    .flatMap(({ from, to }) => [from, to].flatMap((text) => (text && parseLocation(text).mac) ?? []))
    .reverse()

/**
 * Describes the changes of a table's rows.
 * @param labels the fields that matter, with their names; an update of any other field is left out
 */
export function toChangeEntries<T extends object>(
  changes: readonly ChangeRow<T>[],
  describe: (row: T & { readonly hostname: string }) => Phrase,
  labels: Partial<Record<keyof T, string>> = {},
): HistoryEntry[] {
  const format = (value: unknown) => [value ?? []].flat().join(', ') || 'none'
  return changes.flatMap(({ hostname, before, after, lastChanged }): HistoryEntry[] => {
    const subject = describe({ ...(after ?? before)!, hostname })
    const time = lastChanged * 1000
    if (!before) return [{ time, text: phrase`${subject} appeared`, kind: 'added' }]
    if (!after) return [{ time, text: phrase`${subject} was removed`, kind: 'replaced' }]
    const differences = (Object.keys(labels) as (keyof T)[])
      .filter((field) => format(before[field]) !== format(after[field]))
      .map((field) => `${labels[field]} changed from ${format(before[field])} to ${format(after[field])}`)
    return differences.length === 0
      ? []
      : [{ time, text: phrase`${subject}: ${differences.join('; ')}`, kind: 'replaced' }]
  })
}

export const toCableEntries = (changes: readonly ChangeRow<LldpRow>[]) =>
  toChangeEntries(changes, (row) => phrase`LLDP neighbor ${linkPeer(row)} on ${linkPort(row)}`)
