import { findWorstState, type LinkState, type TopologyNode } from '../../contracts/protocol/topology.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { normalizeHostname } from '../../text/net/hostname.ts'
import { HostResolver } from '../../text/net/neighbor-identity.ts'

/** A row with its `hostname`, its `lastChanged` in epoch seconds, and `current: false` if it is stale. */
export type FlatRow = Readonly<Record<string, unknown>>

interface CableEnd {
  readonly hostname: string
  readonly port: string
}

export interface TopologyCable {
  readonly ends: readonly [CableEnd, CableEnd]
  readonly state: LinkState
  /** A short explanation; empty if the cable is up. */
  readonly reason: string
  /** Epoch seconds. */
  readonly since?: number
}

/** All cables between two nodes. The bundle has the state of its worst cable. */
export interface CableBundle {
  readonly hosts: readonly [string, string]
  readonly cables: readonly TopologyCable[]
  readonly state: LinkState
}

export interface CabledNode {
  readonly name: string
  /** Undefined for a node without an agent, which is known only from its neighbors. */
  readonly agentStatus: TopologyNode['agentStatus'] | undefined
  /** Descriptions of failed sessions that run over none of the node's cables, up to MAX_LISTED_SESSIONS. */
  readonly failedSessions: readonly string[]
}

export interface TopologyGraph {
  readonly nodes: ReadonlyMap<string, CabledNode>
  readonly bundles: readonly CableBundle[]
  /** Hosts that report more than MAX_NEIGHBORS neighbors. */
  readonly truncatedHosts: readonly string[]
}

/** The rows are untrusted, because any host on the network can push malformed rows. */
export interface TopologyRows {
  readonly agents: readonly FlatRow[]
  readonly lldp: readonly FlatRow[]
  /** The neighbors that ports have lost, because LLDP drops the entry when a cable fails. */
  readonly lost: readonly FlatRow[]
  /** Interfaces that are down. */
  readonly down: readonly FlatRow[]
  readonly bgp: readonly FlatRow[]
  /** Failures of the topology check against the blueprint. */
  readonly misplaced: readonly FlatRow[]
}

/** Per-host limit, so that one misbehaving host cannot flood the diagram. */
const MAX_NEIGHBORS = 512

const MAX_LISTED_SESSIONS = 4

/** An LLDP neighbor, as reported by one end of a cable. */
interface Adjacency {
  readonly local: CableEnd
  readonly remote: CableEnd
  readonly isCurrent: boolean
  readonly isGone: boolean
}

export const joinKey = (...words: readonly string[]) => words.join('\t')
const endKey = ({ hostname, port }: CableEnd) => joinKey(hostname, port)
export const toHostPairKey = (first: string, second: string) =>
  first < second ? joinKey(first, second) : joinKey(second, first)
const asText = (value: unknown) => (typeof value === 'string' ? value : '')

