import type { Row, StoredRow } from '../core/table.ts'

/**
 * Resolves OSPF router IDs and neighbor addresses to hostnames and interfaces, using the rows of all hosts.
 * An ambiguous match, as with unnumbered interfaces that share an address, stays unresolved. A neighbor
 * without an agent is shown by its router ID.
 */
export function createPeerResolver(allRows: readonly StoredRow[]): (stored: StoredRow) => Row {
  const byAddress = createPeerLookup(allRows, ({ row }) => `${getOspfVersion(row)} ${row.address}`)
  const byRouter = createPeerLookup(allRows, ({ row }) => String(row.routerId))
  return ({ hostname, row }) => {
    const ids = Array.isArray(row.neighbors) ? row.neighbors.map(String) : []
    const addresses = Array.isArray(row.neighborAddresses) ? row.neighborAddresses : []
    const version = getOspfVersion(row)
    const peers = ids.map((id, i) => {
      const addressMatch = addresses[i] ? byAddress(hostname, `${version} ${addresses[i]}`) : undefined
      return {
        hostname: (addressMatch ?? byRouter(hostname, id))?.hostname ?? id,
        interface: addressMatch?.interface,
      }
    })
    return {
      peerHostname: peers.map((peer) => peer.hostname).join(', ') || null,
      peerInterface: peers.flatMap((peer) => peer.interface ?? []).join(', ') || null,
    }
  }
}

/** The hostname and interface of a peer, each undefined if ambiguous. */
interface PeerMatch {
  readonly hostname: string | undefined
  readonly interface: string | undefined
}

/**
 * Creates a lookup of the rows of other hosts by key. Results are cached, because an agent could list the
 * same neighbor 100,000 times.
 */
function createPeerLookup(allRows: readonly StoredRow[], getKey: (stored: StoredRow) => string) {
  const rows = Map.groupBy(allRows, getKey)
  const cache = new Map<string, PeerMatch | undefined>()
  return (hostname: string, key: string): PeerMatch | undefined => {
    const cacheKey = `${hostname} ${key}`
    if (cache.has(cacheKey)) return cache.get(cacheKey)
    const others = (rows.get(key) ?? []).filter((other) => other.hostname !== hostname)
    const match = {
      hostname: getUniqueValue(others.map((other) => other.hostname)),
      interface: getUniqueValue(others.map(({ row }) => String(row.interface))),
    }
    cache.set(cacheKey, others.length > 0 ? match : undefined)
    return cache.get(cacheKey)
  }
}

const getOspfVersion = ({ daemon }: Row) => (String(daemon).endsWith('ospf6d') ? 3 : 2)

/** Returns the common value if all values are equal. */
function getUniqueValue(names: readonly string[]): string | undefined {
  const unique = new Set(names)
  return unique.size === 1 ? names[0] : undefined
}
