import type { PeerObservation, ServerReport } from '../../../model/cluster/report.ts'
import { collectReports, findSentinelMaster } from '../decide/cluster-facts.ts'
import type { ControlAction, ControlView } from '../decide/types.ts'

/** For how long whoever stages a backup may be silent between two parts of it, in milliseconds. */
const STAGING_IDLE_TIMEOUT_MS = 5000
/**
 * For how long the loop may be in a hurry; a cluster that nobody can help does not keep its servers busy.
 * Milliseconds.
 */
const MAX_FAST_POLL_MS = 30_000

/**
 * What the loop keeps between two rounds: since when something has been so. A restart loses none of it for
 * good: it is only later that something has been so for long enough.
 */
export class ConditionTimers {
  private readonly now: () => number
  private leaderSeen: number
  private leaderless = false
  private urgentSince: number | undefined
  private localMasterSeen: number | undefined
  private wrongMasterSince: number | undefined
  private sentinelDisagreesSince: number | undefined
  private splitBrainSince: number | undefined
  private stagedOrphanSince: number | undefined
  /**
   * What was said of a staging at last, and since when nothing else was: not by the clocks of two masters.
   */
  private staged: { readonly progress: string; readonly since: number } | undefined
  private unstaged: { readonly id: string; readonly since: number } | undefined
  private noQuorumSince: number | undefined
  private appliedConfigKey = ''
  private sentinelRestarted = Number.NEGATIVE_INFINITY
  private restartedFor: readonly string[] = []

  /** @param now a time in milliseconds that goes on evenly, whatever is done to the clock */
  constructor(now: () => number) {
    this.now = now
    this.leaderSeen = now()
  }

  /** What was just seen, with how long it has been so. */
  buildView(self: string, mine: ServerReport, peers: ReadonlyMap<string, PeerObservation>): ControlView {
    const now = this.now()
    const reports = collectReports({ mine, peers })
    const masters = [...reports.values()].filter((r) => r.redis?.role === 'master' && r.desired?.formed)
    this.leaderless = masters.length === 0
    if (!this.leaderless) this.leaderSeen = now
    this.splitBrainSince =
      masters.length > 1 && mine.redis?.role === 'master' ? (this.splitBrainSince ?? now) : undefined
    if (mine.redis?.role !== 'master') this.appliedConfigKey = ''
    if (mine.redis) this.localMasterSeen = mine.redis.role === 'master' ? now : undefined
    this.stagedOrphanSince = this.isOrphan(mine, reports) ? (this.stagedOrphanSince ?? now) : undefined
    const unstaged = findUnstagedRestore(mine, reports)
    if (unstaged === undefined) this.unstaged = undefined
    else if (this.unstaged?.id !== unstaged) this.unstaged = { id: unstaged, since: now }
    const named = findSentinelMaster(reports)?.ip
    const followsWrongMaster =
      named !== undefined && mine.redis?.follows !== undefined && mine.redis.follows !== named
    this.wrongMasterSince = followsWrongMaster ? (this.wrongMasterSince ?? now) : undefined
    const sentinelDisagrees =
      named !== undefined && mine.sentinel !== undefined && mine.sentinel.master !== named
    this.sentinelDisagreesSince = sentinelDisagrees ? (this.sentinelDisagreesSince ?? now) : undefined
    return {
      self,
      mine,
      peers,
      leaderlessMs: now - this.leaderSeen,
      ...(this.localMasterSeen === undefined ? {} : { sinceLocalMasterDiedMs: now - this.localMasterSeen }),
      sinceSentinelRestartMs: now - this.sentinelRestarted,
      restartedFor: this.restartedFor,
      splitBrainMs: now - (this.splitBrainSince ?? now),
      ...(this.stagedOrphanSince === undefined ? {} : { stagedOrphanMs: now - this.stagedOrphanSince }),
      ...(this.unstaged === undefined ? {} : { unstagedMs: now - this.unstaged.since }),
      wrongMasterMs: now - (this.wrongMasterSince ?? now),
      sentinelDisagreesMs: now - (this.sentinelDisagreesSince ?? now),
      isConfigApplied: this.appliedConfigKey === toConfigKey(mine),
    }
  }

  /** An action on what `mine` said was done. */
  recordAction(action: ControlAction, mine: ServerReport): void {
    if (action.do === 'settle') this.appliedConfigKey = toConfigKey(mine)
    if (action.do === 'stop-sentinel') {
      this.sentinelRestarted = this.now()
      this.restartedFor = action.removedServers ?? []
    }
  }

  /**
   * Whether a backup is staged that no server has asked for: it is still being read, or who read it is gone.
   */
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

  /** For how long the Sentinel here has had no majority, in milliseconds. */
  trackQuorumLoss(sentinel: { readonly quorum: boolean } | undefined): number {
    const now = this.now()
    this.noQuorumSince = sentinel && !sentinel.quorum ? (this.noQuorumSince ?? now) : undefined
    return now - (this.noQuorumSince ?? now)
  }

  /** Whether every look counts: a cluster has no master, or `alarmed` says that it may have lost it. */
  needsFastPoll(formed: boolean, isMasterSuspect: boolean): boolean {
    const now = this.now()
    this.urgentSince = formed && (this.leaderless || isMasterSuspect) ? (this.urgentSince ?? now) : undefined
    return this.urgentSince !== undefined && now - this.urgentSince < MAX_FAST_POLL_MS
  }
}

/** The id of a restore that is asked for and whose backup is not ready here. */
function findUnstagedRestore(
  { redis }: ServerReport,
  reports: ReadonlyMap<string, ServerReport>,
): string | undefined {
  const ready = redis?.staged?.ready ? redis.staged.id : undefined
  return [...reports.values()]
    .flatMap(({ proposal }) => (proposal?.restore === undefined ? [] : [proposal.id]))
    .find((id) => id !== ready && id !== redis?.restored?.id)
}

/** What settings depend on: when any of it changes they are applied again. */
function toConfigKey({ redis, desired }: ServerReport): string {
  return `${redis?.role} ${redis?.clusterId} ${desired?.formed} ${desired?.generation} ${redis?.minReplicas}`
}
