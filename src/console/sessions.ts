import { OverloadedError } from '../http/request-queue.ts'
import { TokenBucket } from '../http/token-bucket.ts'
import type { LoginSessionResponse, SessionLookupResponse } from '../model/protocol/login.ts'
import type { Paths } from '../platform/paths.ts'
import { callCtsAuth } from './auth-client.ts'

/** PAM and a directory may take their time with a password; milliseconds. */
const LOGIN_TIMEOUT_MS = 25_000
/** For how long it is believed whose a session is without asking again, in milliseconds. */
const CACHE_TTL_MS = 5000
/** Sessions that are remembered: of people, and so few. */
const MAX_CACHED_SESSIONS = 1000
/**
 * Of sessions that nobody is known to have, cts-auth is asked about so many at once, and then a second:
 * anybody can make them up, and it has the servers to look after. One address cannot use up what all have:
 * after a restart of the console, nobody is known to it.
 */
const LOOKUP_RATE = { burst: 100, perSecond: 20 }
const LOOKUP_RATE_PER_ADDRESS = { burst: 20, perSecond: 4 }

/** Who is logged in, and may change something or not. */
export type ConsoleAccount = Extract<SessionLookupResponse, { user: string }>

/** Who is who in the console. cts-auth knows: the console has no right to. */
export class ConsoleSessionCache {
  private readonly paths: Paths
  private readonly cache = new Map<string, { readonly account: ConsoleAccount; readonly expiresAt: number }>()
  private readonly lookupRate = new TokenBucket(LOOKUP_RATE.burst, LOOKUP_RATE.perSecond)
  private readonly lookupRatePerAddress = new TokenBucket(
    LOOKUP_RATE_PER_ADDRESS.burst,
    LOOKUP_RATE_PER_ADDRESS.perSecond,
  )

  constructor(paths: Paths) {
    this.paths = paths
  }

  /** Rejects with a sentence if cts-auth cannot find out. */
  async logIn(user: string, password: string): Promise<LoginSessionResponse> {
    const credentials = { user, password }
    const result = await callCtsAuth<LoginSessionResponse>(
      this.paths,
      '/v1/log-in',
      credentials,
      LOGIN_TIMEOUT_MS,
    )
    if (result.ok) this.remember(result.session, result)
    return result
  }

  /**
   * Who has this session; undefined: nobody, or not any more. Rejects as `logIn` does, and with TooMany.
   * @param address the address that shows it
   */
  async fetchAccount(session: string, address: string): Promise<ConsoleAccount | undefined> {
    const now = performance.now()
    const cached = this.cache.get(session)
    if (cached && now < cached.expiresAt) return cached.account
    if (!cached && !(this.lookupRatePerAddress.tryTake(address, now) && this.lookupRate.tryTake('', now)))
      throw new OverloadedError('Too many requests with unknown sessions. Try again shortly.', 1)
    const account = await callCtsAuth<SessionLookupResponse>(this.paths, '/v1/log-in/session', { session })
    if (account.user === undefined) {
      this.cache.delete(session)
      return undefined
    }
    this.remember(session, account)
    return account
  }

  private remember(session: string, { user, administers }: ConsoleAccount): void {
    if (this.cache.size >= MAX_CACHED_SESSIONS) this.cache.clear()
    this.cache.set(session, { account: { user, administers }, expiresAt: performance.now() + CACHE_TTL_MS })
  }

  /** Nobody has this session any more: at once here, and in a few seconds on the other servers. */
  async logOut(session: string, address: string): Promise<void> {
    if (!(await this.fetchAccount(session, address))) return
    await callCtsAuth(this.paths, '/v1/log-in/end', { session })
    this.cache.delete(session)
  }
}
