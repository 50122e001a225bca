import type { ConnectionStats, PolicingStatus, RedisProcess } from '../../model/cluster/connections.ts'
import type { MemoryBreakdown } from '../../model/cluster/report.ts'
import type { ControllerReason } from '../../model/messages/controller-reasons.ts'
import type { ServerStatus } from '../../model/messages/server-status.ts'

/**
 * What the health endpoints answer from, as plain data: the control loop's last look at its servers, handed
 * over by cts-auth. The cluster's own reports have these shapes and more.
 */

export interface RedisObservation {
  readonly role: 'master' | 'replica'
  /** The address that this replica follows; undefined for a master, and for a replica of nobody. */
  readonly follows?: string
  readonly linkUp: boolean
  readonly loading: boolean
  /** Whether the last write to its disk went well. */
  readonly diskOk: boolean
  /** It holds all that it may: a master takes no rows then. */
  readonly memoryFull?: boolean
  /** What fills the room for the data of a master, in bytes. */
  readonly filled?: MemoryBreakdown
  /** Percent of the full synchronisation under way. */
  readonly syncing?: number
  readonly offset: number
  /** The replicas that are online here; their lag in seconds. */
  readonly replicas: readonly { readonly ip: string; readonly lag: number; readonly offset: number }[]
  readonly minReplicas: number
  readonly epoch: number
  /**
   * When the master wrote the newest mark that is in this copy, by its clock, ms since the epoch; 0: no mark.
   */
  readonly markerTime: number
  readonly applied: number
}

interface SentinelObservation {
  readonly epoch: number
  readonly replicas: number
  readonly others: number
  readonly quorum: boolean
  readonly tilt: boolean
}

/**
 * What a server's processes said. Absent: the process runs not, or answers not (`redisProblem` says which).
 */
export interface ServerObservation {
  readonly notifierSilentSeconds?: number
  readonly redis?: RedisObservation
  readonly redisProblem?: string
  readonly sentinel?: SentinelObservation
}

/** One server of the list as `netq config ts show server` shows it. */
interface ServerSummary {
  readonly server: string
  readonly role: string
  readonly master: string
  readonly status: ServerStatus
}

export interface ClusterObservation {
  /** How long ago this was seen, in milliseconds. */
  readonly ageMs: number
  /** The address of this server. */
  readonly self: string
  readonly mine: ServerObservation
  /** What the servers that answered said, by address; this server among them. */
  readonly reports: ReadonlyMap<string, ServerObservation>
  /** Whether this server belongs to a cluster of several. */
  readonly formed: boolean
  /** What the control loop does, or what keeps it from that. */
  readonly activity: ControllerReason
  readonly servers: readonly ServerSummary[]
  /** The master that a majority of the Sentinels names. */
  readonly sentinelMaster: string | undefined
}

/** Everything that an answer is made from, but what is read of the store. */
export interface HealthSnapshot {
  /** By the clock that marks are written by, which is the master's; ms since the epoch. */
  readonly now: number
  readonly rounds: number
  /** How long ago the last round of the control loop ended, in milliseconds. */
  readonly roundAgeMs: number
  /** Absent until the first look. */
  readonly observation?: ClusterObservation
  readonly connections?: Readonly<Partial<Record<RedisProcess, ConnectionStats>>>
  readonly policed?: PolicingStatus
  /**
   * How long at most writes were interrupted at the last change of master, in milliseconds, if it was seen
   * here.
   */
  readonly gapMs?: number
}

/** What is read of the local store, and only when somebody asks for it. */
export interface StoreStats {
  readonly memoryUsedBytes: number
  readonly memoryMaxBytes: number
  readonly logEntries: number
  readonly agents: Readonly<Record<'fresh' | 'waiting' | 'rotten', number>>
  /** Fresh agents that the master has heard since it is the master. */
  readonly reporting: number
  /** Agents that cannot read a table, by its name; those of tables that are not known here are `other`. */
  readonly unreadable: Readonly<Record<string, number>>
  /** Agents that ask for host names which they may not have. */
  readonly pendingApproval: number
  /** Batches in the agents' spools, as they last said: of all together, and of the agent that has most. */
  readonly spooledSum: number
  readonly spooledMax: number
  /** Agents of which nothing more is taken, by the limit that they have reached. */
  readonly limited: Readonly<Record<string, number>>
  /** Hellos of new hosts that had to come later. */
  readonly hellosRefused: number
}
