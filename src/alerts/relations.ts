import { isIPv6 } from 'node:net'
import { formatPort } from '../network/cabling/ports.ts'
import { memoizeByIdentity } from '../network/memo/identity-cache.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import {
  type Diagnosis,
  type FaultKind,
  identifyRoute,
  LOGIN_OBJECT,
  MISSING_TOOL_OBJECT,
} from '../protocol/alerts/diagnosis.ts'
import { DIRECTORY_SUBJECT } from '../protocol/values/backup-directory.ts'
import type { CutFinder } from './cuts.ts'
import { formatEdge } from './network-graph.ts'
import { formatConditionId, getDiagnosis, selectSmallerEnd } from './tracked-condition.ts'

/** The rules by which one condition explains another. Conditions relate if they have a key in common. */
export interface Relations {
  /** What depends on an object that another condition `breaks` is its effect, whenever it begins. */
  readonly breaks?: readonly string[]
  readonly needs?: readonly string[]
  /**
   * The model cannot show that a fault took a route or a session away, so the two must also begin together.
   */
  readonly impairs?: readonly string[]
  /** With the node that each key is about. */
  readonly suspects?: ReadonlyMap<string, string | undefined>
  /** Faults that begin together are one mistake, such as the same route on both spines. */
  readonly twins?: readonly string[]
  /** Faults that are pending together share a page, if there are at least `minBurst` of them. */
  readonly bursts?: readonly string[]
  readonly minBurst?: number
}

type Facts = AlertCondition & Diagnosis

const toKeys = (noun: string, names: readonly (string | undefined)[]) =>
  names.flatMap((name) => (name === undefined ? [] : `${noun} ${name}`))

const toSuspects = (nouns: readonly string[], nodes: readonly string[]) =>
  nouns.flatMap((noun) => nodes.map((node) => [`${noun} ${node}`, node] as const))

const listEnds = ({ hostname, peer }: Facts) => (peer === undefined ? [hostname] : [hostname, peer].sort())

const listPorts = ({ hostname, interface: port, peer, peerInterface }: Facts) => [
  ...(port === undefined ? [] : [`${hostname} ${port}`]),
  ...(peer === undefined || peerInterface === undefined ? [] : [`${peer} ${peerInterface}`]),
]

/** Settings are compared on the member ports of a bond, and sessions run on the bond or on its VLANs. */
const listTrunk = ({ hostname, trunk }: Facts) => toKeys(`cable ${hostname}`, [trunk])

const listSuspectedPorts = ({ places = [] }: Facts) => places.flatMap(({ ports }) => ports.map(formatPort))

const listVnis = ({ hostname, vnis = [] }: Facts) => vnis.map((vni) => `vni ${hostname} ${vni}`)

/** The ports and nodes without which a cable or a session cannot work. */
const listSupports = (facts: Facts) => [
  ...toKeys('port', listPorts(facts)),
  ...toKeys('node', listEnds(facts)),
]

/**
 * One wrong route loses both directions on a node with `rp_filter`: the node's packets to a host, and the
 * host's packets, whose source it now rejects.
 */
function listWrongRoutes({ hostname, loss, gap, isFilter, isReversePath }: Facts): string[] {
  if (!loss || isFilter) return []
  const hosts = gap?.origins ?? (isReversePath ? loss.from : loss.to)
  return (gap?.nodes ?? [hostname]).flatMap((node) => toKeys(`route of ${node} to`, hosts))
}

/** What a link impairs while it keeps losing its carrier. */
export const listFlapKeys = ({ hostname, peer }: AlertCondition): string[] =>
  toKeys('flaps', [hostname, peer])

/** Names what has failed. Conditions that have an object in common are views of one fault. */
export const listObjects = memoizeByIdentity((condition: AlertCondition): readonly string[] => {
  const objects = nameObjects({ ...condition, ...getDiagnosis(condition) })
  return objects.length > 0 ? objects : [formatConditionId(condition)]
})

