import { toSettledTime } from '../../base/platform/clock.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { escapeUnprintable } from '../../base/text/format/json.ts'
import type { SessionLookupResponse } from '../../protocol/access/login.ts'
import type { AccountBaseline, AccountCheck, AccountStatus } from '../../protocol/access/pam-helper.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import type { SessionEndReason } from '../../protocol/console/console-api.ts'
import type { UserRole } from '../../protocol/values/roles.ts'
import type { AuditRecorder } from '../audit/recorder.ts'
import { findOldestOfLargestGroup } from './eviction.ts'
import { checkAccounts } from './pam-helper.ts'
import { SessionFile, type WatchedSession } from './session-file.ts'
import type { SessionManager } from './sessions.ts'

const RECHECK_INTERVAL_MS = 10_000
/** A peer's monitor counts as absent after this long without a report. Outlasts a restart of cts-auth. */
const MONITOR_TIMEOUT_MS = 15_000
/** During a directory outage nobody can log in again, so sessions continue for this long. */
const DIRECTORY_OUTAGE_GRACE_MS = 3_600_000
const MAX_WATCHED_SESSIONS = 1000
/** Each check of another server's session runs a process. */
const MAX_CONCURRENT_FALLBACK_CHECKS = 4

type SessionReportFields = Pick<ServerReport, 'loggedOut' | 'sessionMonitor'>

export interface SessionMonitorDeps {
  readonly paths: InstallPaths
  readonly sessions: SessionManager
  readonly audit: Pick<AuditRecorder, 'record'>
  readonly log: Logger
}

/**
 * Ends the sessions of locked accounts. An account may exist on one server only, so the server that verified
 * the password rechecks it and gossips the revocation. Its monitor ID is in the token and in its reports.
 * While a server sees no report with that ID, it accepts the session only if the account is active locally.
 */
export class SessionMonitor {
  private readonly deps: SessionMonitorDeps
  private readonly file: SessionFile
  private readonly id: string
  private readonly watched: Map<string, WatchedSession>
  /** The peers' monitors by ID: the clock of the latest report, and when it arrived (monotonic). */
  private readonly peers = new Map<string, { readonly clock: number | undefined; readonly seenAt: number }>()
  /** By user and address. `expiresAt` is monotonic, and infinite while the check runs. */
  private readonly fallbackChecks = new Map<string, { isActive: Promise<boolean>; expiresAt: number }>()
  private readonly startedAt = performance.now()
  private hasCheckedAll: boolean

  constructor(deps: SessionMonitorDeps) {
    this.deps = deps
    this.file = new SessionFile(deps.paths.consoleSessions, deps.log)
    const { monitorId, watched, loggedOut } = this.file.load()
    this.id = monitorId
    this.watched = new Map(watched.map((session) => [session.id, session]))
    this.hasCheckedAll = watched.length === 0
    deps.sessions.addLogouts(loggedOut, Date.now())
  }

  /** Creates and watches the session of a user whom PAM has accepted, and returns its token. */
  open(user: string, address: string | undefined, baseline: AccountBaseline): string {
    const { sessions } = this.deps
    const token = sessions.create(user, Date.now(), this.id)
    const { id, until } = sessions.verify(token)!
    this.watched.set(id, { id, until, user, address, baseline })
    this.dropEndedSessions()
    if (this.watched.size > MAX_WATCHED_SESSIONS) {
      const oldest = findOldestOfLargestGroup([...this.watched.values()], (session) => session.user)
      this.revoke(oldest, 'displaced', 'too-many-sessions')
    }
    this.save()
    return token
  }

  /** Logs a session out. */
  end(token: string): void {
    this.deps.sessions.end(token, Date.now())
    this.save()
  }

  /**
   * Returns the user of a session, or why it has ended. Rejects if too many checks are running.
   * @param address where the session is being used
   */
  async lookUp(token: string, address: string | undefined): Promise<SessionLookupResponse> {
    const { sessions } = this.deps
    const claim = sessions.verify(token)
    if (!claim) return {}
    const user = sessions.findUser(token, Date.now())
    if (user === undefined) {
      const ended = sessions.findEndReason(claim, Date.now())
      return ended === undefined ? {} : { ended }
    }
    const toAccount = (role: UserRole) => ({ user, role, administers: role === 'administrator' })
    // A single sign-on user has no account here, even if one has the same name.
    if (claim.sso)
      return (await sessions.isGrantCurrent(claim.sso))
        ? toAccount(claim.sso.role)
        : { ended: 'reconfigured' }
    const isWatched = this.watched.has(claim.id) || this.isPeerWatching(claim.monitorId)
    if (!isWatched && !(await this.isActiveLocally({ user, address }))) return { ended: 'unwatched' }
    return toAccount(sessions.getGrantedRole(token))
  }

