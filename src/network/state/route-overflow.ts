import { crc32 } from 'node:zlib'
import { copyText } from '../../base/text/text-cache.ts'
import { parseRouteKey } from '../../tables/l3/route.ts'
import type { RowOverflow } from './held-table.ts'

/** A node with more outside prefixes in one VRF and IP version has an Internet table, or a part of one. */
export const MAX_OUTSIDE_PREFIXES = 1000
export const MAX_SPARE_ROUTES_PER_NODE = 2500
/** A count is exact up to this size, and has a standard error of at most 3% above it. */
const MAX_SAMPLE_SIZE = 2048

/** The number of a node's routes, in one VRF and IP version, that the model does not hold. */
export interface UnheldRoutes {
  readonly vrf: string
  readonly version: 4 | 6
  readonly count: number
}

/** Counts distinct keys by the hashes that begin with `level` zero bits (Gibbons' distinct sampling). */
class RouteCounter {
  readonly vrf: string
  readonly version: 4 | 6
  spareCount = 0
  private level = 0
  private readonly sample = new Set<number>()

  constructor(vrf: string, version: 4 | 6) {
    this.vrf = vrf
    this.version = version
  }

  get count(): number {
    return this.sample.size * 2 ** this.level
  }

  /** Returns true if the count has changed. */
  update(key: string, exists: () => boolean): boolean {
    const hash = Math.imul(crc32(key), 0x9e3779b1)
    const before = this.count
    if (Math.clz32(hash) < this.level) return false
    if (exists()) this.sample.add(hash)
    else this.sample.delete(hash)
    if (this.sample.size > MAX_SAMPLE_SIZE) {
      this.level++
      for (const other of this.sample) if (Math.clz32(other) < this.level) this.sample.delete(other)
    }
    return this.count !== before
  }
}

/**
 * Handles the routes of large tables that no selection asks for. It has the model hold the first ones of each
 * VRF and IP version, so that a small table beside a large one is complete, and counts the others. Host
 * routes are workloads, and are ignored.
 */
export class RouteOverflow implements RowOverflow {
  private readonly hosts = new Map<string, { spare: Set<string>; counters: Map<string, RouteCounter> }>()

  reset(hostname: string): void {
    this.hosts.delete(hostname)
  }

  place(hostname: string, key: string, exists: () => boolean): ReturnType<RowOverflow['place']> {
    const { vrf, type, version, isHost } = parseRouteKey(key)
    if (isHost || type !== 'unicast') return undefined
    if (!this.hosts.has(hostname)) this.hosts.set(hostname, { spare: new Set(), counters: new Map() })
    const { spare, counters } = this.hosts.get(hostname)!
    const group = `${vrf} ${version}`
    if (!counters.has(group)) counters.set(copyText(group), new RouteCounter(copyText(vrf), version))
    const counter = counters.get(group)!
    const hasRoom =
      counter.count === 0 &&
      counter.spareCount < MAX_OUTSIDE_PREFIXES &&
      spare.size < MAX_SPARE_ROUTES_PER_NODE
    if (!hasRoom && !spare.has(key)) return counter.update(key, exists) ? 'counted' : undefined
    const before = spare.size
    if (exists()) spare.add(copyText(key))
    else spare.delete(key)
    counter.spareCount += spare.size - before
    return 'held'
  }

  /** Returns the present counts, by hostname. */
  listUnheld(): ReadonlyMap<string, readonly UnheldRoutes[]> {
    const list = (counters: Iterable<RouteCounter>) =>
      [...counters].flatMap(({ vrf, version, count }) => (count > 0 ? { vrf, version, count } : []))
    return new Map([...this.hosts].map(([hostname, { counters }]) => [hostname, list(counters.values())]))
  }
}
