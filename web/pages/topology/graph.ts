import { naturalCompare } from '../../../src/text/format/natural-sort.ts'
import { normalizeHostname } from '../../../src/text/net/hostname.ts'

type Row = Readonly<Record<string, unknown>>

/**
 * How a cable is. `failed`: it carries traffic, and a session over it is not established; `missing`: the
 * blueprint has it, and it is not there, or leads elsewhere.
 */
export type LinkState = 'up' | 'unknown' | 'missing' | 'failed' | 'down'
/** What is worst comes last: so is all that is between two nodes. */
const ORDER: readonly LinkState[] = ['up', 'unknown', 'missing', 'failed', 'down']

interface End {
  readonly hostname: string
  readonly port: string
}

export interface Cable {
  readonly ends: readonly [End, End]
  readonly state: LinkState
  /** In a few words; empty: nothing is wrong. */
  readonly why: string
  /** Seconds since the epoch. */
  readonly since?: number
}

/** All cables between two nodes, which are as bad as the worst of them. */
export interface Bundle {
  readonly between: readonly [string, string]
  readonly cables: readonly Cable[]
  readonly state: LinkState
}

export interface WiredNode {
  readonly name: string
  /** Fresh, Waiting or Rotten; undefined: it has no agent, and others tell of it. */
  readonly agent: string | undefined
  /** Sessions that failed, and go over none of its cables: in a few words each, and some of them only. */
  readonly failed: readonly string[]
}

export interface Wiring {
  readonly nodes: ReadonlyMap<string, WiredNode>
  readonly bundles: readonly Bundle[]
  /** Hosts that tell of more neighbours than any has. */
  readonly boasting: readonly string[]
}

