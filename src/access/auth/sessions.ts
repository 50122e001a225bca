import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { toSettledTime } from '../../base/platform/clock.ts'
import { MAX_REVOKED_SESSIONS, type RevokedSession } from '../../protocol/cluster/server-report.ts'
import { SESSION_END_MESSAGES, type SessionEndReason } from '../../protocol/console/console-api.ts'
import type { UserRole } from '../../protocol/values/roles.ts'

/** Long enough for a night shift. */
const SESSION_TTL_MS = 12 * 3_600_000
/** Number of sessions whose role is remembered. Each required a valid password. */
const MAX_GRANTED_ROLES = 1000

/** Time for a server's replacement to reach its key rotation. */
const ROTATION_WINDOW_MS = 3_600_000
/** Longer than the interval at which the peers fetch reports. */
const LOGOUT_PAGE_MS = 2000

/** What a login at the identity provider has established. */
interface SsoGrant {
  readonly role: UserRole
  readonly subject: string
  /** The revision of the setting at the login. */
  readonly revision: string
}

/** A token that a browser has kept from a release before 0.5.0 may have no monitor ID. */
type Claim = readonly [
  user: string,
  until: number,
  id: string,
  monitorId?: string | undefined,
  sso?: SsoGrant,
]

interface SessionClaims extends RevokedSession {
  readonly user: string
  readonly monitorId: string | undefined
  readonly sso: SsoGrant | undefined
}

const generateId = () => randomBytes(9).toString('base64url')

/**
 * Console sessions. A session token carries its user and expiry and is signed with the cluster key, so every
 * server accepts it, even with a server down or the store read-only.
 *
 * The role of a PAM login is not in the token, because an account and its groups belong to one server. The
 * cts-auth that checked the password remembers the role until it exits. The role of a single sign-on is in
 * the token, and counts on every server while the setting is unchanged. A token can only be forged with the
 * cluster key, so without that setting a forged one can only read.
 *
 * Logouts are gossiped in the servers' reports, so a server that was down learns of them when it returns.
 */
export class SessionManager {
  private readonly key: () => string
  private readonly fetchSsoRevision: () => Promise<string | undefined>
  /** By token, for the PAM logins on this server that may make changes. */
  private readonly grantedRoles = new Map<string, UserRole>()
  /** By token: the key when the session asked for a rotation, and the one that followed. */
  private readonly rotating = new Map<string, { key: string; deadline: number; nextKey?: string }>()
  /** By session ID. */
  private readonly loggedOut = new Map<string, RevokedSession>()

  /**
   * @param key returns the current cluster key
   * @param fetchSsoRevision resolves to undefined if single sign-on is off
   */
  constructor(key: () => string, fetchSsoRevision = async (): Promise<string | undefined> => undefined) {
    this.key = key
    this.fetchSsoRevision = fetchSsoRevision
  }

  /**
   * @param now Unix time in milliseconds
   * @param monitorId identifies the SessionMonitor that rechecks the account
   */
  create(user: string, now: number, monitorId?: string): string {
    return this.encode([user, now + SESSION_TTL_MS, generateId(), monitorId])
  }

  /** @param until Unix time in milliseconds */
  createForSso(user: string, until: number, grant: SsoGrant): string {
    return this.encode([user, until, generateId(), undefined, grant])
  }

  /** Returns false if the setting was changed or deleted after the login. Rejects if it cannot be read. */
  async isGrantCurrent({ revision }: SsoGrant): Promise<boolean> {
    const current = await this.fetchSsoRevision()
    return current !== undefined && current === revision
  }

  private encode(claim: Claim): string {
    const text = Buffer.from(JSON.stringify(claim)).toString('base64url')
    return `${text}.${this.sign(text)}`
  }

  /** Gives the session of a PAM login a role on this server. */
  grantRole(session: string, role: UserRole): void {
    if (role === 'reader') return
    const [oldest] = this.grantedRoles.keys()
    if (this.grantedRoles.size >= MAX_GRANTED_ROLES && oldest !== undefined) this.grantedRoles.delete(oldest)
    this.grantedRoles.set(session, role)
  }

  /**
   * Lets a valid session outlive the next key rotation on this server, so that the administrator who causes
   * the rotation sees the result. The exact token is remembered, so the old key cannot forge another.
   */
  keepThroughRotation(session: string): void {
    for (const token of this.rotating.keys())
      if (this.findUser(token, Date.now()) === undefined) this.rotating.delete(token)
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
  getGrantedRole(session: string): UserRole {
    return this.grantedRoles.get(session) ?? 'reader'
  }

  /** Logs the session out. */
  end(session: string, now: number): void {
    this.grantedRoles.delete(session)
    const claim = this.verify(session)
    if (claim) this.addLogouts([{ id: claim.id, until: claim.until }], now)
  }

  /** Records logouts, including those reported by peers. */
  addLogouts(logouts: readonly RevokedSession[], now: number): void {
    for (const logout of logouts) {
      if (toSettledTime(now) < logout.until && !this.loggedOut.has(logout.id))
        this.loggedOut.set(logout.id, logout)
    }
  }

  /** Returns the unexpired logouts, oldest first. */
  listAllLogouts(now: number): RevokedSession[] {
    const settled = toSettledTime(now)
    for (const { id, until } of this.loggedOut.values()) if (until <= settled) this.loggedOut.delete(id)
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
    // A session from a clock that was ahead would outlast its lifetime.
    return now < until && until - now <= 2 * SESSION_TTL_MS && !this.loggedOut.has(id)
  }

  /** Returns undefined if the session is open, or if its user logged out. */
  findEndReason({ id, until }: RevokedSession, now: number): SessionEndReason | undefined {
    if (now >= until || until - now > 2 * SESSION_TTL_MS) return 'expired'
    const reason = this.loggedOut.get(id)?.reason ?? ''
    return Object.hasOwn(SESSION_END_MESSAGES, reason) ? (reason as SessionEndReason) : undefined
  }

  /** Returns the session's claims, or undefined if this cluster did not sign it. */
  verify(session: string): SessionClaims | undefined {
    const [text = '', signature = '', ...extra] = session.split('.')
    // Compare as text: the same bytes have several base64 encodings, and each would count as its own session.
    const actual = Buffer.from(signature)
    const expected = Buffer.from(this.sign(text))
    const isSigned =
      extra.length === 0 && actual.length === expected.length && timingSafeEqual(actual, expected)
    if (!isSigned && !this.isKeptThroughRotation(session)) return undefined
    const [user, until, id, monitorId, sso] = JSON.parse(Buffer.from(text, 'base64url').toString()) as Claim
    return { user, until, id, monitorId: monitorId ?? undefined, sso }
  }

  /** The spaces keep this input distinct from those that derive the other secrets from the same key. */
  private sign(text: string): string {
    return createHmac('sha256', this.key()).update(`console session ${text}`).digest('base64url')
  }
}
