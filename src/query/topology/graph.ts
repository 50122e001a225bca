import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import type { Neighbor } from '../../network/cabling/cable-graph.ts'
import { findWorstState, type LinkState, type TopologyNode } from '../../protocol/query/topology.ts'

/** A row with its `hostname`, its `lastChanged` in epoch seconds, and `current: false` if it is stale. */
export type FlatRow = Readonly<Record<string, unknown>>

interface CableEnd {
  readonly hostname: string
  readonly port: string
}

export interface ReportedCable {
  readonly ends: readonly [local: CableEnd, remote: CableEnd]
  readonly evidence: Neighbor['evidence']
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
  /** A cable appears once for each end that reports it. */
  readonly cables: readonly ReportedCable[]
  /** Interfaces that are down. */
  readonly down: readonly FlatRow[]
  readonly bgp: readonly FlatRow[]
  /** Failures of the topology check against the blueprint. */
  readonly misplaced: readonly FlatRow[]
  /** Returns the node that a session or the blueprint means by a name. */
  resolveHost(name: string): string
}

/** Per-host limit, so that one misbehaving host cannot flood the diagram. */
const MAX_NEIGHBORS = 512

const MAX_LISTED_SESSIONS = 4

export const joinKey = (first: string, second: string) => `${first}\t${second}`
const endKey = ({ hostname, port }: CableEnd) => joinKey(hostname, port)
export const toHostPairKey = (first: string, second: string) =>
  first < second ? joinKey(first, second) : joinKey(second, first)
const asText = (value: unknown) => (typeof value === 'string' ? value : '')

const toCableKey = (ends: TopologyCable['ends']) => toHostPairKey(endKey(ends[0]), endKey(ends[1]))

/** Gives each node and each cable its state. */
export function buildTopologyGraph(rows: TopologyRows): TopologyGraph {
  const { agents, down, bgp, misplaced } = rows
  const status = new Map(agents.map((row) => [asText(row.hostname), row.status as CabledNode['agentStatus']]))
  const resolveHost = (name: unknown) => rows.resolveHost(asText(name))
  const { plausible, truncatedHosts } = dropImplausible(rows.cables)
  const downByPort = new Map(
    down.filter(({ current }) => current !== false).map((row) => [toPortKey(row), row] as const),
  )
  const { cables, unattachedFailures } = applyFailedSessions(
    [...Map.groupBy(plausible, ({ ends }) => toCableKey(ends)).values()].map(([cable]) => ({
      ends: cable!.ends,
      ...deriveState(cable!, downByPort),
    })),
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

/** Drops cables with an empty hostname, self-loops, and neighbors beyond MAX_NEIGHBORS. */
function dropImplausible(items: readonly ReportedCable[]) {
  const peers = new Map<string, Set<string>>()
  const truncatedHosts = new Set<string>()
  const plausible = items.filter(({ ends: [local, remote] }) => {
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
  return { plausible, truncatedHosts: [...truncatedHosts] }
}

function deriveState(
  { ends, evidence }: ReportedCable,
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
  if (evidence === 'current') return { state: 'up', reason: '' }
  return { state: 'unknown', reason: evidence === 'lost' ? 'LLDP neighbor lost' : 'data is stale' }
}

/** Marks cables that carry a failed BGP session, and groups the remaining failed sessions by host. */
function applyFailedSessions(
  cables: readonly TopologyCable[],
  bgp: readonly FlatRow[],
  resolveHost: (name: unknown) => string,
) {
  if (bgp.length === 0) return { cables, unattachedFailures: new Map<string, string[]>() }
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
  const known = new Set(cables.map(({ ends }) => toCableKey(ends)))
  return misplaced.flatMap((row): TopologyCable[] => {
    const ends = [
      { hostname: asText(row.hostname), port: asText(row.interface) },
      { hostname: resolveHost(row.peerHostname), port: asText(row.peerInterface) },
    ] as const
    const key = toCableKey(ends)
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