/** Derives the nodes, the cables and their states from the rows that agents report. */
export function buildTopologyGraph({
  agents,
  lldp,
  lost,
  down,
  bgp,
  misplaced,
}: TopologyRows): TopologyGraph {
  const status = new Map(agents.map((row) => [asText(row.hostname), row.status as CabledNode['agentStatus']]))
  const renamed = new Map(
    agents.filter((row) => row.formerName).map((row) => [asText(row.formerName), asText(row.hostname)]),
  )
  const resolver = new HostResolver(status.keys(), () => lldp.map((row) => asText(row.peerHostname)), renamed)
  const resolveHost = (name: unknown) => resolver.resolve(asText(name)) ?? normalizeHostname(asText(name))
  const toAdjacency = (row: FlatRow, isGone: boolean): Adjacency => ({
    local: { hostname: asText(row.hostname), port: asText(row.interface) },
    remote: { hostname: resolveHost(row.peerHostname), port: asText(row.peerInterface) },
    isCurrent: row.current !== false,
    isGone,
  })
  const heardPorts = new Set(lldp.map(toPortKey))
  const { adjacencies, truncatedHosts } = dropImplausible([
    ...lldp.map((row) => toAdjacency(row, false)),
    ...lost.filter((row) => !heardPorts.has(toPortKey(row))).map((row) => toAdjacency(row, true)),
  ])
  const downByPort = new Map(
    down.filter(({ current }) => current !== false).map((row) => [toPortKey(row), row] as const),
  )
  const { cables, unattachedFailures } = applyFailedSessions(
    toCables(adjacencies, downByPort),
    bgp,
    resolveHost,
  )
  const byPair = Map.groupBy([...cables, ...findMissingCables(misplaced, cables, resolveHost)], cablePairKey)
  const bundles = [...byPair.values()].map((items): CableBundle => {
    const [first, second] = items[0]!.ends
    return { hosts: [first.hostname, second.hostname], cables: items, state: findWorstState(items) }
  })
  const names = new Set([...status.keys(), ...bundles.flatMap(({ hosts }) => hosts)])
  const nodes = [...names].sort(naturalCompare).map((name): [string, CabledNode] => {
    return [name, { name, agentStatus: status.get(name), failedSessions: unattachedFailures.get(name) ?? [] }]
  })
  return { nodes: new Map(nodes), bundles, truncatedHosts }
}

const cablePairKey = ({ ends: [first, second] }: TopologyCable) =>
  toHostPairKey(first.hostname, second.hostname)
export const toPortKey = (row: FlatRow) => joinKey(asText(row.hostname), asText(row.interface))

/** Drops adjacencies with an empty hostname, self-loops, and neighbors beyond MAX_NEIGHBORS. */
function dropImplausible(items: readonly Adjacency[]) {
  const peers = new Map<string, Set<string>>()
  const truncatedHosts = new Set<string>()
  const adjacencies = items.filter(({ local, remote }) => {
    if (local.hostname === '' || remote.hostname === '' || local.hostname === remote.hostname) return false
    const neighbors = peers.get(local.hostname) ?? new Set()
    peers.set(local.hostname, neighbors)
    if (neighbors.size >= MAX_NEIGHBORS && !neighbors.has(remote.hostname)) {
      truncatedHosts.add(local.hostname)
      return false
    }
    neighbors.add(remote.hostname)
    return true
  })
  return { adjacencies, truncatedHosts: [...truncatedHosts] }
}

/** Pairs the adjacencies from both ends, so that each cable appears once. */
function toCables(
  adjacencies: readonly Adjacency[],
  downByPort: ReadonlyMap<string, FlatRow>,
): TopologyCable[] {
  const byLocal = new Map(
    adjacencies.map((adjacency) => [joinKey(endKey(adjacency.local), adjacency.remote.hostname), adjacency]),
  )
  const byRemote = new Map(
    adjacencies.map((adjacency) => [joinKey(endKey(adjacency.remote), adjacency.local.hostname), adjacency]),
  )
  const paired = new Set<Adjacency>()
  return adjacencies.flatMap((adjacency) => {
    if (paired.has(adjacency)) return []
    const { local, remote } = adjacency
    // One end may identify the remote port by MAC address while the other uses its name.
    const reverse =
      byLocal.get(joinKey(endKey(remote), local.hostname)) ??
      byRemote.get(joinKey(endKey(local), remote.hostname))
    if (reverse) paired.add(reverse)
    const ends = [local, reverse?.local ?? remote] as const
    return [{ ends, ...deriveState(ends, reverse ? [adjacency, reverse] : [adjacency], downByPort) }]
  })
}

