import type { Chooser } from './choices.ts'
import type { KubeServices } from './kube-services.ts'
import type { Mark } from './marks.ts'

/** Undefined if the collected data cannot tell. */
export type Truth = boolean | undefined

/** A rule or a policy, as operators find it in `show running-config`. */
export interface RuleRef {
  readonly chain: string
  readonly rule: string
}

export interface SocketAddress {
  readonly ip: string | undefined
  readonly port: Port
}

/** What NAT did to one side of the first packet of a connection. */
export interface Translation {
  readonly side: NatAction['side']
  readonly from: SocketAddress
  readonly to: SocketAddress
  readonly by: RuleRef
}

/** A later packet of a connection: a TCP segment with data, or the ICMP error that it is too big. */
export type FollowUp = 'data' | 'too-big'

/** A packet as one hook sees it. What is undefined is not known. */
export interface FilterPacket {
  readonly hook: string
  readonly version: 4 | 6
  /** Set for ARP in IPv4, and for neighbor discovery in IPv6. */
  readonly resolution: 'request' | 'reply' | undefined
  readonly source: string | undefined
  readonly destination: string | undefined
  /** The IP protocol number. An ICMP packet is an echo request, and a TCP segment a SYN, or their replies. */
  readonly protocol: number | undefined
  readonly message?: FollowUp | undefined
  readonly sourcePort: Port
  readonly destinationPort: Port
  /** In bytes, with the IP header. */
  readonly size: number | undefined
  /** Returns the TTL, or in IPv6 the hop limit, if it is known. Only a rule that needs it calls this. */
  readonly readTtl?: (() => number | undefined) | undefined
  readonly isReply: Truth
  readonly state: 'new' | 'established' | 'related' | 'invalid' | 'untracked' | undefined
  /** True after `notrack`. */
  readonly isUntracked: Truth
  readonly mark: Mark
  readonly connectionMark: Mark
  /** What this node has done to the first packet of the connection. */
  readonly translations: readonly Translation[]
  /**
   * The names that the interface may have at this hook: in a VRF there are two. It is '' if there is none.
   */
  readonly input: readonly string[] | undefined
  readonly output: readonly string[] | undefined
  /** The ports of the bridge, if one passes the frame to the IP chains. */
  readonly bridgePorts: { readonly input: string; readonly output: string } | undefined
  /** True if the frame has a VLAN tag. */
  readonly isTagged: boolean
  readonly choose: Chooser
  /** True if there is a route back to the source: if `isStrict`, through the input interface. */
  hasReverseRoute(isStrict: boolean, mark: Mark): Truth
  isLocal(ip: string): Truth
  /** Lists the switch ports and their bonds beneath an interface, such as an SVI. */
  listSwitchPorts(name: string): readonly string[]
}

/** An `ephemeral` port is any from 1024 up. */
export type Port = number | 'ephemeral' | undefined

export type Condition = (packet: FilterPacket) => Truth

export type PacketUpdate = (packet: FilterPacket) => FilterPacket

export interface NatAction {
  readonly type: 'nat'
  readonly side: 'source' | 'destination'
  /** `interface` stands for the address of the interface, as in masquerade and redirect. */
  readonly ip: string | 'interface' | undefined
  /** Undefined if the port is kept. */
  readonly port: Port
}

export type RuleAction =
  | { readonly type: 'accept' | 'drop' | 'return' }
  | { readonly type: 'jump' | 'goto'; readonly chain: string }
  /**
   * None is modeled. An `opaque` action may drop the packet, and `rewrite` may also change its headers.
   * `limit` stands for the rules that are too many to collect or to follow.
   */
  | { readonly type: 'opaque' | 'rewrite' | 'limit' }
  /** Changes a mark or the tracking. `rest` is the remainder of the rule. */
  | { readonly type: 'set'; readonly update: PacketUpdate; readonly rest: readonly Rule[] }
  /** Stands for the rules of the Kubernetes services that a packet may be for. */
  | { readonly type: 'lookup'; find(packet: FilterPacket, services: KubeServices | undefined): FoundRules }
  | NatAction

/** Rules to run in place of a lookup, and the chains that only they lead to. */
export interface FoundRules {
  readonly rules: readonly Rule[]
  findChain(name: string): readonly Rule[] | undefined
}

/** A rule that decides something. One with a verdict map becomes a rule per element. */
export interface Rule {
  readonly text: string
  readonly conditions: readonly Condition[]
  readonly action: RuleAction
}

export const UNKNOWN_CONDITION: Condition = () => undefined

export const isArp = ({ version, resolution }: FilterPacket): boolean => version === 4 && !!resolution

export const negate =
  (condition: Condition): Condition =>
  (packet) => {
    const truth = condition(packet)
    return truth === undefined ? undefined : !truth
  }

const combine =
  (decisive: boolean) =>
  (conditions: readonly Condition[], packet: FilterPacket): Truth => {
    let result: Truth = !decisive
    for (const condition of conditions) {
      const truth = condition(packet)
      if (truth === decisive) return decisive
      if (truth === undefined) result = undefined
    }
    return result
  }

export const matchAll = combine(false)
export const matchAny = combine(true)
