import type { Diagnosis } from './diagnosis.ts'
import type { Event, Severity } from './notifications.ts'

export const CONDITION_SOURCES = ['event', 'check', 'threshold'] as const
type ConditionSourceName = (typeof CONDITION_SOURCES)[number]

/**
 * What a condition affects.
 *
 * | scope | meaning | examples |
 * |---|---|---|
 * | `node` | The whole node is silent | A rotten agent |
 * | `link` | An interface or a cable | Link down, MTU mismatch, wrong cabling |
 * | `session` | A protocol or its daemon | BGP, OSPF, BFD, MLAG, EVPN, VLAN, a stopped service |
 * | `path` | Traffic between nodes, usually an effect of one of the above | Reachability, probe loss |
 * | `local` | Nothing in the forwarding path | NTP, sensors, CPU, disk, a threshold, a custom check |
 */
export type ConditionScope = 'node' | 'link' | 'session' | 'path' | 'local'

/** The arguments of a trace that follows one of the failed paths. */
export interface ExamplePath extends ExamplePacket {
  readonly from: string
  readonly to: string
  readonly vrf: string
}

/** Empty for a ping. */
export interface ExamplePacket {
  readonly protocol?: 'tcp' | 'udp'
  readonly port?: string
  /** Set if the destination is a MAC address. */
  readonly vlan?: string
}

/** What a check's condition is about. */
export interface CheckItem {
  readonly testId: string
  /** Empty if the blame can move between nodes. */
  readonly hostname: string
  readonly subject: string
}

/** The neighbor of a BGP session is an address or an interface. */
export interface BgpSessionName {
  readonly vrf: string
  readonly neighbor: string
}

/** One thing that is wrong, such as a failed session or a crossed threshold. An alert groups conditions. */
export interface AlertCondition {
  /** Identifies the condition within its source, across runs and failovers. It holds no measured value. */
  readonly key: string
  /** The parts of the key of a check's and of a threshold's condition. */
  readonly item?: CheckItem
  readonly breach?: { readonly ruleId: string; readonly label: string }
  readonly source: ConditionSourceName
  /** The event type, the check or the threshold rule. */
  readonly name: string
  readonly scope: ConditionScope
  readonly severity: Severity
  readonly hostname: string
  readonly interface?: string
  /** The node at the other end of the link, session or path. */
  readonly peer?: string
  /** The further nodes that a check's message is about. */
  readonly namedNodes?: readonly string[]
  /** Set by `check bgp`, except up to release 0.5.0. See `findBgpSession`. */
  readonly session?: BgpSessionName
  readonly examplePath?: ExamplePath
  /** One printable line that names the host and the object: `leaf01 swp51: BGP session is down`. */
  readonly message: string
  /** When the condition began, in epoch milliseconds. */
  readonly since: number
  /** The alert stays pending until the condition has held for this long. */
  readonly forMs?: number
  /** The integrations to notify, in place of those that the filters select. */
  readonly channels?: readonly string[]
  /** The Loss ID of its finding, which other conditions may share. */
  readonly lossId?: string
  /** For a check's failure: the name of the acceptance whose pattern covers it. */
  readonly acceptedBy?: string
  /** Without it, the condition is grouped by its scope and location. */
  readonly diagnosis?: Diagnosis
  /** Set if the receivers get the event itself, as for a failed server. The alert is then only listed. */
  readonly isSentAsEvent?: true
  /** The rest of that event, for a receiver that has not got it from the log. Absent up to release 0.5.0. */
  readonly event?: Pick<Event, 'id' | 'kind'>
  /** The row whose change raised the event. */
  readonly evidence?: {
    readonly table: string
    readonly key: string
    /** As JSON: an agent's row before the fault, or the servers' row that shows it. */
    readonly row?: string
    /** True if the fault is that an object has disappeared. */
    readonly isRemoval: boolean
  }
}

/**
 * Evaluates conditions in the background, on the master. A condition that is neither active nor cleared is
 * unknown, and its alert stays as it is: a stale host or a new master must not resolve anything.
 */
export interface ConditionSource {
  readonly name: ConditionSourceName
  /**
   * Starts evaluating, after a start or a promotion.
   * @param stored this source's conditions in the open alerts, for state such as hysteresis
   * @param pendingKeys the keys of those whose alerts have not fired
   */
  start(stored: readonly AlertCondition[], pendingKeys: ReadonlySet<string>): void
  /** Stops evaluating and forgets all state. `start` may follow. */
  stop(): Promise<void>
  /** Returns the conditions that held in the latest evaluation. Called in every step. */
  listActive(): readonly AlertCondition[]
  /** Returns true if current data shows that the condition has ended, or its rule or object is gone. */
  isCleared(condition: AlertCondition): boolean
  /** Returns the reason that the source cannot evaluate at present, if any. */
  getProblem(): string | undefined
}
