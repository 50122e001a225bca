/** What the network model knows about a condition. The notifier groups conditions by these facts. */

/** From cause to effect: a condition can be explained only by one of an earlier kind. */
export const FAULT_KINDS = [
  /** Its neighbors have lost it, and it has not reported that. */
  'node-down',
  /** A daemon of the network has stopped, or cannot be read. */
  'daemon',
  'link-down',
  'link-flaps',
  'link-setting',
  'duplicate',
  /** A rule, a discard route or a setting drops packets. */
  'drop',
  'session-setting',
  /** The counters of a cable show that it loses packets, and a second sign agrees. */
  'link-loss',
  'session-down',
  /** A VNI of this node is misconfigured. */
  'overlay',
  /** A gap is a route or a MAC address that is missing, for a reason that the path does not show. */
  'loopback-gap',
  'prefix-gap',
  'host-gap',
  /** A VTEP lacks what EVPN should have brought. */
  'overlay-gap',
  /** MLAG or VRRP. */
  'redundancy',
  'probe',
  'silent',
  /** An expected path, or a rule of the intent, has an unknown verdict. */
  'unverified',
  /** Paths that were redundant now share a node or a cable. */
  'single-path',
  'other',
] as const
export type FaultKind = (typeof FAULT_KINDS)[number]

/** True for loss that real packets have shown, as opposed to what the model predicts. */
export const isMeasuredLoss = (kind: FaultKind): boolean => kind === 'probe' || kind === 'link-loss'

export interface PortName {
  readonly hostname: string
  readonly interface: string
}

/**
 * The nodes whose packets are lost. The first of each list form a lost pair. An end without an agent is an
 * address or a prefix.
 */
export interface TrafficLoss {
  readonly from: readonly string[]
  /** For a prefix: the nodes that it is on or behind. */
  readonly to: readonly string[]
  /** Set if the packets are for what lies behind those nodes. */
  readonly prefix?: string
  /** If both directions are lost, so that the lists overlap: the ends that are cut off from the rest. */
  readonly victims?: readonly string[]
  /** If they are several but few: the groups of which every pair is lost. */
  readonly parts?: readonly LostPairs[]
  /** For a prefix: the hosts whose gateway is one of `from`, by gateway. */
  readonly senders?: Readonly<Record<string, readonly string[]>>
  /** For a prefix: the nodes that have an address in it, and the prefix itself unless it is their subnet. */
  readonly receivers?: readonly string[]
}

export interface LostPairs extends Pick<TrafficLoss, 'from' | 'to'> {
  /** See `formatScope`. */
  readonly scope?: string
}

/** The ends of a loss are the names of nodes. The IP version and the VRF tell their addresses apart. */
export const formatScope = (ip: string, vrf: string): string => `${ip.includes(':') ? 6 : 4} ${vrf}`

/** True for the end of a path that stands for all that a default route leads to. */
export const isInternet = (name: string): boolean => name === '0.0.0.0/0' || name === '::/0'

export const MAX_NAMED_FLOWS = 200
/** Stands for the flows beyond that number. */
export const UNNAMED_FLOWS = '*'

export function limitFlowNames(all: readonly string[]): string[] {
  const names = [...new Set(all)]
  return names.length > MAX_NAMED_FLOWS ? [...names.slice(0, MAX_NAMED_FLOWS), UNNAMED_FLOWS] : names
}

/** Names a route by its origins instead of its VRF, whose name differs between a PE and a CE router. */
export const identifyRoute = ({ target, origins }: RouteGap): string =>
  origins.length > 0 ? `${target.split(' ')[0]} from ${origins.toSorted()}` : target

export interface RouteGap {
  /** The address or prefix, as a title names it. */
  readonly target: string
  /** For an address: the prefix whose route is expected to lead to it, named like a target. */
  readonly within?: string
  /** The nodes that lack it, and those that should announce it. */
  readonly nodes: readonly string[]
  readonly origins: readonly string[]
  /**
   * The cables at which the loss begins, in the direction of the packets: of those that it last used, the
   * ones that lead to a node which still delivers. Absent if netqd has not seen it work.
   */
  readonly edges?: readonly (readonly [from: string, to: string])[]
  /** The nodes whose last paths `edges` covers. Any others have lacked it since before netqd started. */
  readonly edgeUsers?: readonly string[]
  /** Set if the prefix is on an interface of a node, and so not learned from outside. */
  readonly isSubnet?: true
  /** Set for the address of a VTEP, which no VNI carries. */
  readonly isUnderlay?: true
}

