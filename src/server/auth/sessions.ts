import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { MAX_REVOKED_SESSIONS, type RevokedSession } from '../../model/cluster/report.ts'

/** For how long a log-in to the console is good, in milliseconds: a night's work. */
const SESSION_TTL_MS = 12 * 3_600_000
/** Log-ins of administrators that are remembered: a password was right for each. */
const MAX_ADMIN_SESSIONS = 1000

type Claim = readonly [user: string, until: number, id: string]

/**
 * The sessions of the console. A session says itself whose it is and until when, and is signed with what
 * follows from the key of the cluster: every server of it knows it, with any server lost, and also while
 * nothing can be written to the store (decision 31).
 *
 * That somebody may change things is in no session: who has the key of the cluster could make one. The
 * cts-auth that has judged the password remembers it, until its process ends.
 *
 * After a log-out a session is nobody's, though it would be good for longer. The servers tell each other of
 * that in their reports, and each tells on what it was told: who was away hears it when it is back.
 */
export class SessionManager {
  private readonly key: () => string
  private readonly adminSessions = new Set<string>()
  /** The ids of those that were ended, and until when they would be good. */
  private readonly loggedOut = new Map<string, number>()

  /** @param key of the cluster, as it is now */
  constructor(key: () => string) {
    this.key = key
  }

  /** @param now ms since the epoch */
  create(user: string, now: number): string {
    const claim: Claim = [user, now + SESSION_TTL_MS, randomBytes(9).toString('base64url')]
    const text = Buffer.from(JSON.stringify(claim)).toString('base64url')
    return `${text}.${this.sign(text)}`
  }

  /** Whoever has this session may change things on this server. */
  grantAdmin(session: string): void {
    const [oldest] = this.adminSessions
    if (this.adminSessions.size >= MAX_ADMIN_SESSIONS && oldest !== undefined)
      this.adminSessions.delete(oldest)
    this.adminSessions.add(session)
  }

  /** Whether `letChange` was called for it, and `end` not since. Whose it is `userOf` has to say, too. */
  isAdmin(session: string): boolean {
    return this.adminSessions.has(session)
  }

  /** Nobody has this session any more. */
  end(session: string, now: number): void {
    this.adminSessions.delete(session)
    const claim = this.verify(session)
    if (claim) this.addLogouts([claim], now)
  }

  /** Some were ended on another server. */
  addLogouts(logouts: readonly RevokedSession[], now: number): void {
    for (const { id, until } of logouts) if (now < until) this.loggedOut.set(id, until)
  }

  /** Those that are to be told to the other servers. */
  listLogouts(now: number): RevokedSession[] {
    for (const [id, until] of this.loggedOut) if (until <= now) this.loggedOut.delete(id)
    return [...this.loggedOut].slice(-MAX_REVOKED_SESSIONS).map(([id, until]) => ({ id, until }))
  }

  /** Who has this session; undefined: nobody, or not any more. */
  findUser(session: string, now: number): string | undefined {
    const claim = this.verify(session)
    return claim && now < claim.until && !this.loggedOut.has(claim.id) ? claim.user : undefined
  }

  /** What a session says; undefined: no server of this cluster has made it. */
  private verify(session: string): (RevokedSession & { readonly user: string }) | undefined {
    const [text = '', signature = '', ...extra] = session.split('.')
    // As text: the same bytes have many spellings, and each would be remembered as a session by itself.
    const [actual, expected] = [Buffer.from(signature), Buffer.from(this.sign(text))]
    if (extra.length > 0 || actual.length !== expected.length || !timingSafeEqual(actual, expected))
      return undefined
    const [user, until, id] = JSON.parse(Buffer.from(text, 'base64url').toString()) as Claim
    return { user, until, id }
  }

  /** The other secrets of the cluster follow from the same key, by words without a space. */
  private sign(text: string): string {
    return createHmac('sha256', this.key()).update(`console session ${text}`).digest('base64url')
  }
}
