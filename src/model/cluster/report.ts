import type { ControllerReason } from '../messages/controller-reasons.ts'
import type { UnreachableReason } from '../messages/unreachable.ts'
import type { PolicingStatus, RedisProcess } from './connections.ts'

/**
 * What a server knows of itself and tells the others. Every cts-auth makes one of these of its own server,
 * asks its peers for theirs, and decides from the three together.
 */

/** What the operator configured with `add server`, and how far it got; kept on disk, fsynced. */
export interface DesiredConfig {
  /** The servers in the operator's order: the first is to be the master at formation. */
  readonly order: readonly string[]
  /** Made by the first server when all three were told the same list; empty until then. */
  readonly clusterId: string
  /** Counts the operators' changes of a formed cluster; the store has the newest. 0 until formed. */
  readonly generation: number
  /**
   * Whether this server has become a member of that cluster: its Redis follows the cluster's rules from then
   * on.
   */
  readonly formed: boolean
}

/**
 * A change of a formed cluster that an operator asked for on one of its servers; the master carries it out.
 */
export interface Proposal {
  readonly id: string
  readonly order: readonly string[]
  /** The generation that the operator saw; if it has moved on, the change is refused. */
  readonly base: number
  /** When it was asked for, ms since the epoch. */
  readonly at: number
  /**
   * It is a backup of this name that is to be restored; the list is the one there is, and the data are staged
   * already.
   */
  readonly restore?: string | undefined
  /**
   * It was taken back, on the server of this address: the master refuses it, unless it has made it already.
   */
  readonly cancelled?: string | undefined
}

/** How a proposal ended without coming true. */
export interface ProposalRejection {
  readonly id: string
  readonly reason: ControllerReason
}

/** A backup that was restored: in answer to which proposal, when (ms since the epoch), and its name. */
interface RestoreRecord {
  readonly id: string
  readonly time: number
  readonly name: string
}

/** What a server did about a restore: it puts what it holds aside before another copy takes its place. */
export interface ArchiveStatus {
  readonly id: string
  readonly done: boolean
  readonly problem?: string
}

/** What fills the room that the data of a master have, in bytes; rows are what is left. */
export interface MemoryBreakdown {
  readonly taken: number
  readonly most: number
  readonly log: number
  readonly stats: number
}

export interface RedisReport {
  readonly role: 'master' | 'replica'
  /**
   * The address that this replica follows; undefined for a master, and for a fenced replica (it follows
   * nobody).
   */
  readonly follows?: string
  readonly linkUp: boolean
  /**
   * Whether it has had a link to its master since it was started. A replica without is as old as its disk.
   */
  readonly everLinked: boolean
  /**
   * Seconds since its master was last heard, where the link is up; a master speaks once a second at least.
   */
  readonly silentSeconds?: number
  /**
   * How its master was lost, where that is known: its Redis is not running, or nothing of its machine
   * answers.
   */
  readonly lost?: 'refuses' | 'silent' | undefined
  readonly loading: boolean
  /** The network's user cannot come in yet: so Redis starts, until its data are loaded. */
  readonly closed?: boolean
  /** A master of build f0105f5 may log in to hand over to it. */
  readonly letsFormerIn?: boolean
  /** Percent of the full synchronisation under way. */
  readonly syncing?: number
  readonly offset: number
  /** What operators ask for and no decision depends on: bytes, and connections of every kind. */
  readonly load?: {
    readonly memoryUsed: number
    readonly memoryMax: number
    readonly aofBytes: number
    /** Of the file system that the data are on. */
    readonly diskFree: number
    readonly diskTotal: number
    readonly connections: number
  }
  /** Addresses of the replicas that are online here, with their lag in seconds. */
  readonly replicas: readonly { readonly ip: string; readonly lag: number; readonly offset: number }[]
  readonly minReplicas: number
  /** How new this copy is: compare epoch, then marker, then applied. */
  readonly epoch: number
  readonly marker: number
  readonly applied: number
  readonly markerTime: number
  /** The cluster that this copy says it belongs to ('' for none), and the servers that it names. */
  readonly clusterId: string
  readonly generation: number
  readonly servers: readonly string[]
  readonly priority: number
  /** It listens for TLS. */
  readonly tls?: boolean
  /** It listens for nothing else, and follows its master over TLS. */
  readonly onlyTls?: boolean
  /** What its copy says that an operator chose; absent: allowed. */
  readonly clearText?: 'refused' | undefined
  /** What the agents are told of the servers' certificates (netq_vouch). */
  readonly certificates?: string
  /**
   * The backup that is staged in this copy: whether all of it is, whether agents wait for it, and its last
   * sign of life (ms).
   */
  readonly staged?: {
    readonly id: string
    readonly ready: boolean
    readonly fenced: boolean
    readonly at: number
  }
  /** The last backup that was restored into this copy. */
  readonly restored?: RestoreRecord
  /** Whether the last write to its disk went well; a master whose disk is full takes no writes. */
  readonly diskOk: boolean
  readonly filled?: MemoryBreakdown
  /** It holds all that it may: a master takes no rows until some of it is gone. */
  readonly memoryFull?: boolean
}

