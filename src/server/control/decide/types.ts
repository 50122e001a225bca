import type { ClusterMembership, PeerObservation, ServerReport } from '../../../model/cluster/report.ts'
import type { ControllerReason } from '../../../model/messages/controller-reasons.ts'

/** Everything a decision is made from. Times in milliseconds. */
export interface ControlView {
  readonly self: string
  readonly mine: ServerReport
  /** The other servers of the desired order. */
  readonly peers: ReadonlyMap<string, PeerObservation>
  /** How long no reachable server has been a master. */
  readonly leaderlessMs: number
  /**
   * How long it is since this server's Redis was seen running as the master (undefined: it was not, in this
   * life of cts-auth).
   */
  readonly sinceLocalMasterDiedMs?: number
  /** How long this server's Redis and another member's have both been masters. */
  readonly splitBrainMs: number
  /** How long ago the Sentinel here was stopped to be restarted. */
  readonly sinceSentinelRestartMs: number
  /** The strangers that it knew then. */
  readonly restartedFor: readonly string[]
  /** How long this server's Redis has followed another than the master that the Sentinels name. */
  readonly wrongMasterMs: number
  /** How long the Sentinel here has watched another master than the one that the Sentinels name. */
  readonly sentinelDisagreesMs: number
  /** How long a backup has been staged here that nobody goes on with; undefined: there is none. */
  readonly stagedOrphanMs?: number
  /**
   * How long a restore has been asked for whose backup is not (all) staged here, in this server's eyes;
   * undefined: there is none.
   */
  readonly unstagedMs?: number
  /** Whether the running Redis has the library and the settings that its role calls for. */
  readonly isConfigApplied: boolean
  /** The Redis here has ended again and again while it loaded its data, and they are damaged. */
  readonly isAofCorrupt?: boolean
}

/** What the loop does next, and why. One action at a time; then it looks again. */
export type ControlAction =
  | { readonly do: 'nothing' }
  | { readonly do: 'start-redis'; readonly as: 'fenced' | { readonly replicaOf: string } }
  | { readonly do: 'follow'; readonly master: string }
  /** Puts the damaged data of the stopped Redis here aside: it starts empty, and copies its master. */
  | { readonly do: 'put-damaged-aside' }
  | { readonly do: 'form' }
  | { readonly do: 'join'; readonly member: string }
  | { readonly do: 'open' }
  /** Whether a master of build f0105f5 may log in here to hand over. */
  | { readonly do: 'let-former-in'; readonly enabled: boolean }
  /** Whether the Redis here speaks over TLS only. */
  | { readonly do: 'refuse-clear-text'; readonly enabled: boolean }
  | { readonly do: 'promote'; readonly epoch: number }
  | { readonly do: 'promote-alone' }
  | { readonly do: 'settle'; readonly minReplicas: 0 | 1 }
  | { readonly do: 'start-sentinel'; readonly master: string; readonly epoch: number }
  /** `strangers`: servers that it knows and that are no members; what still runs of them is sent away. */
  | { readonly do: 'stop-sentinel'; readonly removedServers?: readonly string[] }
  | { readonly do: 'stop-redis' }
  /** Has the Sentinel here read roles and priorities as often as a switchover needs it. */
  | { readonly do: 'hasten-sentinel' }
  | { readonly do: 'ask-failover'; readonly of: string }
  /** The Sentinel here replaces this master, which is lost. */
  | { readonly do: 'fail-over'; readonly from: string }
  | { readonly do: 'finish-switchover' }
  | { readonly do: 'prioritize'; readonly priority: 1 | 100 }
  /** `ended`: the cluster is no more; else it goes on without this server. */
  | { readonly do: 'retire'; readonly ended?: ClusterMembership }
  /** Goes on as a single server with the data: the cluster has ended in this generation. */
  | { readonly do: 'leave'; readonly generation: number }
  | { readonly do: 'adopt'; readonly order: readonly string[]; readonly generation: number }
  | { readonly do: 'switch-over'; readonly to: string }
  | { readonly do: 'commit'; readonly order: readonly string[]; readonly generation: number }
  | { readonly do: 'put-aside'; readonly id: string }
  | { readonly do: 'fence'; readonly id: string }
  | { readonly do: 'restore'; readonly id: string; readonly name: string }
  | { readonly do: 'drop-restore'; readonly id: string }
  | { readonly do: 'refuse'; readonly id: string; readonly reason: ControllerReason }
  | { readonly do: 'mark'; readonly roles: Readonly<Record<string, string>> }

export interface ControlDecision {
  readonly action: ControlAction
  readonly reason: ControllerReason
}
