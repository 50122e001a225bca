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
const pairKey = (one: string, other: string) => (one < other ? joinKey(one, other) : joinKey(other, one))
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
  const called = (name: unknown) => {
    const full = normalizeHostname(asText(name))
    return [full, full.split('.')[0]!].find((one) => status.has(one)) ?? full
  }
  const heardIn = (row: Row, hostname: unknown, isGone: boolean): Adjacency => ({
    local: { hostname: asText(hostname), port: asText(row.interface) },
    remote: { hostname: called(row.peerHostname), port: asText(row.peerInterface) },
    isCurrent: row.current !== false,
    isGone,
  })
  const { heard, boasting } = dropImplausible([
    ...lldp.map((row) => heardIn(row, row.hostname, false)),
    ...findLostNeighbors(lldp, changes, status).map((row) => heardIn(row.before as Row, row.hostname, true)),
  ])
  const downAt = new Map(
    down.filter(({ current }) => current !== false).map((row) => [portKey(row), row] as const),
  )
  const { cables, others } = applyFailedSessions(toCables(heard, downAt), bgp, called)
  const byPair = Map.groupBy([...cables, ...findMissingCables(misplaced, cables, called)], cablePairKey)
  const bundles = [...byPair.values()].map((own): CableBundle => {
    const [one, other] = own[0]!.ends
    return { hosts: [one.hostname, other.hostname], cables: own, state: findWorstState(own) }
  })
  const names = new Set([...status.keys(), ...bundles.flatMap(({ hosts }) => hosts)])
  const nodes = [...names].sort(naturalCompare).map((name): [string, TopologyNode] => {
    return [name, { name, agentStatus: status.get(name), failedSessions: others.get(name) ?? [] }]
  })
  return { nodes: new Map(nodes), bundles, truncatedHosts: boasting }
}

const cablePairKey = ({ ends: [one, other] }: TopologyCable) => pairKey(one.hostname, other.hostname)
const findWorstState = (all: readonly TopologyCable[]): CableState =>
  STATE_SEVERITY[Math.max(...all.map(({ state }) => STATE_SEVERITY.indexOf(state)))]!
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
function dropImplausible(all: readonly Adjacency[]) {
  const peers = new Map<string, Set<string>>()
  const boasting = new Set<string>()
  const heard = all.filter(({ local, remote }) => {
    if (local.hostname === '' || remote.hostname === '' || local.hostname === remote.hostname) return false
    const own = peers.get(local.hostname) ?? new Set()
    peers.set(local.hostname, own)
    if (own.size >= MAX_NEIGHBORS && !own.has(remote.hostname)) {
      boasting.add(local.hostname)
      return false
    }
    own.add(remote.hostname)
    return true
  })
  return { heard, boasting: [...boasting] }
}

/** Each cable once, though both of its ends may tell of it. */
function toCables(heard: readonly Adjacency[], downAt: ReadonlyMap<string, Row>): TopologyCable[] {
  const byHere = new Map(heard.map((one) => [joinKey(endKey(one.local), one.remote.hostname), one]))
  const byThere = new Map(heard.map((one) => [joinKey(endKey(one.remote), one.local.hostname), one]))
  const told = new Set<Adjacency>()
  return heard.flatMap((one) => {
    if (told.has(one)) return []
    const { local, remote } = one
    // The far end may be known by a MAC address here, and by its name there.
    const back =
      byHere.get(joinKey(endKey(remote), local.hostname)) ??
      byThere.get(joinKey(endKey(local), remote.hostname))
    if (back) told.add(back)
    const ends = [local, back?.local ?? remote] as const
    return [{ ends, ...deriveState(ends, back ? [one, back] : [one], downAt) }]
  })
}

function deriveState(
  ends: TopologyCable['ends'],
  heard: readonly Adjacency[],
  downAt: ReadonlyMap<string, Row>,
): Pick<TopologyCable, 'state' | 'reason' | 'since'> {
  const broken = ends.map((end) => downAt.get(endKey(end))).filter((row) => row !== undefined)
  // Where one end is turned off, the other is down because of that.
  const row = broken.find(({ adminState }) => adminState === 'down') ?? broken[0]
  if (row) {
    const how = row.adminState === 'down' ? 'is administratively down' : 'is down'
    return {
      state: 'down',
      reason: `${asText(row.hostname)} ${asText(row.interface)} ${how}`,
      ...pickSince(row),
    }
  }
  if (heard.every(({ isGone }) => isGone)) return { state: 'unknown', reason: 'LLDP neighbor lost' }
  const isKnown = heard.some(({ isCurrent, isGone }) => isCurrent && !isGone)
  return isKnown ? { state: 'up', reason: '' } : { state: 'unknown', reason: 'data is stale' }
}

/** The cables with the BGP sessions over them that failed, and by host those that go over none. */
function applyFailedSessions(
  cables: readonly TopologyCable[],
  bgp: readonly Row[],
  called: (name: unknown) => string,
) {
  const ports = new Set(cables.flatMap(({ ends }) => ends.map(endKey)))
  const pairs = new Set(cables.map(cablePairKey))
  const failed = bgp
    .filter(({ state, current }) => state === 'failed' && current !== false)
    .map((row) => {
      const hostname = asText(row.hostname)
      const port = joinKey(hostname, asText(row.peerName))
      const pair = pairKey(hostname, called(row.peerHostname))
      const reason = asText(row.reason)
      const peer = asText(row.peerHostname) || asText(row.peerName)
      return {
        hostname,
        // By the interface; one between addresses by who is there.
        over: ports.has(port) ? port : pairs.has(pair) ? pair : '',
        why: `BGP session from ${hostname} to ${peer} failed${reason === '' ? '' : `: ${reason}`}`,
        ...pickSince(row),
      }
    })
  const over = Map.groupBy(failed, (session) => session.over)
  const alone = Map.groupBy(over.get('') ?? [], ({ hostname }) => hostname)
  return {
    cables: cables.map((cable): TopologyCable => {
      const own = [...cable.ends.map(endKey), cablePairKey(cable)].flatMap(
        (key) => over.get(key)?.slice(0, MAX_LISTED_SESSIONS) ?? [],
      )
      if (cable.state !== 'up' || own.length === 0) return cable
      const { since } = own[0]!
      const why = own.map((session) => session.why).join('; ')
      return { ...cable, state: 'failed', reason: why, ...(since === undefined ? {} : { since }) }
    }),
    others: new Map(
      [...alone].map(([name, own]) => [name, own.slice(0, MAX_LISTED_SESSIONS).map(({ why }) => why)]),
    ),
  }
}

/** The cables of the blueprint that are not there, each once. */
function findMissingCables(
  misplaced: readonly Row[],
  cables: readonly TopologyCable[],
  called: (name: unknown) => string,
) {
  const keyOfBoth = (ends: TopologyCable['ends']) => joinKey(...ends.map(endKey).sort())
  const known = new Set(cables.map(({ ends }) => keyOfBoth(ends)))
  return misplaced.flatMap((row): TopologyCable[] => {
    const ends = [
      { hostname: asText(row.hostname), port: asText(row.interface) },
      { hostname: called(row.peerHostname), port: asText(row.peerInterface) },
    ] as const
    const key = keyOfBoth(ends)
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
