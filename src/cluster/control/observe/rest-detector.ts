import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import type { ControllerReason } from '../../../protocol/messages/controller-reasons.ts'
import { collectReports } from '../decide/cluster-facts.ts'
import type { ControlDecisionInput } from '../decide/types.ts'
import type { ServerStatusRow } from './server-status-table.ts'

/** The cluster must look the same for this long before the loop rests. */
const QUIET_MS = 3000
/** A missed heartbeat ends a rest, well before the status calls a replica stale. */
const MAX_HEARTBEAT_PAUSE_MS = 1500
/** Redis counts the lag in whole seconds, and a healthy replica acknowledges once a second. */
const MAX_USUAL_LAG_S = 1
const RESTING_REASONS: readonly ControllerReason['code'][] = ['idle', 'replica', 'alone']

/** Returns a text that changes with a server's state, but not with its counters and clocks. */
function summarizeReport(report: ServerReport): string {
  const { clock: _, redis, notifierSilentSeconds, checksColdSeconds, ...lasting } = report
  const counters = { offset: 0, marker: 0, markerTime: 0, applied: 0, receivedBytes: 0, load: 0, filled: 0 }
  return JSON.stringify([
    lasting,
    notifierSilentSeconds !== undefined,
    checksColdSeconds !== undefined,
    redis && {
      ...redis,
      ...counters,
      silentSeconds: (redis.silentSeconds ?? 0) > MAX_USUAL_LAG_S,
      replicas: redis.replicas.map(({ ip, lag }) => [ip, lag > MAX_USUAL_LAG_S]),
    },
  ])
}

/** A text, and since when it has been the same. */
class StableText {
  private text: string | undefined
  private since = 0

  /** @returns true if the text has changed */
  observe(text: string, now: number): boolean {
    if (text === this.text) return false
    this.text = text
    this.since = now
    return true
  }

  getAgeMs(now: number): number {
    return now - this.since
  }
}

/**
 * Decides when the control loop may rest: all servers are in order, and nothing has changed for a while. A
 * resting loop reads only its own server in most rounds, and decides nothing in them. It relies on each peer
 * to wake it when that peer sees a change. Times are in milliseconds on a monotonic clock.
 */
export class RestDetector {
  private readonly own = new StableText()
  private readonly cluster = new StableText()
  private readonly heartbeat = new StableText()
  private isInOrder = false

  /** Takes each report of this server. */
  observeOwn(mine: ServerReport, now: number): void {
    const hasChanged = this.own.observe(summarizeReport(mine), now)
    this.heartbeat.observe(String(mine.redis?.markerTime), now)
    if (hasChanged || this.heartbeat.getAgeMs(now) > MAX_HEARTBEAT_PAUSE_MS) this.isInOrder = false
  }

  /**
   * Takes the result of a round that has read all servers.
   * @returns true if any server's state has changed
   */
  observeCluster(view: ControlDecisionInput, rows: readonly ServerStatusRow[], now: number): boolean {
    const reports = [...collectReports(view).values()]
    const statuses = rows.map(({ server, role, status }) => `${server} ${role} ${status.code}`)
    this.isInOrder =
      rows.every(({ status }) => status.code === 'ok') &&
      reports.every(isAtRest) &&
      this.heartbeat.getAgeMs(now) <= MAX_HEARTBEAT_PAUSE_MS &&
      view.wrongMasterMs + view.sentinelDisagreesMs + view.splitBrainMs === 0
    return this.cluster.observe([...statuses, ...reports.map(summarizeReport)].join('\n'), now)
  }

  /** True if the cluster has been the same for so long that a peer may have begun to rest. */
  mayPeersRest(now: number): boolean {
    return this.cluster.getAgeMs(now) >= QUIET_MS / 2
  }

  /** Ends a rest for a reason that no report shows. */
  disturb(): void {
    this.isInOrder = false
  }

  isResting(now: number): boolean {
    return this.isInOrder && this.cluster.getAgeMs(now) >= QUIET_MS
  }
}

const isAtRest = ({ doing, proposal, redis }: ServerReport): boolean =>
  RESTING_REASONS.includes(doing.code) && !proposal && !redis?.staged
