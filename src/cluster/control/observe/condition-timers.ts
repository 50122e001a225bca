import type { PeerPollResult, ServerReport } from '../../../protocol/cluster/server-report.ts'
import { filterResponsiveReplicas } from '../../../store/client/replication.ts'
import { findReachableSuccessor } from '../decide/blocked-paths.ts'
import {
  collectReports,
  findSentinelMaster,
  listRemovedServers,
  type ReportsByAddress,
} from '../decide/cluster-facts.ts'
import { MIN_RESTART_INTERVAL_MS } from '../decide/sentinel-restarts.ts'
import type { ControlAction, ControlDecisionInput } from '../decide/types.ts'
import { RedisRetryPacer } from './redis-retries.ts'

/** A staged backup without progress for this long is considered abandoned. */
const STAGING_IDLE_TIMEOUT_MS = 5000
/** Limits fast polling, so that a cluster that cannot recover does not keep its servers busy. */
const MAX_FAST_POLL_MS = 30_000

/** Tracks how long conditions have held across rounds. Losing this in a restart only delays decisions. */
export class ConditionTimers {
  private readonly now: () => number
  readonly retries: RedisRetryPacer
  private leaderSeen: number
  private unreachableSince: number | undefined
  private leaderless = false
  private hadFailedSync = false
  private urgentSince: number | undefined
  private localMasterSeen: number | undefined
  private wrongMasterSince: number | undefined
  private sentinelDisagreesSince: number | undefined
  private splitBrainSince: number | undefined
  private stagedOrphanSince: number | undefined
  /** The last staging progress and when it was seen. Timed locally, because masters' clocks may differ. */
  private staged: { readonly progress: string; readonly since: number } | undefined
  private unstaged: { readonly id: string; readonly since: number } | undefined
  private standaloneSince: number | undefined
  private memberAbsentSince: number | undefined
  private noQuorumSince: number | undefined
  private appliedConfigKey = ''
  private sentinelRestarted = Number.NEGATIVE_INFINITY
  private sentinelRestarts = 0
  private switchoverFailed: number | undefined
  private restartedFor: readonly string[] = []

  /** @param now a monotonic clock in milliseconds */
  constructor(now: () => number) {
    this.now = now
    this.leaderSeen = now()
    this.retries = new RedisRetryPacer(now)
  }

  /** Combines the latest reports with the durations of their conditions. */
  buildView(
    self: string,
    mine: ServerReport,
    peers: ReadonlyMap<string, PeerPollResult>,
  ): ControlDecisionInput {
    const now = this.now()
    const reports = collectReports({ mine, peers })
    const masters = [...reports.values()].filter((r) => r.redis?.role === 'master' && r.desired?.formed)
    this.leaderless = masters.length === 0
    const hasFailedSync = [...reports.values()].some((r) => r.redis?.syncFailed)
    // Servers that restart to reload their data get as much time for it as after a full stop.
    if (!this.leaderless || (this.hadFailedSync && !hasFailedSync)) this.leaderSeen = now
    this.hadFailedSync = hasFailedSync
    this.splitBrainSince =
      masters.length > 1 && mine.redis?.role === 'master' ? (this.splitBrainSince ?? now) : undefined
    if (mine.redis?.role !== 'master') this.appliedConfigKey = ''
    if (mine.redis) this.localMasterSeen = mine.redis.role === 'master' ? now : undefined
    this.stagedOrphanSince = this.isOrphan(mine, reports) ? (this.stagedOrphanSince ?? now) : undefined
    const unstaged = findUnstagedRestore(mine, reports)
    if (unstaged === undefined) this.unstaged = undefined
    else if (this.unstaged?.id !== unstaged) this.unstaged = { id: unstaged, since: now }
    const sentinelMaster = findSentinelMaster(reports)?.ip
    const isWrongMaster = (ip: string | undefined) =>
      sentinelMaster !== undefined && ip !== undefined && ip !== sentinelMaster
    this.wrongMasterSince = isWrongMaster(mine.redis?.follows) ? (this.wrongMasterSince ?? now) : undefined
    const sentinelDisagrees = isWrongMaster(mine.sentinel?.master)
    this.sentinelDisagreesSince = sentinelDisagrees ? (this.sentinelDisagreesSince ?? now) : undefined
    const isSentinelInOrder =
      mine.sentinel &&
      !sentinelDisagrees &&
      listRemovedServers(mine.sentinel, mine.desired?.order ?? []).length === 0
    if (isSentinelInOrder && now - this.sentinelRestarted > MIN_RESTART_INTERVAL_MS) this.sentinelRestarts = 0
    this.standaloneSince = mine.desired?.formed ? undefined : (this.standaloneSince ?? now)
    const isUnreachable = findReachableSuccessor(reports, mine.desired?.order ?? []) !== undefined
    this.unreachableSince = isUnreachable ? (this.unreachableSince ?? now) : undefined
    const isMemberAbsent = mine.desired?.order.some((ip) => !reports.get(ip)?.desired?.formed)
    this.memberAbsentSince = isMemberAbsent ? (this.memberAbsentSince ?? now) : undefined
    this.retries.observe(mine.redis, mine)
    const lacksReplica = masters.some(({ redis }) => filterResponsiveReplicas(redis!.replicas).length === 0)
    return {
      self,
      mine,
      peers,
      leaderlessMs: now - this.leaderSeen,
      ...(this.localMasterSeen === undefined ? {} : { sinceLocalMasterDiedMs: now - this.localMasterSeen }),
      sinceSentinelRestartMs: now - this.sentinelRestarted,
      restartedFor: this.restartedFor,
      ...(this.sentinelRestarts > 0 && { sentinelRestarts: this.sentinelRestarts }),
      splitBrainMs: now - (this.splitBrainSince ?? now),
      ...(this.stagedOrphanSince === undefined ? {} : { stagedOrphanMs: now - this.stagedOrphanSince }),
      ...(this.unstaged === undefined ? {} : { unstagedMs: now - this.unstaged.since }),
      wrongMasterMs: now - (this.wrongMasterSince ?? now),
      sentinelDisagreesMs: now - (this.sentinelDisagreesSince ?? now),
      ...(this.standaloneSince === undefined ? {} : { standaloneMs: now - this.standaloneSince }),
      ...(this.switchoverFailed === undefined
        ? {}
        : { sinceFailedSwitchoverMs: now - this.switchoverFailed }),
      ...(this.unreachableSince === undefined ? {} : { masterUnreachableMs: now - this.unreachableSince }),
      ...(this.memberAbsentSince === undefined ? {} : { memberAbsentMs: now - this.memberAbsentSince }),
      ...(this.retries.shouldPauseSync(mine.isDiskFull === true, lacksReplica)
        ? { shouldPauseSync: true }
        : {}),
      ...(this.retries.isRewriteDue ? { isRewriteDue: true } : {}),
      isConfigApplied: this.appliedConfigKey === toConfigKey(mine),
    }
  }

