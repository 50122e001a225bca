import type {
  ClusterMembership,
  PeerPollResult,
  ServerReport,
} from '../../../protocol/cluster/server-report.ts'
import type { ControllerReason } from '../../../protocol/messages/controller-reasons.ts'

/** All input of a control decision. */
export interface ControlDecisionInput {
  readonly self: string
  readonly mine: ServerReport
  /** The other servers in the list or in a proposal. */
  readonly peers: ReadonlyMap<string, PeerPollResult>
  /** Time since any reachable server was a master. */
  readonly leaderlessMs: number
  /** Time since the local Redis was last seen as master; undefined if this process has not seen that. */
  readonly sinceLocalMasterDiedMs?: number
  /** Time for which the local Redis and another member's have both been masters. */
  readonly splitBrainMs: number
  /** Time since the local Sentinel was last stopped for a restart. */
  readonly sinceSentinelRestartMs: number
  /** The number of restarts since the local Sentinel last stayed in order; undefined for none. */
  readonly sentinelRestarts?: number
  /** The removed servers that caused that restart. */
  readonly restartedFor: readonly string[]
  /** Time for which the local Redis has followed a master other than the Sentinels' choice. */
  readonly wrongMasterMs: number
  /** Time for which the local Sentinel has disagreed with the majority about the master. */
  readonly sentinelDisagreesMs: number
  /** Time for which a locally staged backup has been abandoned; undefined if there is none. */
  readonly stagedOrphanMs?: number
  /** Time for which a proposed restore has not been completely staged locally; undefined if there is none. */
  readonly unstagedMs?: number
  /** Time for which this server has been in no cluster; undefined while it is a member. */
  readonly standaloneMs?: number
  /** Time since a switchover from this server last failed; undefined if none has. */
  readonly sinceFailedSwitchoverMs?: number
  /**
   * Time for which no other server could connect to the master; undefined if one can, or none can replace it.
   */
  readonly masterUnreachableMs?: number
  /** Time for which the report of a member has been missing; undefined while all respond. */
  readonly memberAbsentMs?: number
  /** True while the store is being migrated, and until a failed attempt may be repeated. */
  readonly isMigrationPaused?: boolean
  /** True while the local replica must not start another full sync, because the last ones failed. */
  readonly shouldPauseSync?: boolean
  /** True if it is time to repeat a failed rewrite of the append-only file. */
  readonly isRewriteDue?: boolean
  /** True if the running Redis has the Lua library and the settings for its role. */
  readonly isConfigApplied: boolean
  /** True if the local Redis repeatedly exited while loading data that is corrupt or in a newer format. */
  readonly isAofCorrupt?: boolean
}

/** One step of the control loop. The `do` value prefixes the step's log line. */
export type ControlAction =
  | { readonly do: 'nothing' }
  | { readonly do: 'start-redis'; readonly as: 'fenced' | { readonly replicaOf: string } }
  | { readonly do: 'follow'; readonly master: string; readonly isRelayed?: true }
  | { readonly do: 'pause-sync'; readonly isPaused: boolean }
  | { readonly do: 'rewrite-aof' }
  /** Archives the stopped Redis's corrupt data, so that it starts empty and syncs from the master. */
  | { readonly do: 'archive-corrupt-data' }
  | { readonly do: 'form' }
  | { readonly do: 'join'; readonly member: string }
  | { readonly do: 'enable-clients' }
  /** Enables or disables TLS-only mode. */
  | { readonly do: 'promote'; readonly epoch: number }
  | { readonly do: 'promote-standalone' }
  | { readonly do: 'apply-settings'; readonly minReplicas: 0 | 1 }
  | { readonly do: 'start-sentinel'; readonly master: string; readonly epoch: number }
  /** `removedServers` are non-members that Sentinel still knows; any that still run are detached. */
  | { readonly do: 'stop-sentinel'; readonly removedServers?: readonly string[] }
  | { readonly do: 'stop-redis' }
  /** Shortens the local Sentinel's INFO period to what a switchover needs. */
  | { readonly do: 'tune-sentinel' }
  | { readonly do: 'request-failover'; readonly of: string }
  /** Replaces a lost master with this server, after a vote, and informs the Sentinels. */
  | { readonly do: 'take-over'; readonly epoch: number }
  /** Makes the local Sentinel replace this master, if the other replica is too old to vote or cannot ask. */
  | { readonly do: 'fail-over'; readonly from: string }
  | { readonly do: 'finish-switchover' }
  /** 1 makes Sentinel prefer the local Redis, and 0 excludes it. */
  | { readonly do: 'prioritize'; readonly priority: 0 | 1 | 100 }
  /** Leaves the cluster and archives the data. `ended` is set if the cluster was dissolved. */
  | { readonly do: 'retire'; readonly ended?: ClusterMembership }
  /** Continues standalone with the data; the cluster was dissolved in this generation. */
  | { readonly do: 'leave'; readonly generation: number }
  | { readonly do: 'adopt'; readonly order: readonly string[]; readonly generation: number }
  | { readonly do: 'switch-over'; readonly to: string }
  | { readonly do: 'commit'; readonly order: readonly string[]; readonly generation: number }
  | { readonly do: 'save-safety-copy'; readonly id: string }
  /** Makes a backup, and then converts the store to the newest format. */
  | { readonly do: 'migrate' }
  | { readonly do: 'fence'; readonly id: string }
  | { readonly do: 'restore'; readonly id: string; readonly name: string }
  | { readonly do: 'drop-restore'; readonly id: string }
  | { readonly do: 'refuse'; readonly id: string; readonly reason: ControllerReason }
  | { readonly do: 'heartbeat'; readonly roles: Readonly<Record<string, string>> }

export interface ControlDecision {
  readonly action: ControlAction
  readonly reason: ControllerReason
}