function nameObjects(facts: Facts): string[] {
  const { kind, hostname, name, object, session, protocol = name, shutPort, gap, cutBy } = facts
  const ports = listPorts(facts)
  if (gap) return [`gap ${gap.target} ${cutBy ?? (gap.nodes.length === 1 ? gap.nodes[0] : '')}`]
  if (object === MISSING_TOOL_OBJECT) return [`${object} ${facts.title}`]
  // The servers notice the loss of their file server minutes apart.
  if (object === DIRECTORY_SUBJECT) return [object]
  switch (kind) {
    case 'node-down':
    case 'silent':
      return [`${kind} ${hostname}`]
    case 'link-down':
    case 'link-flaps':
      return toKeys('port', [...ports, shutPort && `${shutPort.hostname} ${shutPort.interface}`])
    // The pairs that cross one lossy place fail minutes apart. Those that get no reply fail together.
    case 'probe':
    case 'link-loss':
      return toKeys('loss', facts.isUnanswered ? [] : (facts.places ?? []).map((place) => place.name))
    case 'link-setting':
      return toKeys(object ?? name, ports)
    case 'session-down': {
      // One cable can carry a BGP session per VRF and IP version.
      const variant = session ? `${session.vrf} ${isIPv6(session.neighbor)}` : ''
      const cable = ports.length === 2 ? `${ports.toSorted()} ${variant}` : undefined
      const isPortWide = object === undefined && protocol === 'OSPF' && facts.lossId === undefined
      return toKeys(protocol, [object && `${hostname} ${object}`, cable, isPortWide ? ports[0] : undefined])
    }
    default:
      return toKeys(kind, [object && `${hostname} ${object}`])
  }
}

function listCutEdge(facts: Facts, { graph }: CutFinder): string[] {
  const peer = graph.findCutPeer(facts)
  return peer === undefined ? [] : [formatEdge(facts.hostname, peer)]
}

function listEdgesBetween(a: string, others: readonly string[], cuts: CutFinder): string[] {
  const found = others.map((other) => cuts.find(other, a))
  return found.every((cut) => cut?.explainsNewLoss) ? found.map((cut) => cut!.edges[0]!.id) : []
}

function relateGap(facts: Facts, { graph, edges }: CutFinder): Relations {
  const { kind, hostname, gap, loss, cutBy } = facts
  const { origins, nodes } = gap!
  // A route that many nodes lack is not getting out. Otherwise the fault may be at either end.
  const ends = [...origins, ...(nodes.length === 1 ? nodes : [])].flatMap((node) =>
    graph.listAttachments(node),
  )
  const isHarmless = cutBy !== undefined && graph.isIncidental(loss!)
  // A node that is cut off from most others may keep a neighbor whose link does not carry these routes.
  const cut = cutBy === undefined ? undefined : edges.find(({ id }) => id === cutBy)
  const cutOff = ends.filter((node) => cut?.ends.includes(node))
  // Without its route, a destination's packets may follow a default route out of sight.
  const lost = toKeys('route', loss!.receivers ?? loss!.to)
  const carrier = kind === 'loopback-gap' ? 'evpn' : 'overlay'
  // A route whose origin is unknown may have come through any of the nodes that had it.
  const relays = kind === 'prefix-gap' && origins.length === 0 ? nodes : []
  return {
    needs: cutBy === undefined ? toKeys('node', [hostname]) : [cutBy],
    impairs: isHarmless
      ? lost
      : [
          ...lost,
          ...toKeys('overlay', loss!.from.length > nodes.length ? ends : graph.listAttachments(hostname)),
          ...toKeys('routing', cutOff),
        ],
    suspects: new Map([
      ...toSuspects(gap!.isUnderlay ? ['routing'] : ['routing', carrier], ends),
      ...toSuspects(['routing'], relays),
      ...toSuspects(['segment'], loss!.from),
    ]),
    twins: [
      ...toKeys('gap', [gap!.target, gap!.within]),
      ...origins.map((origin) => `gap ${identifyRoute({ ...gap!, origins: [origin] })}`),
      ...(kind === 'host-gap' ? toKeys('hosts', ends) : []),
      ...listWrongRoutes(facts),
    ],
    bursts: [`routes ${hostname}`, `routes ${nodes.toSorted()}`, `between ${[...nodes, ...origins].sort()}`],
  }
}

/** The checks that report the same faults as these event types. */
const CHECK_BY_EVENT_TYPE: Readonly<Record<string, string>> = {
  NTP: 'ntp',
  Temp: 'sensors',
  Fan: 'sensors',
  PSU: 'sensors',
}