  /** Records a completed action. `mine` is the report on which it was decided. */
  recordAction(action: ControlAction, mine: ServerReport): void {
    if (action.do === 'apply-settings') this.appliedConfigKey = toConfigKey(mine)
    if (action.do === 'rewrite-aof') this.retries.recordRewrite()
    if (action.do === 'stop-sentinel') {
      this.sentinelRestarted = this.now()
      this.sentinelRestarts++
      this.restartedFor = action.removedServers ?? []
    }
  }

  /** Records an action that failed. */
  recordFailure(action: ControlAction): void {
    if (action.do === 'switch-over' || action.do === 'fail-over') this.switchoverFailed = this.now()
  }

  /** Returns true if a staged backup has no proposal and its staging has stopped making progress. */
  private isOrphan({ redis }: ServerReport, reports: ReadonlyMap<string, ServerReport>): boolean {
    const now = this.now()
    if (!redis?.staged) {
      this.staged = undefined
      return false
    }
    const { id, at } = redis.staged
    const progress = `${id} ${at}`
    if (this.staged?.progress !== progress) this.staged = { progress, since: now }
    const isProposed = [...reports.values()].some(({ proposal }) => proposal?.id === id)
    return !isProposed && now - this.staged.since > STAGING_IDLE_TIMEOUT_MS
  }

  /** Returns how long the local Sentinel has been without quorum, in milliseconds. */
  trackQuorumLoss(sentinel: { readonly quorum: boolean } | undefined): number {
    const now = this.now()
    this.noQuorumSince = sentinel && !sentinel.quorum ? (this.noQuorumSince ?? now) : undefined
    return now - (this.noQuorumSince ?? now)
  }

  /** Returns true while the cluster has no master or its master is suspect. */
  needsFastPoll(formed: boolean, isMasterSuspect: boolean): boolean {
    const now = this.now()
    this.urgentSince = formed && (this.leaderless || isMasterSuspect) ? (this.urgentSince ?? now) : undefined
    return this.urgentSince !== undefined && now - this.urgentSince < MAX_FAST_POLL_MS
  }
}

/** Returns the ID of a proposed restore whose backup is not completely staged in the local store. */
function findUnstagedRestore({ redis }: ServerReport, reports: ReportsByAddress): string | undefined {
  const ready = redis?.staged?.ready ? redis.staged.id : undefined
  return [...reports.values()]
    .flatMap(({ proposal }) => (proposal?.restore === undefined ? [] : [proposal.id]))
    .find((id) => id !== ready && id !== redis?.restored?.id)
}

/** The inputs of the master's settings. When any changes, the settings are applied again. */
function toConfigKey({ redis, desired }: ServerReport): string {
  return `${redis?.role} ${redis?.clusterId} ${desired?.formed} ${desired?.generation} ${redis?.minReplicas}`
}
