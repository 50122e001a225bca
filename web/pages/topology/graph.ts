import { naturalCompare } from '../../../src/text/format/natural-sort.ts'
import { normalizeHostname } from '../../../src/text/net/hostname.ts'

type Row = Readonly<Record<string, unknown>>

/**
 * How a cable is. `failed`: it carries traffic, and a session over it is not established; `missing`: the
 * blueprint has it, and it is not there, or leads elsewhere.
 */
export type CableState = 'up' | 'unknown' | 'missing' | 'failed' | 'down'
/** What is worst comes last: so is all that is between two nodes. */
const STATE_SEVERITY: readonly CableState[] = ['up', 'unknown', 'missing', 'failed', 'down']

interface CableEnd {
  readonly hostname: string
  readonly port: string
}

export interface TopologyCable {
  readonly ends: readonly [CableEnd, CableEnd]
  readonly state: CableState
  /** In a few words; empty: nothing is wrong. */
  readonly reason: string
  /** Seconds since the epoch. */
  readonly since?: number
}

/** All cables between two nodes, which are as bad as the worst of them. */
export interface CableBundle {
  readonly hosts: readonly [string, string]
  readonly cables: readonly TopologyCable[]
  readonly state: CableState
}

export interface TopologyNode {
  readonly name: string
  /** Fresh, Waiting or Rotten; undefined: it has no agent, and others tell of it. */
  readonly agentStatus: string | undefined
  /** Sessions that failed, and go over none of its cables: in a few words each, and some of them only. */
  readonly failedSessions: readonly string[]
}

export interface TopologyGraph {
  readonly nodes: ReadonlyMap<string, TopologyNode>
  readonly bundles: readonly CableBundle[]
  /** Hosts that tell of more neighbours than any has. */
  readonly truncatedHosts: readonly string[]
}

/** The lists of answers of the REST API. Anybody on the network can push a row that makes no sense. */
export interface TopologyRows {
  readonly agents: readonly Row[]
  readonly lldp: readonly Row[]
  /** What became of the rows of LLDP lately, the newest first: who is not heard any more was heard once. */
  readonly changes: readonly Row[]
  /** Interfaces that are down. */
  readonly down: readonly Row[]
  readonly bgp: readonly Row[]
  /** What is not as the operators' blueprint has it. */
  readonly misplaced: readonly Row[]
}

/** Neighbours of one host, at most: what one of them makes up is not to fill the picture. */
const MAX_NEIGHBORS = 512

/** Sessions that failed are told so many at a time. */
const MAX_LISTED_SESSIONS = 4

/** What one end of a cable tells. */
interface Adjacency {
  readonly local: CableEnd
  readonly remote: CableEnd
  readonly isCurrent: boolean
  readonly isGone: boolean
}

const joinKey = (...words: readonly string[]) => words.join('\t')
const endKey = ({ hostname, port }: CableEnd) => joinKey(hostname, port)
const pairKey = (first: string, second: string) =>
  first < second ? joinKey(first, second) : joinKey(second, first)
const asText = (value: unknown) => (typeof value === 'string' ? value : '')