/** The lists of answers of the REST API. Anybody on the network can push a row that makes no sense. */
export interface Told {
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
const NEIGHBOURS = 512

/** Sessions that failed are told so many at a time. */
const SOME = 4

/** What one end of a cable tells. */
interface Heard {
  readonly here: End
  readonly there: End
  readonly isCurrent: boolean
  readonly isGone: boolean
}

const keyOf = (...words: readonly string[]) => words.join('\t')
const endKey = ({ hostname, port }: End) => keyOf(hostname, port)
const pairKey = (one: string, other: string) => (one < other ? keyOf(one, other) : keyOf(other, one))
const asText = (value: unknown) => (typeof value === 'string' ? value : '')

/** Who is wired to whom, and how that is, by what agents tell. Pure. */
export function wiringOf({ agents, lldp, changes, down, bgp, misplaced }: Told): Wiring {
  const status = new Map(agents.map((row) => [asText(row.hostname), asText(row.status)]))
  /** As the checks know a host by what others call it. */
  const called = (name: unknown) => {
    const full = normalizeHostname(asText(name))
    return [full, full.split('.')[0]!].find((one) => status.has(one)) ?? full
  }
  const heardIn = (row: Row, hostname: unknown, isGone: boolean): Heard => ({
    here: { hostname: asText(hostname), port: asText(row.interface) },
    there: { hostname: called(row.peerHostname), port: asText(row.peerInterface) },
    isCurrent: row.current !== false,
    isGone,
  })
  const { heard, boasting } = sensible([
    ...lldp.map((row) => heardIn(row, row.hostname, false)),
    ...lost(lldp, changes, status).map((row) => heardIn(row.before as Row, row.hostname, true)),
  ])
  const downAt = new Map(
    down.filter(({ current }) => current !== false).map((row) => [portOf(row), row] as const),
  )
  const { cables, others } = withSessions(cablesOf(heard, downAt), bgp, called)
  const byPair = Map.groupBy([...cables, ...missing(misplaced, cables, called)], pairOf)
  const bundles = [...byPair.values()].map((own): Bundle => {
    const [one, other] = own[0]!.ends
    return { between: [one.hostname, other.hostname], cables: own, state: worst(own) }
  })
  const names = new Set([...status.keys(), ...bundles.flatMap(({ between }) => between)])
  const nodes = [...names].sort(naturalCompare).map((name): [string, WiredNode] => {
    return [name, { name, agent: status.get(name), failed: others.get(name) ?? [] }]
  })
  return { nodes: new Map(nodes), bundles, boasting }
}

const pairOf = ({ ends: [one, other] }: Cable) => pairKey(one.hostname, other.hostname)
const worst = (all: readonly Cable[]): LinkState =>
  ORDER[Math.max(...all.map(({ state }) => ORDER.indexOf(state)))]!
const portOf = (row: Row) => keyOf(asText(row.hostname), asText(row.interface))

/** The last neighbour of each port that hears none now: where a cable breaks, LLDP forgets it. */
function lost(lldp: readonly Row[], changes: readonly Row[], agents: ReadonlyMap<string, string>): Row[] {
  const known = new Set(lldp.map(portOf))
  return changes.filter((row) => {
    const port = portOf(row)
    if (row.dbState !== 'Del' || !row.before || known.has(port) || !agents.has(asText(row.hostname)))
      return false
    known.add(port)
    return true
  })
}

/** Without who hears nobody or itself, and without what a host tells beyond what can be. */
function sensible(all: readonly Heard[]) {
  const peers = new Map<string, Set<string>>()
  const boasting = new Set<string>()
  const heard = all.filter(({ here, there }) => {
    if (here.hostname === '' || there.hostname === '' || here.hostname === there.hostname) return false
    const own = peers.get(here.hostname) ?? new Set()
    peers.set(here.hostname, own)
    if (own.size >= NEIGHBOURS && !own.has(there.hostname)) {
      boasting.add(here.hostname)
      return false
    }
    own.add(there.hostname)
    return true
  })
  return { heard, boasting: [...boasting] }
}

/** Each cable once, though both of its ends may tell of it. */
function cablesOf(heard: readonly Heard[], downAt: ReadonlyMap<string, Row>): Cable[] {
  const byHere = new Map(heard.map((one) => [keyOf(endKey(one.here), one.there.hostname), one]))
  const byThere = new Map(heard.map((one) => [keyOf(endKey(one.there), one.here.hostname), one]))
  const told = new Set<Heard>()
  return heard.flatMap((one) => {
    if (told.has(one)) return []
    const { here, there } = one
    // The far end may be known by a MAC address here, and by its name there.
    const back =
      byHere.get(keyOf(endKey(there), here.hostname)) ?? byThere.get(keyOf(endKey(here), there.hostname))
    if (back) told.add(back)
    const ends = [here, back?.here ?? there] as const
    return [{ ends, ...stateOf(ends, back ? [one, back] : [one], downAt) }]
  })
}

function stateOf(
  ends: Cable['ends'],
  heard: readonly Heard[],
  downAt: ReadonlyMap<string, Row>,
): Pick<Cable, 'state' | 'why' | 'since'> {
  const broken = ends.map((end) => downAt.get(endKey(end))).filter((row) => row !== undefined)
  // Where one end is turned off, the other is down because of that.
  const row = broken.find(({ adminState }) => adminState === 'down') ?? broken[0]
  if (row) {
    const how = row.adminState === 'down' ? 'is turned off' : 'is down'
    return { state: 'down', why: `${asText(row.hostname)} ${asText(row.interface)} ${how}`, ...sinceIn(row) }
  }
  if (heard.every(({ isGone }) => isGone))
    return { state: 'unknown', why: 'LLDP hears nobody there any more' }
  const isKnown = heard.some(({ isCurrent, isGone }) => isCurrent && !isGone)
  return isKnown ? { state: 'up', why: '' } : { state: 'unknown', why: 'what is known of it is from before' }
}

/** The cables with the BGP sessions over them that failed, and by host those that go over none. */
function withSessions(cables: readonly Cable[], bgp: readonly Row[], called: (name: unknown) => string) {
  const ports = new Set(cables.flatMap(({ ends }) => ends.map(endKey)))
  const pairs = new Set(cables.map(pairOf))
  const failed = bgp
    .filter(({ state, current }) => state === 'failed' && current !== false)
    .map((row) => {
      const hostname = asText(row.hostname)
      const port = keyOf(hostname, asText(row.peerName))
      const pair = pairKey(hostname, called(row.peerHostname))
      const reason = asText(row.reason)
      const peer = asText(row.peerHostname) || asText(row.peerName)
      return {
        hostname,
        // By the interface; one between addresses by who is there.
        over: ports.has(port) ? port : pairs.has(pair) ? pair : '',
        why: `BGP of ${hostname} with ${peer} failed${reason === '' ? '' : `: ${reason}`}`,
        ...sinceIn(row),
      }
    })
  const over = Map.groupBy(failed, (session) => session.over)
  const alone = Map.groupBy(over.get('') ?? [], ({ hostname }) => hostname)
  return {
    cables: cables.map((cable): Cable => {
      const own = [...cable.ends.map(endKey), pairOf(cable)].flatMap(
        (key) => over.get(key)?.slice(0, SOME) ?? [],
      )
      if (cable.state !== 'up' || own.length === 0) return cable
      const { since } = own[0]!
      const why = own.map((session) => session.why).join('; ')
      return { ...cable, state: 'failed', why, ...(since === undefined ? {} : { since }) }
    }),
    others: new Map([...alone].map(([name, own]) => [name, own.slice(0, SOME).map(({ why }) => why)])),
  }
}

/** The cables of the blueprint that are not there, each once. */
function missing(misplaced: readonly Row[], cables: readonly Cable[], called: (name: unknown) => string) {
  const keyOfBoth = (ends: Cable['ends']) => keyOf(...ends.map(endKey).sort())
  const known = new Set(cables.map(({ ends }) => keyOfBoth(ends)))
  return misplaced.flatMap((row): Cable[] => {
    const ends = [
      { hostname: asText(row.hostname), port: asText(row.interface) },
      { hostname: called(row.peerHostname), port: asText(row.peerInterface) },
    ] as const
    const key = keyOfBoth(ends)
    if (known.has(key) || ends.some(({ hostname }) => hostname === '')) return []
    known.add(key)
    return [{ ends, state: 'missing', why: `by the blueprint; ${asText(row.reason)}`, ...sinceIn(row) }]
  })
}

const sinceIn = ({ lastChanged }: Row) => (typeof lastChanged === 'number' ? { since: lastChanged } : {})
