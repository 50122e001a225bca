import { replaceStatusFile } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { AgentStatusFile } from '../../protocol/cluster/local-api.ts'
import type { DiscoveryAttempts, MasterConnection } from '../../store/ingest/master-discovery.ts'
import type { PersistentAgentState } from '../identity/agent-state.ts'
import { ClockAdjustedStartTime } from '../identity/clock-tracking.ts'
import type { Spool } from '../spool/spool.ts'
import type { AckTracker } from './ack-tracker.ts'

/** An unchanged status is rewritten at most this often, to refresh the spool size. */
const REFRESH_INTERVAL_MS = 2000

/** A search reports every attempt. Those within this time share one write. */
const WRITE_DELAY_MS = 250

type ConnectionDetails = Pick<AgentStatusFile, 'master' | 'asks'>
type ConnectionStatus = ConnectionDetails & Pick<AgentStatusFile, 'state' | 'sentence' | 'servers' | 'tried'>

interface StatusReporterDeps {
  readonly statusFile: string
  readonly hasStats: boolean
  readonly state: PersistentAgentState
  readonly spool: Spool
  readonly acks: AckTracker
  readonly log: Logger
}

/** Writes the connection state to the status file for `netq config show server`, and logs its changes. */
export class PushStatusReporter {
  private readonly deps: StatusReporterDeps
  current: ConnectionStatus | undefined
  private reportedAt = Number.NEGATIVE_INFINITY
  private stateSince: ClockAdjustedStartTime | undefined
  /** In milliseconds since the Unix epoch. */
  private lastResponseAt = 0
  private writeTimer: NodeJS.Timeout | undefined

  constructor(deps: StatusReporterDeps) {
    this.deps = deps
  }

  recordResponse(): void {
    this.lastResponseAt = Date.now()
  }

  /** Reports that the master has just responded and accepts batches. */
  reportConnected({ ip }: MasterConnection, tried: DiscoveryAttempts): void {
    this.recordResponse()
    const message = `connected to the master ${ip}`
    this.report('connected', message, tried, { master: ip })
  }

  /** @param tried the result of the latest attempt to reach each server */
  report(
    state: AgentStatusFile['state'],
    message: string,
    tried: DiscoveryAttempts,
    details: ConnectionDetails = {},
  ): void {
    const { current, deps } = this
    const now = performance.now()
    const isSameState = current?.state === state && current.master === details.master
    if (isSameState && current.sentence === message && now - this.reportedAt < REFRESH_INTERVAL_MS) return
    this.reportedAt = now
    if (!isSameState) this.stateSince = new ClockAdjustedStartTime(() => performance.now() - now)
    if (!isSameState || (state === 'refused' && message !== current.sentence))
      deps.log[state === 'connected' ? 'info' : 'warning'](message)
    this.publish({ state, sentence: message, servers: deps.state.servers, tried, ...details })
  }

  /** Updates the status file without logging or changing the `since` time. */
  publish(connection: ConnectionStatus): void {
    const isFirst = this.current === undefined
    this.current = connection
    this.writeTimer ??= setTimeout(() => this.flush(), WRITE_DELAY_MS)
    if (isFirst || connection.state !== 'searching') this.flush()
  }

  /** Updates the spool size in the status file, soon. */
  refreshSpoolSize(): void {
    if (this.deps.spool.count === 0) this.publish(this.current!)
    else this.writeTimer ??= setTimeout(() => this.flush(), REFRESH_INTERVAL_MS)
  }

  /** Writes a pending update now. */
  flush(): void {
    if (this.writeTimer === undefined) return
    clearTimeout(this.writeTimer)
    this.writeTimer = undefined
    const connection = this.current!
    const { statusFile, hasStats, state, spool, acks, log } = this.deps
    const { fingerprint } = state.secret
    const status: AgentStatusFile = {
      pid: process.pid,
      updated: Date.now(),
      configured: state.configuredServers,
      ...connection,
      since: this.stateSince!.time,
      inCluster: state.isInCluster,
      waitingBatches: spool.countAfter(acks.acknowledgedSeq),
      ...(connection.master === undefined ? {} : { heard: this.lastResponseAt }),
      ...(fingerprint ? { fingerprint } : {}),
      spooledBatches: spool.count,
      spooledBytes: spool.bytes,
      stats: hasStats,
      ...(spool.problem === undefined ? {} : { spoolProblem: spool.problem }),
    }
    try {
      replaceStatusFile(statusFile, `${JSON.stringify(status)}\n`)
    } catch (error) {
      // The status file is informational, so the agent keeps pushing even if the disk is full.
      log.debug(errorMessage(error))
    }
  }
}
