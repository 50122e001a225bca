import type { InstallPaths } from '../base/platform/paths.ts'
import { ClientRateLimit } from '../http/client-rate-limit.ts'
import { OverloadedError } from '../http/request-queue.ts'
import { TokenBucket } from '../http/token-bucket.ts'
import type {
  ConsoleAccount,
  LoginResponse,
  SessionLookupResponse,
  SsoFinishResponse,
  SsoStartResponse,
} from '../protocol/access/login.ts'
import {
  finishSsoRoute,
  logInRoute,
  logOutRoute,
  lookUpSessionRoute,
  startSsoRoute,
} from '../protocol/access/routes.ts'
import type { SsoStartRequest } from '../protocol/console/console-api.ts'
import type { RouteBody } from '../protocol/core/route.ts'
import { callCtsAuth } from './auth-client.ts'

/** PAM, directory services and identity providers can be slow. */
const LOGIN_TIMEOUT_MS = 25_000
/** A cached session is trusted this long before cts-auth is asked again. */
const CACHE_TTL_MS = 5000
/** Sessions belong to human users, so there are few. */
const MAX_CACHED_SESSIONS = 1000
/**
 * Rate limits on cts-auth calls about unknown session tokens, which any client can invent. The per-address
 * limit keeps one client from exhausting the total, which matters after a console restart, when every session
 * is unknown.
 */
const TOTAL_RATE = { burst: 100, perSecond: 20 }
const ADDRESS_RATE = { burst: 20, perSecond: 4 }
const LOGOUT_RETRY_INTERVAL_MS = 1000

/** Returns a function that throws if the client, or all clients together, have exceeded those limits. */
function createUnknownTokenLimit(): (address: string) => void {
  const total = new TokenBucket(TOTAL_RATE.burst, TOTAL_RATE.perSecond)
  const perAddress = new ClientRateLimit(ADDRESS_RATE.burst, ADDRESS_RATE.perSecond)
  return (address) => {
    const now = performance.now()
    if (!(perAddress.tryTake(address, now) && total.tryTake('', now)))
      throw new OverloadedError('Too many requests with invalid sessions. Try again shortly.', 1)
  }
}

/** Caches the sessions issued by cts-auth. The console itself lacks the privileges to verify credentials. */
export class ConsoleSessionCache {
  private readonly paths: InstallPaths
  private readonly cache = new Map<string, { readonly account: ConsoleAccount; readonly expiresAt: number }>()
  /** The client's address by token, for the logouts that cts-auth has not confirmed. */
  private readonly pendingLogouts = new Map<string, string>()
  private retryTimer: NodeJS.Timeout | undefined
  private readonly limitLookups = createUnknownTokenLimit()
  /** Separate, so that lookups cannot use up the logouts. */
  private readonly limitLogouts = createUnknownTokenLimit()

  constructor(paths: InstallPaths) {
    this.paths = paths
  }

  /** True while this process alone knows of a logout. */
  get hasPendingLogouts(): boolean {
    return this.pendingLogouts.size > 0
  }

  /** Rejects if cts-auth cannot verify the credentials either way. */
  async logIn(body: RouteBody<typeof logInRoute>, address: string): Promise<LoginResponse> {
    const result = await callCtsAuth<LoginResponse>(this.paths, logInRoute, body, {
      address,
      timeoutMs: LOGIN_TIMEOUT_MS,
    })
    if (result.ok) this.remember(result.session, result)
    return result
  }

  /** Starts a login at the identity provider. cts-auth validates the fields. */
  startSso(body: Record<keyof SsoStartRequest, unknown>, address: string): Promise<SsoStartResponse> {
    return callCtsAuth(this.paths, startSsoRoute, body, { address, timeoutMs: LOGIN_TIMEOUT_MS })
  }

  /** Finishes it, on this server or another one. */
  async finishSso(body: Record<'pending' | 'query', unknown>, address: string): Promise<SsoFinishResponse> {
    const options = { address, timeoutMs: LOGIN_TIMEOUT_MS }
    const result = await callCtsAuth<SsoFinishResponse>(this.paths, finishSsoRoute, body, options)
    if (result.ok) this.remember(result.session, result)
    return result
  }

  /**
   * Returns the account of a session, or no user if the session is unknown or has ended. Rejects if
   * cts-auth is unavailable or the lookup is rate-limited.
   * @param address the client's IP address
   */
  async fetchAccount(session: string, address: string): Promise<SessionLookupResponse> {
    if (this.pendingLogouts.has(session)) return {}
    const cached = this.cache.get(session)
    if (cached && performance.now() < cached.expiresAt) return cached.account
    if (!cached) this.limitLookups(address)
    const account = await callCtsAuth<SessionLookupResponse>(
      this.paths,
      lookUpSessionRoute,
      { session },
      { address },
    )
    if (account.user === undefined) {
      this.cache.delete(session)
      return account
    }
    this.remember(session, account)
    return account
  }

  private remember(session: string, { user, administers, role }: ConsoleAccount): void {
    if (this.cache.size >= MAX_CACHED_SESSIONS) this.cache.clear()
    this.cache.set(session, {
      account: { user, administers, role },
      expiresAt: performance.now() + CACHE_TTL_MS,
    })
  }

  /**
   * Ends a session: immediately on this server, and within a few seconds on the others. The session is not
   * looked up first, because one that is refused now, such as an `unwatched` one, can become valid again.
   * Rejects if cts-auth is unavailable, and then keeps trying, because the browser may not come back.
   */
  async logOut(session: string, address: string): Promise<void> {
    const isKnown = this.cache.delete(session)
    if (!isKnown) this.limitLogouts(address)
    if (isKnown || this.pendingLogouts.size < MAX_CACHED_SESSIONS) this.pendingLogouts.set(session, address)
    await this.sendLogout(session, address)
  }

  private async sendLogout(session: string, address: string): Promise<void> {
    try {
      await callCtsAuth(this.paths, logOutRoute, { session }, { address })
    } catch (error) {
      this.retryTimer ??= setTimeout(() => this.retryLogouts(), LOGOUT_RETRY_INTERVAL_MS).unref()
      throw error
    }
    // A concurrent lookup may have cached the session again.
    this.cache.delete(session)
    this.pendingLogouts.delete(session)
  }

  private async retryLogouts(): Promise<void> {
    this.retryTimer = undefined
    try {
      for (const [session, address] of this.pendingLogouts) await this.sendLogout(session, address)
    } catch {
      // The failed logout has scheduled the next round.
    }
  }
}