/** Who is wired to whom, and how that is, by what agents tell. Pure. */
export function buildTopologyGraph({
  agents,
  lldp,
  changes,
  down,
  bgp,
  misplaced,
}: TopologyRows): TopologyGraph {
  const status = new Map(agents.map((row) => [asText(row.hostname), asText(row.status)]))
  /** As the checks know a host by what others call it. */
  const resolveHost = (name: unknown) => {
    const full = normalizeHostname(asText(name))
    return [full, full.split('.')[0]!].find((candidate) => status.has(candidate)) ?? full
  }
  const toAdjacency = (row: Row, hostname: unknown, isGone: boolean): Adjacency => ({
    local: { hostname: asText(hostname), port: asText(row.interface) },
    remote: { hostname: resolveHost(row.peerHostname), port: asText(row.peerInterface) },
    isCurrent: row.current !== false,
    isGone,
  })
  const { heard: adjacencies, truncatedHosts } = dropImplausible([
    ...lldp.map((row) => toAdjacency(row, row.hostname, false)),
    ...findLostNeighbors(lldp, changes, status).map((row) =>
      toAdjacency(row.before as Row, row.hostname, true),
    ),
  ])
  const downByPort = new Map(
    down.filter(({ current }) => current !== false).map((row) => [portKey(row), row] as const),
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
  const nodes = [...names].sort(naturalCompare).map((name): [string, TopologyNode] => {
    return [name, { name, agentStatus: status.get(name), failedSessions: unattachedFailures.get(name) ?? [] }]
  })
  return { nodes: new Map(nodes), bundles, truncatedHosts: truncatedHosts }
}

const cablePairKey = ({ ends: [first, second] }: TopologyCable) => pairKey(first.hostname, second.hostname)
const findWorstState = (items: readonly TopologyCable[]): CableState =>
  STATE_SEVERITY[Math.max(...items.map(({ state }) => STATE_SEVERITY.indexOf(state)))]!
const portKey = (row: Row) => joinKey(asText(row.hostname), asText(row.interface))

/** The last neighbour of each port that hears none now: where a cable breaks, LLDP forgets it. */
function findLostNeighbors(
  lldp: readonly Row[],
  changes: readonly Row[],
  agents: ReadonlyMap<string, string>,
): Row[] {
  const known = new Set(lldp.map(portKey))
  return changes.filter((row) => {
    const port = portKey(row)
    if (row.dbState !== 'Del' || !row.before || known.has(port) || !agents.has(asText(row.hostname)))
      return false
    known.add(port)
    return true
  })
}

/** Without who hears nobody or itself, and without what a host tells beyond what can be. */
function dropImplausible(items: readonly Adjacency[]) {
  const peers = new Map<string, Set<string>>()
  const truncatedHosts = new Set<string>()
  const adjacencies = items.filter(({ local, remote }) => {
    if (local.hostname === '' || remote.hostname === '' || local.hostname === remote.hostname) return false
    const items = peers.get(local.hostname) ?? new Set()
    peers.set(local.hostname, items)
    if (items.size >= MAX_NEIGHBORS && !items.has(remote.hostname)) {
      truncatedHosts.add(local.hostname)
      return false
    }
    items.add(remote.hostname)
    return true
  })
  return { heard: adjacencies, truncatedHosts: [...truncatedHosts] }
}

/** Each cable once, though both of its ends may tell of it. */
function toCables(adjacencies: readonly Adjacency[], downByPort: ReadonlyMap<string, Row>): TopologyCable[] {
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
    // The far end may be known by a MAC address here, and by its name there.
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
  downByPort: ReadonlyMap<string, Row>,
): Pick<TopologyCable, 'state' | 'reason' | 'since'> {
  const downEnds = ends.map((end) => downByPort.get(endKey(end))).filter((row) => row !== undefined)
  // Where one end is turned off, the other is down because of that.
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

/** The cables with the BGP sessions over them that failed, and by host those that go over none. */
function applyFailedSessions(
  cables: readonly TopologyCable[],
  bgp: readonly Row[],
  resolveHost: (name: unknown) => string,
) {
  const ports = new Set(cables.flatMap(({ ends }) => ends.map(endKey)))
  const pairs = new Set(cables.map(cablePairKey))
  const failed = bgp
    .filter(({ state, current }) => state === 'failed' && current !== false)
    .map((row) => {
      const hostname = asText(row.hostname)
      const port = joinKey(hostname, asText(row.peerName))
      const pair = pairKey(hostname, resolveHost(row.peerHostname))
      const reason = asText(row.reason)
      const peer = asText(row.peerHostname) || asText(row.peerName)
      return {
        hostname,
        // By the interface; one between addresses by who is there.
        link: ports.has(port) ? port : pairs.has(pair) ? pair : '',
        reason: `BGP session from ${hostname} to ${peer} failed${reason === '' ? '' : `: ${reason}`}`,
        ...pickSince(row),
      }
    })
  const byLink = Map.groupBy(failed, (session) => session.link)
  const unattachedByHost = Map.groupBy(byLink.get('') ?? [], ({ hostname }) => hostname)
  return {
    cables: cables.map((cable): TopologyCable => {
      const items = [...cable.ends.map(endKey), cablePairKey(cable)].flatMap(
        (key) => byLink.get(key)?.slice(0, MAX_LISTED_SESSIONS) ?? [],
      )
      if (cable.state !== 'up' || items.length === 0) return cable
      const { since } = items[0]!
      const reason = items.map((session) => session.reason).join('; ')
      return { ...cable, state: 'failed', reason: reason, ...(since === undefined ? {} : { since }) }
    }),
    unattachedFailures: new Map(
      [...unattachedByHost].map(([name, items]) => [
        name,
        items.slice(0, MAX_LISTED_SESSIONS).map(({ reason }) => reason),
      ]),
    ),
  }
}

/** The cables of the blueprint that are not there, each once. */
function findMissingCables(
  misplaced: readonly Row[],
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

const pickSince = ({ lastChanged }: Row) => (typeof lastChanged === 'number' ? { since: lastChanged } : {})