export interface Diagnosis {
  readonly kind: FaultKind
  /** Names the failed object on its node. An event and a check of one fault agree on it. */
  readonly object?: string
  /** Equal for the same mistake on several nodes, or in several objects of one node. */
  readonly signatures?: readonly string[]
  /** What failed, if the message says more than that. */
  readonly title?: string
  /** How an interface has failed, unless it `is down`. */
  readonly linkState?: string
  /** Set for a loss of carrier that has ended without a page. It only explains its effects. */
  readonly isBounce?: true
  /** Such as `BGP`. */
  readonly protocol?: string
  /** The neighbor of a BGP session is an address or an interface. */
  readonly session?: { readonly vrf: string; readonly neighbor: string }
  /** Set for the LLDP daemon or table, on which no traffic depends. */
  readonly isLldp?: true
  /** Set for a VTEP that lacks its own address. */
  readonly isVtepMissing?: true
  /** Frames end at a port that does not bridge them, so those of the other direction find no way either. */
  readonly isUnbridged?: true
  /** Set if no node has the address of a next hop. */
  readonly isGatewayGone?: true
  /** Set for a drop by a full table or a connection limit, which may hit any traffic of the node. */
  readonly isLimitReached?: true
  /** Set for a drop by a packet filter. */
  readonly isFilter?: true
  /** Set for a drop by `rp_filter`, which follows the node's own route to the source. */
  readonly isReversePath?: true
  readonly peerInterface?: string
  /** The interfaces of the node that are down, and that this one runs over. */
  readonly carriers?: readonly string[]
  /** The bond of a member port, or the port or bond that a VLAN interface is on. */
  readonly trunk?: string
  /** The interface that was shut down, at either end, below, or as its bridge. */
  readonly shutPort?: PortName
  /** Set at the end of a session that was shut down or removed. */
  readonly isShut?: true
  /** Set if one end of the cable has nothing configured. */
  readonly isSpare?: true
  /** Set if the peer has reported its own end as down, and so is running. */
  readonly isSeenByPeer?: true
  /** Set for a probe that gets no reply at all. The first reply ends it. */
  readonly isUnanswered?: true
  /** Set for a silent device, whose poller has already waited for several polls to fail. */
  readonly isUnreachable?: true
  /** Set for a dead node if a polled device is among the neighbors that have lost it. */
  readonly hasPolledWitness?: true
  /** Set for a lossy cable that passes nothing in a direction, so that ARP and routing fail across it. */
  readonly isSevered?: true
  /** Set for a port whose LLDP neighbor has expired, while the far end still hears this one. */
  readonly isOneWay?: true
  /** Set if only large packets are lost. */
  readonly isSizeDependent?: true
  /** For measured loss on a known path: the nodes and cables of which one loses it. A node has no ports. */
  readonly places?: readonly { readonly name: string; readonly ports: readonly PortName[] }[]
  /** Set if the node has failed to follow the others, so that their changes are not the cause. */
  readonly isBehind?: true
  /** The node that a page's title names if the fault itself has no room in it. */
  readonly titleNode?: string
  /** Set for partial loss if the counters of a cable may yet tell those places apart. */
  readonly awaitsCounters?: true
  readonly vnis?: readonly string[]
  /** The other nodes that the finding is about. */
  readonly remoteNodes?: readonly string[]
  readonly loss?: TrafficLoss
  /** The names of the flows that are lost. See `limitFlowNames`. */
  readonly flows?: readonly string[]
  /** Set if the loss is that of some ports, and says nothing about the others. */
  readonly hasPorts?: true
  /** The expected paths of which it is unknown whether they deliver. */
  readonly doubt?: TrafficLoss
  /** How long it must last to page, if polls must confirm it. Its effects page sooner, and under its name. */
  readonly holdMs?: number
  /** How long packets may have been lost before a timer expired and showed it. */
  readonly timeoutMs?: number
  readonly gap?: RouteGap
  /** For a part of a gap: the key of the whole. */
  readonly partOf?: string
  /** For a part of a gap: the edge of the graph whose failure cut it off. */
  readonly cutBy?: string
  /** Set if the cables show that. Otherwise only the paths that were last used did. */
  readonly isCutByCables?: true
}

/** The graph of the network, without management ports and spare cables. */
export interface Wiring {
  /** A shared subnet without LLDP is a node whose name has a slash. */
  readonly links: readonly (readonly [hostname: string, port: string, peer: string, peerPort: string])[]
  readonly routers: readonly string[]
  /** The routers that only connect other routers, such as spines. No user depends on their own addresses. */
  readonly transitRouters: readonly string[]
  /** The nodes that pass no traffic from one of their links to another. */
  readonly endHosts: readonly string[]
  /** The ports that lead to a single host without an agent, as `<hostname> <port>`. */
  readonly hostPorts?: readonly string[]
  /** The ports that may lose their carrier: their host comes and goes, has moved, or is a container or VM. */
  readonly quietPorts?: readonly string[]
}

export const NO_WIRING: Wiring = { links: [], routers: [], transitRouters: [], endHosts: [] }

export function diagnoseBgpSession(vrf: string, neighbor: string, isShut: boolean): Diagnosis {
  const object = `${vrf} ${neighbor}`
  const session = { vrf, neighbor }
  return { kind: 'session-down', protocol: 'BGP', object, session, ...(isShut && { isShut }) }
}

/** @param name that of a service or of a table */
export function diagnoseDaemon(name: string, object = name): Diagnosis {
  return { kind: 'daemon', object, ...((name === 'lldp' || name === 'lldpd') && { isLldp: true }) }
}

/** The object of a refused login. Such a device is running, so it explains no other failure. */
export const LOGIN_OBJECT = 'login'

/** The object of a missing optional tool. It is one object for all nodes, so that they share one alert. */
export const MISSING_TOOL_OBJECT = 'missing tool'

export function diagnoseDeviceFailure(hostname: string, state: 'unreachable' | 'login-refused'): Diagnosis {
  return state === 'unreachable'
    ? { kind: 'silent', isUnreachable: true }
    : { kind: 'other', object: LOGIN_OBJECT, title: `${hostname} refuses the poller's login` }
}
