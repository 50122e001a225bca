/**
 * Names the fewest places that explain some lossy measurements (a greedy hitting set).
 *
 * Example: pings from leaf01, leaf02 and spine01 to leaf03 lose packets. The first two may cross either
 * uplink of leaf03, and the third only the one to spine01. All three have spine01, leaf03 and their cable in
 * common, so those are the candidates. The counters of that cable are a fourth measurement, which leaves only
 * the cable.
 */

import { comparePlaces, type Place } from './places.ts'

/** A measurement that shows loss. */
export interface Evidence {
  /** The places that its packets may cross: at least one. */
  readonly places: ReadonlySet<Place>
}

/** One fault. */
export interface Location<E extends Evidence> {
  /** Each of these alone would explain the evidence. */
  readonly candidates: readonly Place[]
  readonly evidence: readonly E[]
}

/**
 * Gives each measurement to one fault.
 * @param cleared places that a clean measurement has crossed. They are blamed only if no other place is left
 */
export function locateLoss<E extends Evidence>(
  evidence: readonly E[],
  cleared: ReadonlySet<Place> = new Set(),
): Location<E>[] {
  const suspects = new Map(evidence.map((one) => [one, selectSuspects(one, cleared)]))
  const unexplained = new Map<Place, Set<E>>()
  for (const [one, places] of suspects)
    for (const place of places) unexplained.set(place, (unexplained.get(place) ?? new Set<E>()).add(one))
  // A place that is the only suspect of a measurement is part of every explanation.
  const proven = new Set(suspects.values().flatMap((places) => (places.size === 1 ? places : [])))
  const ranked = [...unexplained.keys()].sort(comparePlaces)
  const count = (place: Place): number => unexplained.get(place)!.size
  const locations: Location<E>[] = []
  for (;;) {
    const open = ranked.filter((place) => count(place) > 0)
    if (open.length === 0) return locations
    const certain = open.filter((place) => proven.has(place))
    const best = (certain.length > 0 ? certain : open).reduce((a, b) => (count(b) > count(a) ? b : a))
    const explained = [...unexplained.get(best)!]
    const common = explained.map((one) => suspects.get(one)!).reduce((a, b) => a.intersection(b))
    locations.push({ candidates: [...common].sort(comparePlaces), evidence: explained })
    for (const one of explained) for (const place of suspects.get(one)!) unexplained.get(place)!.delete(one)
  }
}

function selectSuspects({ places }: Evidence, cleared: ReadonlySet<Place>): ReadonlySet<Place> {
  const uncleared = places.difference(cleared)
  return uncleared.size > 0 ? uncleared : places
}