function deriveState(
  ends: TopologyCable['ends'],
  adjacencies: readonly Adjacency[],
  downByPort: ReadonlyMap<string, FlatRow>,
): Pick<TopologyCable, 'state' | 'reason' | 'since'> {
  const downEnds = ends.map((end) => downByPort.get(endKey(end))).filter((row) => row !== undefined)
  // If one end is administratively down, that is the cause of the other end being down.
  const row = downEnds.find(({ adminState }) => adminState === 'down') ?? downEnds[0]
  if (row) {
    const condition = row.adminState === 'down' ? 'is administratively down' : 'is down'
    return {
      state: 'down',
      reason: `${asText(row.hostname)} ${asText(row.interface)} ${condition}`,
      ...pickSince(row),
    }
  }
  if (adjacencies.every(({ isGone }) => isGone)) return { state: 'unknown', reason: 'LLDP neighbor lost' }
  const isKnown = adjacencies.some(({ isCurrent, isGone }) => isCurrent && !isGone)
  return isKnown ? { state: 'up', reason: '' } : { state: 'unknown', reason: 'data is stale' }
}

/** Marks cables that carry a failed BGP session, and groups the remaining failed sessions by host. */
function applyFailedSessions(
  cables: readonly TopologyCable[],
  bgp: readonly FlatRow[],
  resolveHost: (name: unknown) => string,
) {
  const ports = new Set(cables.flatMap(({ ends }) => ends.map(endKey)))
  const pairs = new Set(cables.map(cablePairKey))
  const failed = bgp
    .filter(({ state, current }) => state === 'failed' && current !== false)
    .map((row) => {
      const hostname = asText(row.hostname)
      const port = joinKey(hostname, asText(row.peerName))
      const pair = toHostPairKey(hostname, resolveHost(row.peerHostname))
      const reason = asText(row.reason)
      const peer = asText(row.peerHostname) || asText(row.peerName)
      return {
        hostname,
        // Unnumbered sessions match by interface, and numbered sessions by peer hostname.
        link: ports.has(port) ? port : pairs.has(pair) ? pair : '',
        reason: `BGP session from ${hostname} to ${peer} failed${reason === '' ? '' : `: ${reason}`}`,
        ...pickSince(row),
      }
    })
  const byLink = Map.groupBy(failed, (session) => session.link)
  const unattachedByHost = Map.groupBy(byLink.get('') ?? [], ({ hostname }) => hostname)
  return {
    cables: cables.map((cable): TopologyCable => {
      const sessions = [...cable.ends.map(endKey), cablePairKey(cable)].flatMap(
        (key) => byLink.get(key)?.slice(0, MAX_LISTED_SESSIONS) ?? [],
      )
      if (cable.state !== 'up' || sessions.length === 0) return cable
      const { since } = sessions[0]!
      const reason = sessions.map((session) => session.reason).join('; ')
      return { ...cable, state: 'failed', reason, ...(since === undefined ? {} : { since }) }
    }),
    unattachedFailures: new Map(
      [...unattachedByHost].map(([name, items]) => [
        name,
        items.slice(0, MAX_LISTED_SESSIONS).map(({ reason }) => reason),
      ]),
    ),
  }
}

/** Lists the blueprint cables that were not observed, without duplicates. */
function findMissingCables(
  misplaced: readonly FlatRow[],
  cables: readonly TopologyCable[],
  resolveHost: (name: unknown) => string,
) {
  const cableKey = (ends: TopologyCable['ends']) => joinKey(...ends.map(endKey).sort())
  const known = new Set(cables.map(({ ends }) => cableKey(ends)))
  return misplaced.flatMap((row): TopologyCable[] => {
    const ends = [
      { hostname: asText(row.hostname), port: asText(row.interface) },
      { hostname: resolveHost(row.peerHostname), port: asText(row.peerInterface) },
    ] as const
    const key = cableKey(ends)
    if (known.has(key) || ends.some(({ hostname }) => hostname === '')) return []
    known.add(key)
    return [
      {
        ends,
        state: 'missing',
        reason: `expected by the blueprint; ${asText(row.reason)}`,
        ...pickSince(row),
      },
    ]
  })
}

const pickSince = ({ lastChanged }: FlatRow) =>
  typeof lastChanged === 'number' ? { since: lastChanged } : {}
