/** What the evaluator is asked, and what it answers. */
import type { PortRef } from '../cabling/ports.ts'
import type { PathStop } from '../forwarding/path.ts'
import type { FlowEnd, FlowStop } from '../graph/elements.ts'
import type { FlowEndpoint } from '../graph/endpoints.ts'
import type { PacketKind } from '../graph/packet-kinds.ts'
import type { SourceList } from '../graph/source-list.ts'
import type { SourceSet } from '../graph/source-set.ts'

export interface Sender extends FlowEndpoint {
  /** True if it is behind a router without an agent, which hands its packets to `ingress`. */
  readonly isOutside?: boolean | undefined
}

/** Senders of one IP version. Each is known by its position. */
export interface SenderList {
  readonly list: SourceList
  /** Undefined for a position that takes no part. */
  readonly endpoints: readonly (Sender | undefined)[]
  /** True if there are many expectations that each have few of them, as with learned flows. */
  readonly isSparse?: boolean
}

/** Some senders, and the packet that they send. */
export interface Transmission {
  readonly senders: SenderList
  readonly sources: SourceSet
  readonly kind: PacketKind
}

/** An address that packets are sent to. */
export interface TargetAddress {
  readonly ip: string
  /** The names of the endpoints that have it. They are no sources for it. */
  readonly owners: readonly string[]
  /** True if it is behind a router without an agent. To leave for that router is then to arrive. */
  readonly isOutside?: boolean | undefined
  /** True if it stands for a prefix. */
  readonly isPrefix?: boolean
}

export interface Target extends TargetAddress {
  /**
   * Where its replies start, in `PathExpectation.repliers`: at each owner, or at each exit that leads to it.
   */
  readonly repliers: readonly number[]
  /** For a host without an agent, the ports that its replies cross before they get to its gateway. */
  readonly accessPorts?: readonly PortRef[] | undefined
}

/** Packets that should arrive, and be answered. */
export interface PathExpectation {
  readonly senders: SenderList
  readonly sources: SourceSet
  readonly targets: readonly Target[]
  readonly request: PacketKind
  /** Undefined if no reply is expected. */
  readonly reply: PacketKind | undefined
  readonly repliers: SenderList
  /** The sources whose replies are followed. Defaults to all. */
  readonly answered?: SourceSet
  /** The sources whose replies are worth a trace where the graph cannot tell. Defaults to all. */
  readonly traced?: SourceSet | undefined
  /**
   * Set if the result is compared with that of altered graphs. No reply is then traced, because a trace knows
   * no alteration. Every replier answers, and a reply with a path that does not arrive has all its paths.
   */
  readonly isCompared?: true
}

type Verdict = 'delivered' | 'dropped' | 'unknown' | 'not-evaluated'

/** How one path of some sources ends. With ECMP, a source has several. */
export interface PathVerdict {
  readonly verdict: Verdict
  readonly end: FlowEnd
  /** For a reply too, the sources of the requests. */
  readonly sources: SourceSet
  /** Where the packets have left for a router without an agent. It is `end` unless they come back. */
  readonly gap?: FlowStop | undefined
}

export interface ReplyVerdict extends PathVerdict {
  /** The position in the target's `repliers` of the one that sends it. */
  readonly replier: number
  /** True if NAT or a connection mark has changed the request. */
  readonly isTranslated?: boolean
  /** True if a rule that is not known may translate the request, so that the reply takes another way. */
  readonly isDoubtful?: boolean
}

/** The result for those targets of an expectation that fare alike. */
export interface RoundTrip<E extends PathExpectation> {
  readonly expectation: E
  readonly targets: E['targets']
  /** If there are several targets, their owners are among the sources that arrive. */
  readonly requests: readonly PathVerdict[]
  /** The replies that stop or cross a gap, to the requests that may arrive. The others are delivered. */
  readonly replies: readonly ReplyVerdict[]
  /** The sources that have a route for exactly this address; undefined if none has. */
  readonly hostRouted: SourceSet | undefined
}

/** True if the packet has reached the port of its destination, which has no agent. */
export const isAtHost = ({ exit }: PathStop, ip: string): boolean =>
  exit !== undefined && (exit.isHost || exit.ip === ip)
