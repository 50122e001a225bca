import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'

/** Where packets can be lost: in a node, or on a cable. */
export interface Place {
  /** Such as `leaf03`, or `leaf03 swp51 to spine01 swp3`. It is the same from either end of a cable. */
  readonly name: string
  /** The node, or the two that the cable connects. */
  readonly hostnames: readonly string[]
  /** Set for a cable. */
  readonly ends?: readonly [PortRef, PortRef]
}

/** Has one object for each place, so that sets of places can be intersected. */
export class PlaceIndex {
  private readonly places = new Map<string, Place>()

  getNode(hostname: string): Place {
    return this.intern({ name: hostname, hostnames: [hostname] })
  }

  getCable(one: PortRef, other: PortRef): Place {
    const isInOrder = formatPort(one) < formatPort(other)
    const ends = isInOrder ? ([one, other] as const) : ([other, one] as const)
    const hostnames = ends.map(({ hostname }) => hostname)
    return this.intern({ name: ends.map(formatPort).join(' to '), hostnames, ends })
  }

  private intern(place: Place): Place {
    if (!this.places.has(place.name)) this.places.set(place.name, place)
    return this.places.get(place.name)!
  }
}

/** Puts nodes before cables. */
export const comparePlaces = (a: Place, b: Place): number =>
  a.hostnames.length - b.hostnames.length || naturalCompare(a.name, b.name)
