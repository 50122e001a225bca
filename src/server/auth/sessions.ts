import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { MAX_REVOKED_SESSIONS, type RevokedSession } from '../../model/cluster/report.ts'

/** For how long a log-in to the console is good, in milliseconds: a night's work. */
const GOOD_MS = 12 * 3_600_000
/** Log-ins of administrators that are remembered: a password was right for each. */
const MOST = 1000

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
export class Sessions {
  private readonly key: () => string
  private readonly administering = new Set<string>()
  /** The ids of those that were ended, and until when they would be good. */
  private readonly loggedOut = new Map<string, number>()

  /** @param key of the cluster, as it is now */
  constructor(key: () => string) {
    this.key = key
  }

  /** @param now ms since the epoch */
  make(user: string, now: number): string {
    const claim: Claim = [user, now + GOOD_MS, randomBytes(9).toString('base64url')]
    const text = Buffer.from(JSON.stringify(claim)).toString('base64url')
    return `${text}.${this.signed(text)}`
  }

  /** Whoever has this session may change things on this server. */
  letChange(session: string): void {
    const [oldest] = this.administering
    if (this.administering.size >= MOST && oldest !== undefined) this.administering.delete(oldest)
    this.administering.add(session)
  }

  /** Whether `letChange` was called for it, and `end` not since. Whose it is `userOf` has to say, too. */
  mayChange(session: string): boolean {
    return this.administering.has(session)
  }

  /** Nobody has this session any more. */
  end(session: string, now: number): void {
    this.administering.delete(session)
    const claim = this.claimIn(session)
    if (claim) this.hear([claim], now)
  }

  /** Some were ended on another server. */
  hear(ended: readonly RevokedSession[], now: number): void {
    for (const { id, until } of ended) if (now < until) this.loggedOut.set(id, until)
  }

  /** Those that are to be told to the other servers. */
  ended(now: number): RevokedSession[] {
    for (const [id, until] of this.loggedOut) if (until <= now) this.loggedOut.delete(id)
    return [...this.loggedOut].slice(-MAX_REVOKED_SESSIONS).map(([id, until]) => ({ id, until }))
  }

  /** Who has this session; undefined: nobody, or not any more. */
  userOf(session: string, now: number): string | undefined {
    const claim = this.claimIn(session)
    return claim && now < claim.until && !this.loggedOut.has(claim.id) ? claim.user : undefined
  }

  /** What a session says; undefined: no server of this cluster has made it. */
  private claimIn(session: string): (RevokedSession & { readonly user: string }) | undefined {
    const [text = '', signature = '', ...more] = session.split('.')
    // As text: the same bytes have many spellings, and each would be remembered as a session by itself.
    const [given, right] = [Buffer.from(signature), Buffer.from(this.signed(text))]
    if (more.length > 0 || given.length !== right.length || !timingSafeEqual(given, right)) return undefined
    const [user, until, id] = JSON.parse(Buffer.from(text, 'base64url').toString()) as Claim
    return { user, until, id }
  }

  /** The other secrets of the cluster follow from the same key, by words without a space. */
  private signed(text: string): string {
    return createHmac('sha256', this.key()).update(`console session ${text}`).digest('base64url')
  }
}