  /** Rechecks the accounts of all watched sessions. Returns the delay until the next round. */
  async poll(signal?: AbortSignal): Promise<number> {
    this.dropEndedSessions()
    const toKey = ({ user, address, baseline }: WatchedSession) => JSON.stringify([user, address, baseline])
    const groups = [...Map.groupBy(this.watched.values(), toKey).values()]
    const checks = groups.map((group) => group[0]!)
    const statuses = await checkAccounts(checks, this.deps.paths, signal)
    if (!signal?.aborted) {
      this.dropEndedSessions()
      for (const [index, group] of groups.entries())
        for (const session of group)
          if (this.watched.has(session.id)) this.applyStatus(session, statuses[index]!)
      this.hasCheckedAll = true
    }
    this.save()
    return RECHECK_INTERVAL_MS
  }

  /** Learns the logouts and monitors in the servers' reports, and returns the fields of this server's. */
  exchangeReports(reports: Iterable<SessionReportFields & Pick<ServerReport, 'clock'>>): SessionReportFields {
    const { sessions } = this.deps
    const now = Date.now()
    for (const { loggedOut = [], sessionMonitor: id, clock } of reports) {
      sessions.addLogouts(loggedOut, now)
      // The same report is passed again until the control loop has a newer one.
      if (id !== undefined && id !== this.id && this.peers.get(id)?.clock !== clock)
        this.peers.set(id, { clock, seenAt: performance.now() })
    }
    const loggedOut = sessions.listLogouts(now)
    return {
      ...(loggedOut.length > 0 ? { loggedOut } : {}),
      // Accounts may have been locked while this process was not running.
      ...(this.hasCheckedAll ? { sessionMonitor: this.id } : {}),
    }
  }

  private applyStatus(session: WatchedSession, status: AccountStatus): void {
    const { unknownSince, ...known } = session
    if (status === 'active') this.watched.set(session.id, known)
    else if (status !== 'unknown') this.revoke(session, 'locked', `account-${status}`)
    else if (unknownSince === undefined) {
      this.watched.set(session.id, { ...known, unknownSince: Date.now() })
      this.deps.log.warning(
        `cannot check the account ${escapeUnprintable(session.user)}; its console session ends in ${DIRECTORY_OUTAGE_GRACE_MS / 60_000} minutes unless PAM and the directory answer again`,
      )
    } else if (Date.now() - unknownSince >= DIRECTORY_OUTAGE_GRACE_MS)
      this.revoke(session, 'unverified', 'account-unknown')
  }

  /** @param code the exact cause. Only administrators see it; the user gets `reason`. */
  private revoke({ id, until, user, address }: WatchedSession, reason: SessionEndReason, code: string): void {
    const { sessions, audit, log } = this.deps
    sessions.addLogouts([{ id, until, reason }], Date.now())
    this.watched.delete(id)
    log.info(`ended a console session of ${escapeUnprintable(user)}: ${code}`)
    audit.record({
      user,
      source: 'system',
      address,
      action: 'console session end',
      result: 'succeeded',
      code,
    })
  }

  private isPeerWatching(id: string | undefined): boolean {
    if (id === undefined || id === this.id) return false
    // After a restart, the peers' reports need time to arrive.
    return performance.now() - (this.peers.get(id)?.seenAt ?? this.startedAt) < MONITOR_TIMEOUT_MS
  }

  private isActiveLocally(check: AccountCheck): Promise<boolean> {
    const checks = this.fallbackChecks
    for (const [key, { expiresAt }] of checks) if (expiresAt <= performance.now()) checks.delete(key)
    const key = JSON.stringify(check)
    const cached = checks.get(key)
    if (cached) return cached.isActive
    const running = [...checks.values()].filter(({ expiresAt }) => expiresAt === Number.POSITIVE_INFINITY)
    if (running.length >= MAX_CONCURRENT_FALLBACK_CHECKS)
      throw new Error('too many sessions are being checked: try again in a few seconds')
    const isActive = checkAccounts([check], this.deps.paths).then(([status]) => {
      entry.expiresAt = performance.now() + RECHECK_INTERVAL_MS
      return status === 'active'
    })
    const entry = { isActive, expiresAt: Number.POSITIVE_INFINITY }
    checks.set(key, entry)
    return isActive
  }

  private dropEndedSessions(): void {
    const now = toSettledTime(Date.now())
    // A session that a wrong clock rejects for now must still be watched afterward.
    for (const session of this.watched.values())
      if (!this.deps.sessions.isOpen(session, Math.max(now, session.until - 1)))
        this.watched.delete(session.id)
  }

  private save(): void {
    this.dropEndedSessions()
    const loggedOut = this.deps.sessions.listAllLogouts(Date.now())
    this.file.save({ monitorId: this.id, watched: [...this.watched.values()], loggedOut })
  }
}