const RULES: Readonly<Record<FaultKind, (facts: Facts, cuts: CutFinder) => Relations>> = {
  'node-down': ({ hostname }) => ({
    breaks: [`node ${hostname}`, `boot ${hostname}`],
    impairs: [`routing ${hostname}`, `overlay ${hostname}`],
    bursts: ['node-down'],
    minBurst: 3,
  }),
  daemon: ({ hostname, scope, object, isLldp = false }) => ({
    needs: [`boot ${hostname}`],
    impairs:
      isLldp || scope === 'local'
        ? toKeys('lldp', isLldp ? [hostname] : [])
        : ['daemon', 'routing', 'overlay'].map((noun) => `${noun} ${hostname}`),
    twins: [`daemon ${hostname} ${isLldp}`],
    bursts: [`daemon ${object}`],
    minBurst: 3,
  }),
  'link-down': (facts, cuts) => ({
    breaks: [...nameObjects(facts), ...listCutEdge(facts, cuts)],
    needs: [...toKeys('node', listEnds(facts)), ...toKeys(`port ${facts.hostname}`, facts.carriers ?? [])],
    impairs: [
      ...(facts.isSpare ? [] : toKeys('links', listEnds(facts))),
      ...(facts.vnis ? [...listVnis(facts), `evpn ${facts.hostname}`, `overlay ${facts.hostname}`] : []),
    ],
    bursts: facts.isBounce ? [] : toKeys('links', listEnds(facts)),
    minBurst: facts.shutPort ? 2 : 3,
  }),
  // Each loss of carrier joins it as `link-down`, and explains the sessions and routes.
  'link-flaps': (facts) => ({
    needs: [...toKeys('node', listEnds(facts)), ...toKeys(`port ${facts.hostname}`, facts.carriers ?? [])],
    impairs: [...toKeys('cable', listPorts(facts)), ...listFlapKeys(facts)],
    bursts: listFlapKeys(facts),
  }),
  'link-setting': (facts) => {
    const isMtu = facts.object === 'MTU'
    return {
      needs: listSupports(facts),
      impairs: [
        ...toKeys('cable', listPorts(facts)),
        ...listTrunk(facts),
        ...toKeys('links', listEnds(facts)),
        ...(isMtu ? ['mtu anywhere'] : []),
        ...(facts.name === 'vlan' ? toKeys('overlay', listEnds(facts)) : []),
      ],
      twins: [...toKeys('cable', listPorts(facts)), ...listTrunk(facts), ...listVnis(facts)],
      bursts: toKeys(facts.name, listEnds(facts)),
      // One small MTU also fails the bridges and subnets that cross the port.
      minBurst: isMtu ? 2 : 3,
    }
  },
  duplicate: ({ hostname, signatures = [] }) => ({
    impairs: [`routing ${hostname}`, `overlay ${hostname}`, `daemon ${hostname}`],
    twins: signatures,
    bursts: [`duplicate ${hostname}`],
  }),
  drop: (facts, { graph }) => {
    const { hostname, signatures = [], vnis } = facts
    const loss = facts.hasPorts ? undefined : facts.loss
    const victims = loss ? selectSmallerEnd(loss) : []
    return {
      needs: toKeys('port', listPorts(facts)),
      impairs: [
        ...toKeys('cable', listPorts(facts)),
        ...toKeys('overlay', vnis ? [hostname] : victims),
        ...(facts.isLimitReached ? [`limit ${hostname}`] : []),
        ...(facts.isVtepMissing ? [`routing ${hostname}`] : []),
        ...toKeys('transport', loss?.to ?? []),
        ...toKeys('segment', facts.isUnbridged ? (loss?.to ?? []) : []),
      ],
      // A router's IPv6 addresses go with its port, which is on a switch that the node is attached to.
      suspects: new Map(toSuspects(['links'], facts.isGatewayGone ? graph.listAttachments(hostname) : [])),
      twins: [
        ...signatures,
        ...toKeys('cable', listPorts(facts)),
        ...listVnis(facts),
        ...listWrongRoutes(facts),
      ],
      bursts: [`drop ${hostname}`],
      minBurst: 3,
    }
  },
  'session-setting': (facts) => ({
    needs: listSupports(facts),
    impairs:
      facts.severity === 'WARNING'
        ? []
        : [...toKeys('cable', listPorts(facts)), ...toKeys('routing', listEnds(facts))],
    twins: [`session ${listEnds(facts)}`, ...toKeys('cable', listPorts(facts))],
    bursts: toKeys('sessions', listEnds(facts)),
  }),
  'link-loss': (facts, cuts) => ({
    breaks: [...toKeys('port', listPorts(facts)), ...listCutEdge(facts, cuts)],
    needs: listSupports(facts),
    suspects: new Map(toKeys('cable', listPorts(facts)).map((key) => [key, facts.hostname])),
    twins: toKeys('cable', listPorts(facts)),
    bursts: toKeys('lossy links', listEnds(facts)),
    minBurst: 3,
  }),
  'session-down': (facts, cuts) => {
    const { hostname, peer, interface: port } = facts
    const edge = listCutEdge(facts, cuts)
    const ends = listEnds(facts)
    // The graph cannot tell what a session without an edge carries, and other protocols show later than
    // routes.
    const isVague = edge.length === 0 || peer === undefined || facts.protocol !== 'BGP'
    // The event of an OSPF port on a LAN does not name the neighbor, and the check does.
    const neighbors = `neighbors ${facts.protocol} ${hostname} ${port}`
    const isRouted = port === undefined || edge.length === 0
    return {
      breaks: [...edge, ...(peer === undefined ? [] : [neighbors])],
      needs: [
        ...(peer === undefined && facts.name === 'OSPF' ? [neighbors] : []),
        ...listSupports(facts),
        ...toKeys('boot', ends),
        ...(isRouted && peer !== undefined ? listEdgesBetween(hostname, [peer], cuts) : []),
      ],
      impairs: [...toKeys('sessions', ends), ...(isVague ? toKeys('routing', ends) : [])],
      suspects: new Map([
        ...toSuspects(['daemon'], ends),
        ...toKeys('cable', listPorts(facts)).map(
          (key, i) => [key, i === 0 && port !== undefined ? hostname : peer] as const,
        ),
        ...listTrunk(facts).map((key) => [key, hostname] as const),
        ...toSuspects(['transport'], isRouted ? ends : []),
        // A session across a VNI rests on the underlay, and on the sessions that carry EVPN.
        ...toSuspects(['overlay', 'transport', 'sessions'], facts.vnis ? [hostname] : []),
      ]),
      // A port on a LAN has sessions to several peers, and two nodes can have several cables.
      twins:
        facts.peerInterface !== undefined || (peer === undefined && facts.protocol !== 'BGP')
          ? toKeys('cable', listPorts(facts))
          : toKeys('session', [peer && String(ends)]),
      bursts: toKeys('sessions', ends),
    }
  },
  'loopback-gap': relateGap,
  overlay: (facts) => ({
    needs: [`boot ${facts.hostname}`],
    impairs: ['evpn', 'overlay', ...(facts.isVtepMissing ? ['routing', 'transport'] : [])].map(
      (noun) => `${noun} ${facts.hostname}`,
    ),
    suspects: new Map([...listVnis(facts), `daemon ${facts.hostname}`].map((key) => [key, facts.hostname])),
    twins: [...listVnis(facts), ...(facts.signatures ?? [])],
    bursts: toKeys('vni', facts.vnis ?? []),
  }),
  'prefix-gap': relateGap,
  'host-gap': relateGap,
  'overlay-gap': ({ hostname, remoteNodes = [] }, cuts) => {
    const nodes = [hostname, ...remoteNodes]
    return {
      needs: [...toKeys('boot', nodes), ...listEdgesBetween(hostname, remoteNodes, cuts)],
      impairs: toKeys('overlay', nodes),
      suspects: new Map(toSuspects(['overlay', 'routing', 'sessions'], nodes)),
      twins: toKeys('vtep', nodes),
    }
  },
  redundancy: (facts) => ({
    needs: [...listSupports(facts), ...toKeys('boot', listEnds(facts))],
    suspects: new Map(toSuspects(['links', 'daemon'], listEnds(facts))),
    twins: [...toKeys('redundancy', listEnds(facts)), ...(facts.signatures ?? [])],
  }),
  probe: (facts, cuts) => {
    const { loss, isSizeDependent, isUnanswered, places = [] } = facts
    const ports = listSuspectedPorts(facts)
    // A link that loses a few packets, or was down briefly, does not explain a probe that gets no reply.
    const isExplainedByLink = !isUnanswered || places.length === 1
    const { from, to } = loss!
    const ends = [...from, ...to]
    const nodes = ends.flatMap((node) => cuts.graph.listAttachments(node))
    return {
      needs: [
        ...toKeys('node', ends),
        ...toKeys('port', isExplainedByLink ? ports : []),
        ...listEdgesBetween(from[0]!, to, cuts),
        ...cuts.listIsolating(from[0]!).map(({ id }) => id),
      ],
      suspects: new Map<string, string | undefined>([
        ...(isSizeDependent
          ? [['mtu anywhere', undefined] as const]
          : toSuspects(['overlay', 'routing'], nodes)),
        // While a flapping link is down, it is on no path, and so not among the places.
        ...toSuspects(isUnanswered ? ['limit'] : ['limit', 'flaps'], [
          ...nodes,
          ...places.map(({ name }) => name),
        ]),
      ]),
      twins: [...toKeys('probes', ends), ...toKeys('cable', ports)],
      bursts: ['probes'],
    }
  },
  silent: ({ hostname }, cuts) => ({
    needs: [`node ${hostname}`, ...cuts.listIsolating(hostname).map(({ id }) => id)],
    impairs: [`agent ${hostname}`],
    bursts: ['silent'],
  }),
  unverified: ({ hostname, namedNodes = [], remoteNodes = [], doubt }, { graph }) => {
    const ends = [hostname, ...namedNodes, ...(doubt ? selectSmallerEnd(doubt) : [])]
    const nodes = [...new Set(ends.flatMap((node) => graph.listAttachments(node)))]
    return {
      // A neighbor that has booted forwards before its agent and LLDP report.
      needs: toKeys('boot', [hostname, ...(remoteNodes.length === 1 ? remoteNodes : [])]),
      suspects: new Map([
        ...toSuspects(['links', 'sessions', 'routing', 'overlay', 'transport'], nodes),
        ...toSuspects(['route'], doubt?.to ?? []),
        // The owner of the next hop is known from a neighbor's rows.
        ...toSuspects(['agent', 'lldp'], [...nodes, ...graph.listNeighbors(hostname)]),
      ]),
      bursts: ['unverified'],
    }
  },
  'single-path': ({ hostname, remoteNodes = [], signatures = [] }) => {
    const nodes = [hostname, ...remoteNodes]
    return {
      needs: [...remoteNodes.map((node) => formatEdge(hostname, node)), ...toKeys('boot', nodes)],
      suspects: new Map(
        toSuspects(['links', 'sessions', 'routing', 'overlay', 'transport'], [...nodes, ...signatures]),
      ),
      twins: toKeys('single', signatures),
      bursts: ['single-path'],
    }
  },
  other: ({ source, name, hostname, object, signatures = [], isSentAsEvent }) => {
    if (object === LOGIN_OBJECT) return { bursts: [object] }
    if (object === MISSING_TOOL_OBJECT) return {}
    if (isSentAsEvent) return { bursts: [`cluster ${name}`] }
    const family = source === 'threshold' ? `threshold ${name}` : (CHECK_BY_EVENT_TYPE[name] ?? name)
    return {
      needs: source === 'threshold' ? [] : [`boot ${hostname}`],
      twins: signatures,
      bursts: [family],
    }
  },
}

const relationsByCuts = new WeakMap<CutFinder, WeakMap<AlertCondition, Relations>>()

/** The result is kept, because it can take a search of the graph, and is needed in every step. */
export function relate(condition: AlertCondition, cuts: CutFinder): Relations {
  const known = relationsByCuts.get(cuts) ?? relationsByCuts.set(cuts, new WeakMap()).get(cuts)!
  const diagnosis = getDiagnosis(condition)
  // A later release may have stored a kind that this one does not know.
  const rule = RULES[diagnosis.kind] ?? RULES.other
  if (!known.has(condition)) known.set(condition, rule({ ...condition, ...diagnosis }, cuts))
  return known.get(condition)!
}
