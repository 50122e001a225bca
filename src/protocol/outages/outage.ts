import type { ProbableCause } from '../alerts/alert.ts'
import type { ExamplePath } from '../alerts/condition.ts'
import type { NodeList } from './node-list.ts'

/*
 * Outages and gaps are rows of the `cluster` table, like alerts. The store holds the recent ones, and the
 * history all of them. Their own pseudo-host keeps a scan of 30 days from decoding the alerts too. Times are
 * in epoch milliseconds.
 */
export const OUTAGE_SERIES = { host: 'cluster-outages', table: 'cluster' } as const
export const OUTAGE_KEY_PREFIX = 'outage '
export const GAP_KEY_PREFIX = 'outage-gap '

/** A shorter loss cannot be told from two agents that report one change at slightly different times. */
export const MIN_OUTAGE_MS = 1000

/** The start or the end of a loss. */
export interface Boundary {
  readonly time: number
  /** The true time is at most this far away. Absent if nothing bounds it. */
  readonly uncertaintyMs?: number
}

/** Packets from some of these nodes to some of those were lost. */
export interface LostPaths {
  readonly from: NodeList
  /** Empty for a prefix that no monitored node has. */
  readonly to: NodeList
}

/** Flows that an outage had at the same time, by default from its start to its end. */
export interface FlowSpan {
  readonly names: readonly string[]
  readonly start?: number
  readonly end?: number
}

/** The row `outage <id>`: a time in which one fault kept expected traffic from arriving. */
export interface Outage {
  readonly id: string
  readonly start: Boundary
  /** Set if a timer of this length had to expire before the loss showed, at `start`. */
  readonly timeoutMs?: number
  readonly end?: Boundary
  /** When it last took further pairs or flows, after its onset. */
  readonly grewAt?: number
  /** Set if it ended because an operator accepted the loss. */
  readonly isAccepted?: true
  /** Set if only probes showed it. */
  readonly isSampled?: true
  /** The node of the failed object, and one line about it. */
  readonly hostname: string
  readonly title: string
  /** The nodes that the title is about. */
  readonly namedNodes?: readonly string[]
  /** The nodes that were cut off at its worst. */
  readonly affected: NodeList
  readonly paths: readonly LostPaths[]
  readonly flows?: readonly FlowSpan[]
  readonly examplePath?: ExamplePath
  readonly cause?: ProbableCause
  /** Absent if it was too short to alert. */
  readonly alertId?: string
}

/** Returns when an outage was noticed. Probes date its start back, by half of their longest delay. */
export const getDetectionTime = ({ start, isSampled }: Outage): number =>
  start.time + (isSampled ? (start.uncertaintyMs ?? 0) : 0)

export const GAP_REASONS = {
  'not-recorded': 'outages were not being recorded',
  'no-history': 'this server has no history',
  'too-many-changes': 'the network changed faster than its paths could be evaluated',
  'no-data': 'the agent was silent, or its data could not be evaluated',
  unverified: 'expected paths between these nodes could not be verified',
  'agent-restart': 'the agent restarted',
  'late-data': 'changes were reported late',
  'lost-changes': 'changes were lost',
} as const

/** The row `outage-gap <id>`: a time in which an outage may have gone unrecorded. */
export interface RecordingGap {
  /** 0 for the time before the first record. */
  readonly start: number
  readonly end?: number
  readonly reason: keyof typeof GAP_REASONS
  /** Each unverified path began or ended at one of these. */
  readonly focus?: NodeList
  /** Only the paths through these nodes are unknown. Absent for the whole network. */
  readonly nodes?: NodeList
}

/** What the monitor has seen of the network's paths. */
export interface PathCoverage {
  /** Every change between these times has been evaluated. */
  readonly since: number
  readonly until: number
  readonly unknownHosts: readonly (readonly [hostname: string, since: number])[]
  /** Those that were noticed since the last poll. They have ended. */
  readonly gaps: readonly RecordingGap[]
}

export interface OutageRows {
  readonly outages: ReadonlyMap<string, Outage>
  readonly gaps: ReadonlyMap<string, RecordingGap>
}

export interface OutageState extends OutageRows {
  /** Every outage that began before this time has a row. */
  readonly recordedUntil: number | undefined
}
