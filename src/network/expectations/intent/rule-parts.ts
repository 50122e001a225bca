import type { IpPrefix } from '../../../base/text/net/ip.ts'
import type { TraceRequest } from '../../evaluate/trace-search.ts'
import type { Port } from '../../filtering/rule.ts'
import type { PathStop } from '../../forwarding/path.ts'
import type { FlowEndpoint } from '../../graph/endpoints.ts'
import type { NodeAddress } from './node-addresses.ts'

export interface RuleSource extends FlowEndpoint {
  readonly version: 4 | 6
  /** Absent if the node has no address of this version in the VRF. It can still route such packets. */
  readonly interface?: string
  /** Set for a host without an agent. */
  readonly hostSubnet?: string | undefined
  /** Set if it is behind a router without an agent. Of the sources with its name, one is enough. */
  readonly isOutside?: true
}

export interface RuleDestination {
  /** The item of the rule, or the hostname that it matched. */
  readonly target: string
  /** A MAC address if the rule has a VLAN. No `RulePlan` lists such a destination among its own. */
  readonly ip: string
  readonly version: 4 | 6
  /** Set if the target is a node. */
  readonly owner?: NodeAddress
  /** Set if the target is the address of a host without an agent. */
  readonly host?: RuleSource | undefined
  /** Set if `ip` is only a sample of this prefix. */
  readonly prefix?: IpPrefix
  /** The addresses that monitored nodes have in its subnet. Empty if it is outside their subnets. */
  readonly attached: readonly NodeAddress[]
  /** Where its replies start, if they are checked: for the outside, at each exit. */
  readonly repliers: readonly RuleSource[]
  /** Set for the address of a Kubernetes service, whose packets arrive only if a node translates them. */
  readonly service?: {
    readonly nodes: ReadonlySet<string>
    /** Those of them that announce the address, or should. */
    readonly announcers: readonly string[]
    /** The routers that hand its packets to them; none if it is not routed. */
    readonly gateways: readonly string[]
    /** The endpoints that most nodes have, if some have others. */
    readonly agreedEndpoints: readonly string[] | undefined
  }
}

/** Why a part of a rule cannot be evaluated. */
export interface RuleGap {
  readonly reason: string
  /** The item of the rule, or the hostname that it matched. */
  readonly item: string
  readonly isLimit?: true
}

/** A pair that is followed path by path, as `netq trace` does. */
export interface RuleTrace {
  readonly source: RuleSource
  readonly destination: RuleDestination
  readonly request: TraceRequest
}

/** Pairs of a rule that fail, or cannot be evaluated, for one reason. */
export interface RuleProblem {
  readonly verdict: 'failed' | 'unknown'
  /** The node on which the packets end; undefined if the source is to blame. */
  readonly culprit?: string
  readonly reason: string
  readonly stop?: PathStop
  /** Set if the verdict is unknown because the search reached its limit. */
  readonly isLimit?: true
  /** Set if the packets are sent to another address, which NAT turns into the destination. */
  readonly entrance?: string
  /** The destination that NAT has given the requests. */
  readonly translatedTo?: string | undefined
  /** Set if the packets arrive, as far as the agents on both sides of a device without one see. */
  readonly isAcrossGap?: boolean
  /** Set if rules or routes drop the packets, and only eBPF or IPVS may take them past. */
  readonly isBypassOnly?: true
  /** Set if the requests arrive, and their replies do not. */
  readonly isReply?: true
  /** The destination port, if the filters may tell it from the rule's others. */
  readonly port?: Port
  /** Set if a probe has found it. */
  readonly probe?: 'refused' | 'down'
  readonly pairs: number
  readonly example: { readonly source: RuleSource; readonly destination: RuleDestination }
  listSources(): readonly RuleSource[]
  listDestinations(): readonly RuleDestination[]
}
