import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { MAX_REVOKED_SESSIONS, type RevokedSession } from '../../model/cluster/server-report.ts'

/** Long enough for a night shift. */
const SESSION_TTL_MS = 12 * 3_600_000
/** Number of admin sessions remembered. Each required a valid password. */
const MAX_ADMIN_SESSIONS = 1000

type Claim = readonly [user: string, until: number, id: string]

/**
 * Console sessions. A session token carries its user and expiry and is signed with the cluster key, so every
 * server accepts it, even with a server down or the store read-only (decision 31).
 *
 * Admin rights are not in the token, because anyone with the cluster key could forge one. The cts-auth that
 * checked the password remembers them until it exits.
 *
 * Logouts are gossiped in the servers' reports, so a server that was down learns of them when it returns.
 */
export class SessionManager {
  private readonly key: () => string
  private readonly adminSessions = new Set<string>()
  /** Expiry time by session ID. */
  private readonly loggedOut = new Map<string, number>()

  /** @param key returns the current cluster key */
  constructor(key: () => string) {
    this.key = key
  }

  /** @param now Unix time in milliseconds */
  create(user: string, now: number): string {
    const claim: Claim = [user, now + SESSION_TTL_MS, randomBytes(9).toString('base64url')]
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

  /** Does not validate the session; call `findUser` too. */
  isAdmin(session: string): boolean {
    return this.adminSessions.has(session)
  }

  /** Logs the session out. */
  end(session: string, now: number): void {
    this.adminSessions.delete(session)
    const claim = this.verify(session)
    if (claim) this.addLogouts([claim], now)
  }

  /** Records logouts, including those reported by peers. */
  addLogouts(logouts: readonly RevokedSession[], now: number): void {
    for (const { id, until } of logouts) if (now < until) this.loggedOut.set(id, until)
  }

  /** Returns the unexpired logouts for this server's report. */
  listLogouts(now: number): RevokedSession[] {
    for (const [id, until] of this.loggedOut) if (until <= now) this.loggedOut.delete(id)
    return [...this.loggedOut].slice(-MAX_REVOKED_SESSIONS).map(([id, until]) => ({ id, until }))
  }

  /** Returns undefined if the session is invalid, expired or logged out. */
  findUser(session: string, now: number): string | undefined {
    const claim = this.verify(session)
    return claim && now < claim.until && !this.loggedOut.has(claim.id) ? claim.user : undefined
  }

  /** Returns the session's claims, or undefined if this cluster did not sign it. */
  private verify(session: string): (RevokedSession & { readonly user: string }) | undefined {
    const [text = '', signature = '', ...extra] = session.split('.')
    // Compare as text: the same bytes have several base64 encodings, and each would count as its own session.
    const [actual, expected] = [Buffer.from(signature), Buffer.from(this.sign(text))]
    if (extra.length > 0 || actual.length !== expected.length || !timingSafeEqual(actual, expected))
      return undefined
    const [user, until, id] = JSON.parse(Buffer.from(text, 'base64url').toString()) as Claim
    return { user, until, id }
  }

  /** The spaces keep this input distinct from those that derive the other secrets from the same key. */
  private sign(text: string): string {
    return createHmac('sha256', this.key()).update(`console session ${text}`).digest('base64url')
  }
}
