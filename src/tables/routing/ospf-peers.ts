import type { Row, StoredRow } from '../core/table.ts'

/**
 * Who the neighbours of an interface are. OSPF tells router ids and addresses only; the host and the
 * interface that have them are known from the rows of all hosts. Where several could be meant, as on
 * unnumbered interfaces, which share an address, none is named; a neighbour without an agent goes by its
 * router id.
 */
export function createPeerResolver(everyone: readonly StoredRow[]): (stored: StoredRow) => Row {
  const byAddress = othersBy(everyone, ({ row }) => `${versionOf(row)} ${row.address}`)
  const byRouter = othersBy(everyone, ({ row }) => String(row.routerId))
  return ({ hostname, row }) => {
    const ids = Array.isArray(row.neighbors) ? row.neighbors.map(String) : []
    const addresses = Array.isArray(row.neighborAddresses) ? row.neighborAddresses : []
    const version = versionOf(row)
    const peers = ids.map((id, i) => {
      const there = addresses[i] ? byAddress(hostname, `${version} ${addresses[i]}`) : undefined
      return { hostname: (there ?? byRouter(hostname, id))?.hostname ?? id, interface: there?.interface }
    })
    return {
      peerHostname: peers.map((peer) => peer.hostname).join(', ') || null,
      peerInterface: peers.flatMap((peer) => peer.interface ?? []).join(', ') || null,
    }
  }
}

/** The one host and interface that rows of others mean, as far as it is one. */
interface Meant {
  readonly hostname: string | undefined
  readonly interface: string | undefined
}

/**
 * Looks up whom the rows of other hosts with this key mean; undefined: there are none. Once for each key: any
 * host may say a hundred thousand times that it has the same neighbour.
 */
function othersBy(everyone: readonly StoredRow[], keyOf: (stored: StoredRow) => string) {
  const rows = Map.groupBy(everyone, keyOf)
  const known = new Map<string, Meant | undefined>()
  return (hostname: string, key: string): Meant | undefined => {
    const place = `${hostname} ${key}`
    if (known.has(place)) return known.get(place)
    const others = (rows.get(key) ?? []).filter((other) => other.hostname !== hostname)
    const meant = {
      hostname: only(others.map((other) => other.hostname)),
      interface: only(others.map(({ row }) => String(row.interface))),
    }
    known.set(place, others.length > 0 ? meant : undefined)
    return known.get(place)
  }
}

const versionOf = ({ daemon }: Row) => (String(daemon).endsWith('ospf6d') ? 3 : 2)

/** What all of them are, if they are the same. */
function only(names: readonly string[]): string | undefined {
  const different = new Set(names)
  return different.size === 1 ? names[0] : undefined
}
