import { truncatePrintable } from '../../base/text/format/table.ts'
import { parseTypedHostIp } from '../../base/text/net/typed-address.ts'
import { toColumns } from '../core/columns.ts'
import {
  createEventBuilder,
  formatFieldForEvent,
  formatListForEvent,
  getFieldChange,
} from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter, getStringArgument, matchesFilter } from '../core/filters.ts'
import type { EventDraft, QueryArguments, Row, StoredRow, Table, TableChange } from '../core/table.ts'

const keys = ['interface', 'daemon']

const localColumns = toColumns(
  'Hostname',
  'Interface',
  'Area?',
  { header: 'Type', cell: ({ row }) => `${row.type}${getOspfVersion(row) === 3 ? ' (v3)' : ''}` },
  'State',
)

/**
 * OSPF interfaces and their neighbors. `daemon` is ospfd, an instance such as `ospfd-1`, or ospf6d for
 * OSPFv3. `state` is the neighbors' state, or the reason that there are none. Intervals are in seconds. The
 * three neighbor lists are parallel.
 */
export const ospfTable: Table = {
  name: 'ospf',
  fields: [
    ...[...keys, 'vrf', 'area', 'type', 'state', 'neighbors', 'neighborStates', 'neighborAddresses'],
    ...['routerId', 'address', 'cost', 'mtu', 'helloInterval', 'deadInterval', 'passive'],
  ],
  types: {
    integer: ['cost', 'mtu', 'helloInterval', 'deadInterval'],
    boolean: ['passive'],
    list: ['neighbors', 'neighborStates', 'neighborAddresses'],
  },
  formats: { helloInterval: 'seconds', deadInterval: 'seconds' },
  keys,
  shows: [
    {
      name: 'ospf',
      usage: `show ospf [<remote-interface>] [area <area-id>] ${COMMON_QUERY_USAGE}`,
      summary: 'OSPF and OSPFv3: interfaces, areas and neighbors',
      columns: toColumns(...localColumns, 'Peer Hostname?', 'Peer Interface?', 'Last Changed'),
      changeColumns: localColumns,
      derived: { fields: ['peerHostname', 'peerInterface'], compute: createPeerResolver },
      filter: buildFilter,
    },
  ],
  toEvent,
}

export const getOspfVersion = ({ daemon }: Row): 2 | 3 => (String(daemon).endsWith('ospf6d') ? 3 : 2)

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'remote-interface')
  const isAddress = parseTypedHostIp(getStringArgument(args, 'remote-interface') ?? '') !== undefined
  const text = getStringArgument(args, 'area-id')
  const area = text === undefined ? undefined : parseAreaArgument(text)
  // Other CLIs select a neighbor by its router ID or address.
  const isNeighbor = (row: Row) => [row.neighbors, row.neighborAddresses].flat().some(name)
  return ({ row }) => (name(row.interface) || (isAddress && isNeighbor(row))) && matchesFilter(area, row.area)
}

/** Accepts dotted or decimal notation: 1 is 0.0.0.1. */
function parseAreaArgument(text: string): string {
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(text)) return text
  if (!/^\d{1,10}$/.test(text) || Number(text) > 0xffff_ffff)
    throw new Error(`invalid OSPF area "${text}": expected a value such as 0.0.0.1 or 1`)
  return [24, 16, 8, 0].map((shift) => (Number(text) >>> shift) & 255).join('.')
}

const FULL = 'Full'

/** Reports neighbors that leave or reach the Full state. */
function toEvent(change: TableChange): EventDraft | undefined {
  const name = formatFieldForEvent(change.after ?? change.before, 'interface')
  const daemon = formatFieldForEvent(change.after ?? change.before, 'daemon')
  if (name === undefined || daemon === undefined || !change.before) return undefined
  const before = getAdjacencies(change.before)
  const full = [...before].filter(([, state]) => state === FULL).map(([id]) => id)
  const version = daemon.endsWith('ospf6d') ? 'OSPFv3' : 'OSPF'
  const prefix = `${version}: ${truncatePrintable(change.hostname)} ${name}`
  const event = createEventBuilder('OSPF', prefix, `${daemon} ${name}`)
  if (!change.after) {
    const reason = `${daemon} stopped, or the interface was removed from the configuration`
    return full.length > 0
      ? event('WARNING', `is gone; it had the neighbor ${formatListForEvent(full)}: ${reason}`)
      : event('INFO', 'is gone; it had no neighbor', true)
  }
  const current = getAdjacencies(change.after)
  const lost = full.filter((id) => current.get(id) !== FULL)
  if (lost.length > 0) {
    const states = lost.map(
      (id) => `${id} (${current.has(id) ? `from ${FULL} to ${current.get(id)}` : 'not heard any more'})`,
    )
    const down = getFieldChange(change, 'state')?.to === 'Down' ? ': the interface is down' : ''
    return event('ERROR', `neighbor lost: ${formatListForEvent(states)}${down}`)
  }
  const gained = [...current.keys()].filter((id) => current.get(id) === FULL && before.get(id) !== FULL)
  if (gained.length === 0) return undefined
  return event('INFO', `neighbor is ${FULL}: ${formatListForEvent(gained)}`, true)
}

/** Returns the neighbor states keyed by router ID. */
function getAdjacencies(row: Row): Map<string, string> {
  const ids = Array.isArray(row.neighbors) ? row.neighbors : []
  const states = Array.isArray(row.neighborStates) ? row.neighborStates : []
  return new Map(ids.map((id, i) => [String(id), String(states[i])]))
}

/**
 * Resolves OSPF router IDs and neighbor addresses to hostnames and interfaces, using the rows of all hosts.
 * An ambiguous match, as with unnumbered interfaces that share an address, stays unresolved. A neighbor
 * without an agent is shown by its router ID.
 */
function createPeerResolver(allRows: readonly StoredRow[]): (stored: StoredRow) => Row {
  const byAddress = createPeerLookup(allRows, ({ row }) => `${getOspfVersion(row)} ${row.address}`)
  const byRouter = createPeerLookup(allRows, ({ row }) => String(row.routerId))
  return ({ hostname, row }) => {
    const ids = Array.isArray(row.neighbors) ? row.neighbors.map(String) : []
    const addresses = Array.isArray(row.neighborAddresses) ? row.neighborAddresses : []
    const version = getOspfVersion(row)
    const peers = ids.map((id, i) => {
      const addressMatch = addresses[i] ? byAddress(hostname, `${version} ${addresses[i]}`) : undefined
      const peer = addressMatch ?? byRouter(hostname, id)
      return { hostname: peer?.hostname ?? id, interface: addressMatch?.interface }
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

/** Looks up other hosts' rows by key, with a cache: an agent could list one neighbor 100,000 times. */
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

/** Returns the common value if all values are equal. */
function getUniqueValue(names: readonly string[]): string | undefined {
  return new Set(names).size === 1 ? names[0] : undefined
}
