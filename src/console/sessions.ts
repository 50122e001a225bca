import { OverloadedError } from '../http/request-queue.ts'
import { TokenBucket } from '../http/token-bucket.ts'
import type { LoginSessionResponse, SessionLookupResponse } from '../model/protocol/login.ts'
import type { Paths } from '../platform/paths.ts'
import { askCtsAuth } from './auth-client.ts'

/** PAM and a directory may take their time with a password; milliseconds. */
const LOG_IN_MS = 25_000
/** For how long it is believed whose a session is without asking again, in milliseconds. */
const KNOWN_MS = 5000
/** Sessions that are remembered: of people, and so few. */
const MOST = 1000
/**
 * Of sessions that nobody is known to have, cts-auth is asked about so many at once, and then a second:
 * anybody can make them up, and it has the servers to look after. One address cannot use up what all have:
 * after a restart of the console, nobody is known to it.
 */
const STRANGE = { burst: 100, perSecond: 20 }
const STRANGE_OF_ONE = { burst: 20, perSecond: 4 }

/** Who is logged in, and may change something or not. */
export type Person = Extract<SessionLookupResponse, { user: string }>

/** Who is who in the console. cts-auth knows: the console has no right to. */
export class Accounts {
  private readonly paths: Paths
  private readonly known = new Map<string, { readonly person: Person; readonly until: number }>()
  private readonly strange = new TokenBucket(STRANGE.burst, STRANGE.perSecond)
  private readonly strangeOfOne = new TokenBucket(STRANGE_OF_ONE.burst, STRANGE_OF_ONE.perSecond)

  constructor(paths: Paths) {
    this.paths = paths
  }

  /** Rejects with a sentence if cts-auth cannot find out. */
  async logIn(user: string, password: string): Promise<LoginSessionResponse> {
    const asked = { user, password }
    const answer = await askCtsAuth<LoginSessionResponse>(this.paths, '/v1/log-in', asked, LOG_IN_MS)
    if (answer.ok) this.remember(answer.session, answer)
    return answer
  }

  /**
   * Who has this session; undefined: nobody, or not any more. Rejects as `logIn` does, and with TooMany.
   * @param from the address that shows it
   */
  async personOf(session: string, from: string): Promise<Person | undefined> {
    const now = performance.now()
    const known = this.known.get(session)
    if (known && now < known.until) return known.person
    if (!known && !(this.strangeOfOne.tryTake(from, now) && this.strange.tryTake('', now)))
      throw new OverloadedError('Too many sessions are shown that are not known here.', 1)
    const person = await askCtsAuth<SessionLookupResponse>(this.paths, '/v1/log-in/session', { session })
    if (person.user === undefined) {
      this.known.delete(session)
      return undefined
    }
    this.remember(session, person)
    return person
  }

  private remember(session: string, { user, administers }: Person): void {
    if (this.known.size >= MOST) this.known.clear()
    this.known.set(session, { person: { user, administers }, until: performance.now() + KNOWN_MS })
  }

  /** Nobody has this session any more: at once here, and in a few seconds on the other servers. */
  async logOut(session: string, from: string): Promise<void> {
    if (!(await this.personOf(session, from))) return
    await askCtsAuth(this.paths, '/v1/log-in/end', { session })
    this.known.delete(session)
  }
}
