import type { DutyStatus } from '../../protocol/alerts/duties.ts'
import type {
  ClientThrottlingStatus,
  ConnectionStats,
  RedisProcess,
} from '../../protocol/cluster/connection-stats.ts'
import type { ServerSummary } from '../../protocol/cluster/engine-mix.ts'
import type { CertificateValidity } from '../../protocol/cluster/installed-certificate.ts'
import type { RedisReport, SentinelReport } from '../../protocol/cluster/server-report.ts'
import type { ControllerReason } from '../../protocol/messages/controller-reasons.ts'

/** The part of a Redis report that the health endpoints need. */
export type RedisObservation = Pick<
  RedisReport,
  | 'role'
  | 'follows'
  | 'linkUp'
  | 'loading'
  | 'isDrill'
  | 'syncing'
  | 'syncedBytes'
  | 'syncFailed'
  | 'engine'
  | 'offset'
  | 'replicas'
  | 'minReplicas'
  | 'diskOk'
  | 'memoryFull'
  | 'filled'
  | 'epoch'
  | 'markerTime'
  | 'applied'
>

/** State of a server's processes. One that is stopped or unresponsive (`redisProblem`) is absent. */
export interface ServerObservation {
  readonly protocol?: number
  readonly installedCertificate?: CertificateValidity
  readonly migrationProblem?: string
  readonly notifierSilentSeconds?: number
  readonly checksColdSeconds?: number
  readonly duties?: readonly DutyStatus[]
  readonly redis?: RedisObservation
  readonly redisProblem?: string
  readonly sentinel?: Pick<SentinelReport, 'epoch' | 'replicas' | 'others' | 'quorum' | 'tilt'>
}

export interface ClusterObservation {
  readonly ageMs: number
  /** This server's address. */
  readonly self: string
  readonly mine: ServerObservation
  /** Reports of the servers that responded, including this one, by address. */
  readonly reports: ReadonlyMap<string, ServerObservation>
  /** True if this server is a member of a cluster. */
  readonly formed: boolean
  /** The control loop's current activity, or the failure that blocks it. */
  readonly activity: ControllerReason
  readonly servers: readonly ServerSummary[]
  /** The master that a majority of Sentinels agree on. */
  readonly sentinelMaster: string | undefined
}

/** All input of a health response, except for what is read from the store. */
export interface HealthSnapshot {
  /** Current time by the master's clock, which heartbeats use, in Unix milliseconds. */
  readonly now: number
  readonly rounds: number
  /** Time since the control loop's last round ended. */
  readonly roundAgeMs: number
  /** Absent until the first observation. */
  readonly observation?: ClusterObservation
  readonly connections?: Readonly<Partial<Record<RedisProcess, ConnectionStats>>>
  readonly policed?: ClientThrottlingStatus
  /** Upper bound on the write outage at the last master change, if this server observed it. */
  readonly gapMs?: number
}

/** Statistics that are read from the local store on demand. */
export interface StoreStats {
  readonly memoryUsedBytes: number
  readonly memoryMaxBytes: number
  readonly logEntries: number
  readonly agents: Readonly<Record<'fresh' | 'waiting' | 'rotten', number>>
  /** Fresh agents that have reported since the current master was promoted. */
  readonly reporting: number
  /** Number of agents that cannot collect a table, by table name. Unknown tables count as `other`. */
  readonly unreadable: Readonly<Record<string, number>>
  /** Agents waiting for approval of their hostname. */
  readonly pendingApproval: number
  /** Batches spooled on all agents, as of their last heartbeats. */
  readonly spooledSum: number
  readonly spooledMax: number
  /** Unacknowledged batches on the agents that report them. Undefined if there are agents and none does. */
  readonly unacknowledged: { readonly sum: number; readonly max: number } | undefined
  /** Number of agents that do not report their unacknowledged batches. */
  readonly backlogUnknown: number
  /** Number of agents whose updates are rejected, by the limit reached. */
  readonly limited: Readonly<Record<string, number>>
  /** Handshakes from new hosts that were deferred. */
  readonly hellosRefused: number
}
