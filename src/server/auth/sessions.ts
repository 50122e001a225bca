import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { MAX_REVOKED_SESSIONS, type RevokedSession } from '../../model/cluster/server-report.ts'
import { SESSION_END_MESSAGES, type SessionEndReason } from '../../model/protocol/console-api.ts'

/** Long enough for a night shift. */
const SESSION_TTL_MS = 12 * 3_600_000
/** Number of admin sessions remembered. Each required a valid password. */
const MAX_ADMIN_SESSIONS = 1000

/** Time for a server's replacement to reach its key rotation. */
const ROTATION_WINDOW_MS = 3_600_000
/** Longer than the interval at which the peers fetch reports. */
const LOGOUT_PAGE_MS = 2000

/** The tokens of earlier releases have no monitor ID, and those releases ignore it. */
type Claim = readonly [user: string, until: number, id: string, monitorId?: string | undefined]

interface SessionClaims extends RevokedSession {
  readonly user: string
  readonly monitorId: string | undefined
}

/**
 * Console sessions. A session token carries its user and expiry and is signed with the cluster key, so every
 * server accepts it, even with a server down or the store read-only.
 *
 * Admin rights are not in the token, because anyone with the cluster key could forge one. The cts-auth that
 * checked the password remembers them until it exits.
 *
 * Logouts are gossiped in the servers' reports, so a server that was down learns of them when it returns.
 */
export class SessionManager {
  private readonly key: () => string
  private readonly adminSessions = new Set<string>()
  /** By token: the key when the session asked for a rotation, and the one that followed. */
  private readonly rotating = new Map<string, { key: string; deadline: number; nextKey?: string }>()
  /** By session ID. */
  private readonly loggedOut = new Map<string, RevokedSession>()

  /** @param key returns the current cluster key */
  constructor(key: () => string) {
    this.key = key
  }

  /**
   * @param now Unix time in milliseconds
   * @param monitorId identifies the SessionMonitor that rechecks the account
   */
  create(user: string, now: number, monitorId?: string): string {
    const claim: Claim = [user, now + SESSION_TTL_MS, randomBytes(9).toString('base64url'), monitorId]
    const text = Buffer.from(JSON.stringify(claim)).toString('base64url')
    return `${text}.${this.sign(text)}`
  }

  /** Allows this session to make changes on this server. */
  grantAdmin(session: string): void {
    const [oldest] = this.adminSessions
    if (this.adminSessions.size >= MAX_ADMIN_SESSIONS && oldest !== undefined)
      this.adminSessions.delete(oldest)
    this.adminSessions.add(session)
  }

  /**
   * Lets a valid session outlive the next key rotation on this server, so that the administrator who causes
   * the rotation sees the result. The exact token is remembered, so the old key cannot forge another.
   */
  keepThroughRotation(session: string): void {
    for (const token of this.rotating.keys()) if (!this.isAdmin(token)) this.rotating.delete(token)
    this.rotating.set(session, { key: this.key(), deadline: performance.now() + ROTATION_WINDOW_MS })
  }

  private isKeptThroughRotation(session: string): boolean {
    const kept = this.rotating.get(session)
    if (!kept) return false
    const key = this.key()
    if (key !== kept.key && performance.now() < kept.deadline) kept.nextKey ??= key
    return key === kept.key || key === kept.nextKey
  }

  /** Does not validate the session; call `findUser` too. */
  isAdmin(session: string): boolean {
    return this.adminSessions.has(session)
  }

  /** Logs the session out. */
  end(session: string, now: number): void {
    this.adminSessions.delete(session)
    const claim = this.verify(session)
    if (claim) this.addLogouts([{ id: claim.id, until: claim.until }], now)
  }

  /** Records logouts, including those reported by peers. */
  addLogouts(logouts: readonly RevokedSession[], now: number): void {
    for (const logout of logouts) {
      // Peers of earlier releases pass a logout on without its reason.
      if (now < logout.until && this.loggedOut.get(logout.id)?.reason === undefined)
        this.loggedOut.set(logout.id, logout)
    }
  }

  /** Returns the unexpired logouts, oldest first. */
  listAllLogouts(now: number): RevokedSession[] {
    for (const { id, until } of this.loggedOut.values()) if (until <= now) this.loggedOut.delete(id)
    return [...this.loggedOut.values()]
  }

  /** Returns the logouts for a report. If they do not fit, the older ones take turns. */
  listLogouts(now: number): RevokedSession[] {
    const logouts = this.listAllLogouts(now)
    if (logouts.length <= MAX_REVOKED_SESSIONS) return logouts
    const pageSize = MAX_REVOKED_SESSIONS / 2
    const newest = logouts.splice(-pageSize)
    const page = Math.floor(now / LOGOUT_PAGE_MS) % Math.ceil(logouts.length / pageSize)
    return [...logouts.slice(page * pageSize, (page + 1) * pageSize), ...newest]
  }

  /** Returns undefined if the session is invalid, expired or logged out. */
  findUser(session: string, now: number): string | undefined {
    const claim = this.verify(session)
    return claim && this.isOpen(claim, now) ? claim.user : undefined
  }

  isOpen({ id, until }: RevokedSession, now: number): boolean {
    return now < until && !this.loggedOut.has(id)
  }

  /** Returns undefined if the session is open, or if its user logged out. */
  findEndReason({ id, until }: RevokedSession, now: number): SessionEndReason | undefined {
    if (now >= until) return 'expired'
    const reason = this.loggedOut.get(id)?.reason ?? ''
    return Object.hasOwn(SESSION_END_MESSAGES, reason) ? (reason as SessionEndReason) : undefined
  }

  /** Returns the session's claims, or undefined if this cluster did not sign it. */
  verify(session: string): SessionClaims | undefined {
    const [text = '', signature = '', ...extra] = session.split('.')
    // Compare as text: the same bytes have several base64 encodings, and each would count as its own session.
    const [actual, expected] = [Buffer.from(signature), Buffer.from(this.sign(text))]
    const isSigned =
      extra.length === 0 && actual.length === expected.length && timingSafeEqual(actual, expected)
    if (!isSigned && !this.isKeptThroughRotation(session)) return undefined
    const [user, until, id, monitorId] = JSON.parse(Buffer.from(text, 'base64url').toString()) as Claim
    return { user, until, id, monitorId: monitorId ?? undefined }
  }

  /** The spaces keep this input distinct from those that derive the other secrets from the same key. */
  private sign(text: string): string {
    return createHmac('sha256', this.key()).update(`console session ${text}`).digest('base64url')
  }
}
