import type { Row, StoredRow } from '../core/table.ts'

/**
 * Who the neighbours of an interface are. OSPF tells router ids and addresses only; the host and the
 * interface that have them are known from the rows of all hosts. Where several could be meant, as on
 * unnumbered interfaces, which share an address, none is named; a neighbour without an agent goes by its
 * router id.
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

/** The one host and interface that rows of others mean, as far as it is one. */
interface PeerMatch {
  readonly hostname: string | undefined
  readonly interface: string | undefined
}

/**
 * Looks up whom the rows of other hosts with this key mean; undefined: there are none. Once for each key: any
 * host may say a hundred thousand times that it has the same neighbour.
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

/** What all of them are, if they are the same. */
function getUniqueValue(names: readonly string[]): string | undefined {
  const unique = new Set(names)
  return unique.size === 1 ? names[0] : undefined
}
