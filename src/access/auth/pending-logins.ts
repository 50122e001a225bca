import { randomBytes } from 'node:crypto'
import { findOldestOfLargestGroup } from './eviction.ts'
import type { PamProcess } from './pam-helper.ts'

/** Time to find a phone and type a code. */
const PROMPT_TIMEOUT_MS = 120_000
/** Each holds a process. */
const MAX_PENDING_LOGINS = 8

/** A login that PAM has started. */
export interface LoginAttempt {
  readonly user: string
  readonly address: string | undefined
  readonly helper: PamProcess
  /** True once netq-pam has reported that the account exists. */
  readonly isKnownAccount?: boolean | undefined
}

/** The logins that wait for the user to answer a prompt. */
export class PendingLogins {
  private readonly byId = new Map<
    string,
    { readonly attempt: LoginAttempt; readonly timer: NodeJS.Timeout }
  >()
  private readonly onAbandoned: (attempt: LoginAttempt) => void

  /** @param onAbandoned called for a login that ends without an answer */
  constructor(onAbandoned: (attempt: LoginAttempt) => void) {
    this.onAbandoned = onAbandoned
  }

  /** Returns the secret ID that the answer must carry. */
  add(attempt: LoginAttempt): string {
    const id = randomBytes(18).toString('base64url')
    this.byId.set(id, { attempt, timer: setTimeout(() => this.abandon(id), PROMPT_TIMEOUT_MS) })
    if (this.byId.size > MAX_PENDING_LOGINS)
      this.abandon(findOldestOfLargestGroup([...this.byId], ([, entry]) => entry.attempt.address)[0])
    return id
  }

  /** Removes and returns a login. Returns undefined if it has ended, or was started from another address. */
  take(id: string, address: string | undefined): LoginAttempt | undefined {
    const entry = this.byId.get(id)
    if (entry === undefined || entry.attempt.address !== address) return undefined
    clearTimeout(entry.timer)
    this.byId.delete(id)
    return entry.attempt
  }

  /** Abandons all logins. */
  close(): void {
    for (const [id, { attempt }] of this.byId) {
      this.abandon(id)
      attempt.helper.kill()
    }
  }

  private abandon(id: string): void {
    const attempt = this.take(id, this.byId.get(id)?.attempt.address)
    if (!attempt) return
    void attempt.helper.abort()
    this.onAbandoned(attempt)
  }
}