export interface SentinelReport {
  readonly master: string
  readonly epoch: number
  /** Usable replicas, and other Sentinels that it knows. */
  readonly replicas: number
  readonly others: number
  /** The addresses of all replicas and Sentinels that it knows, dead ones too. */
  readonly knows: readonly string[]
  readonly quorum: boolean
  /**
   * For how long it has had none, in milliseconds: for a moment a Sentinel that starts, or was held up, knows
   * nobody.
   */
  readonly noQuorumMs: number
  /** The priority of this server's Redis as its Sentinel knows it. */
  readonly ownPriority?: number
  /**
   * It reads roles and priorities as seldom as a Sentinel does by default: it was not started by cts-auth.
   */
  readonly slow?: boolean
  readonly tilt: boolean
  readonly failover: boolean
  readonly masterDown: boolean
  /** It listens for TLS only, and speaks so with the others. */
  readonly onlyTls?: boolean
}

/** What a server tells of its backups. Times in ms since the epoch, by its clock. */
export interface BackupStatus {
  /** One is due every so many milliseconds. */
  readonly every: number
  /** Since when it was looked whether there are any. */
  readonly since: number
  /** When the newest was made; absent: there is none. */
  readonly last?: number
  /** The newest history backup. Absent if the server has no history, or its release backs none up. */
  readonly history?: { readonly last?: number }
  /** Only the master makes them. */
  readonly onMaster?: boolean
}

export interface ServerReport {
  readonly ip: string
  readonly version: string
  /** See model/protocol/version.ts. */
  readonly protocol: number
  readonly fingerprint: string
  /** The certificate of that fingerprint, as PEM. Absent: its Redis cannot be spoken with over TLS. */
  readonly certificate?: string
  /** Of the certificate on 9002 and 9443. Absent: build f0105f5, which shows the other one there. */
  readonly doorFingerprint?: string
  /** What its clock said when it made this, ms since the epoch. Absent: build f0105f5. */
  readonly clock?: number
  readonly desired?: DesiredConfig
  /** What its control loop decided last and why, or what keeps it from doing so. */
  readonly doing: ControllerReason
  readonly proposal?: Proposal
  readonly refusal?: ProposalRejection
  readonly aside?: ArchiveStatus
  /**
   * It was asked to be the master no more (`to`: while it hands over to that server), and others are to
   * become it rather, for a while.
   */
  readonly stepsDown?: { readonly to?: string }
  /**
   * New servers that it sees and that were told of the change they belong to. A master that leaves cannot see
   * them.
   */
  readonly greets: readonly string[]
  /** The cluster that ended on this server, by `del server`. */
  readonly left?: ClusterMembership
  /** The highest epoch in which this server gave its vote. */
  readonly voted: number
  /** Absent: the process runs not, or answers not (`redisProblem` says which). */
  readonly redis?: RedisReport
  readonly redisProblem?: string
  readonly sentinel?: SentinelReport
  readonly sentinelProblem?: string
  /**
   * What runs with the settings of another version of this software: it is restarted once that costs
   * nothing.
   */
  readonly outdated?: readonly ('redis' | 'sentinel')[]
  /** For how long its notifier has said nothing, in seconds; absent while it speaks, or is not wanted. */
  readonly notifierSilentSeconds?: number
  /** What has refused connections in the last seconds, because all were taken. */
  readonly refuses?: RedisProcess | undefined
  readonly policed?: PolicingStatus
  /** Absent: its cts-auth has not looked yet, or is of a version that does not. */
  readonly backups?: BackupStatus
  /** Sessions of the console that nobody is to have any more, on whichever server the log-out was. */
  readonly loggedOut?: readonly RevokedSession[]
}

/** A session that was ended before its time, and until when it would have been good; ms since the epoch. */
export interface RevokedSession {
  readonly id: string
  readonly until: number
}

/** So many are told at most: the last ones. */
export const MAX_REVOKED_SESSIONS = 200

/**
 * The servers of a cluster as of a generation. One server alone: the cluster ended there, and it has the
 * data.
 */
export interface ClusterMembership {
  readonly clusterId: string
  readonly generation: number
  readonly order: readonly string[]
}

/** A server as another one sees it: its report, or why there is none. */
export type PeerObservation = (
  | { readonly report: ServerReport }
  /**
   * `stranger`: it answers, and does not speak with this server, because it was not told of it or knows
   * another certificate.
   */
  | { readonly unreachable: UnreachableReason; readonly stranger?: true }
) & {
  /** It told a list of the asking server's cluster that is newer than the asking server's own. */
  readonly newer?: ClusterMembership
}
