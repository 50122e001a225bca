import { randomUUID } from 'node:crypto'
import { errorMessage } from '../../base/platform/log.ts'
import {
  LoginAbortedError,
  LoginQueuedError,
  LoginRefusedError,
  LoginWithheldError,
} from '../../collect/driver.ts'
import {
  applyResult,
  countRefusals,
  decideLogin,
  type LoginAttempt,
  type LoginResult,
  type LoginStanding,
} from './login-budget.ts'
import { type LoginLedger, MemoryLoginLedger } from './login-ledger.ts'

/** TACACS servers fail under a burst of logins. */
const LOGIN_SPACING_MS = 50
/** Leaves time for the login and a command within the limit of a poll. */
const MAX_WAIT_MS = 20_000
/** A login that fails after this long without a refusal has waited for the device's AAA servers. */
const SLOW_LOGIN_MS = 5000
const REPORT_RETRY_MS = 500

/** The logins to one device. */
export interface DeviceLogins {
  /**
   * Calls `logIn` when its turn has come. Rejects without calling it if the credential is held back, with
   * LoginWithheldError, or if its turn does not come soon, with LoginQueuedError.
   * @param logIn sends the credential once, and rejects with LoginRefusedError if it is refused
   */
  attempt<T>(logIn: () => Promise<T>): Promise<T>
  /** False if the credential may have changed, and so may be sent only in an attempt. */
  mayResend(): Promise<boolean>
  /** For a credential that was refused outside an attempt. */
  recordRefusal(): void
}

/**
 * Paces a poller's logins, and holds back a credential that devices refuse and none accepts: TACACS counts an
 * account's failures on all devices together.
 */
export class LoginGate {
  private readonly ledger: LoginLedger
  private readonly poller = randomUUID()
  /** Resolves when the last login in line has had its turn. */
  private line: Promise<void> = Promise.resolve()
  /** The results that the ledger does not have yet, oldest first. */
  private readonly reports: (() => Promise<void>)[] = []
  /** The logins that are being reserved or sent. */
  private running = 0
  private isStopped = false

  constructor(ledger: LoginLedger = new MemoryLoginLedger()) {
    this.ledger = ledger
  }

  /** @param credentialId undefined for logins that are paced, but not counted */
  open(credentialId: string | undefined, standing: LoginStanding = 'unknown'): DeviceLogins {
    if (credentialId === undefined)
      return {
        attempt: async (logIn) => {
          setTimeout(await this.takeTurn(), LOGIN_SPACING_MS)
          return logIn()
        },
        mayResend: async () => true,
        recordRefusal() {},
      }
    const finish = (attempt: LoginAttempt, result: LoginResult) => {
      if (result === 'accepted') standing = result
      // One refusal of a device that had the account may be a fault of its AAA servers.
      if (result === 'refused') standing = standing === 'accepted' ? 'unknown' : result
      this.report(credentialId, attempt, result)
    }
    let wasSlow = false
    return {
      attempt: async (logIn) => {
        const attempt = await this.reserve(credentialId, standing, wasSlow)
        const startedAt = performance.now()
        let result: LoginResult = 'accepted'
        try {
          return await logIn()
        } catch (error) {
          result = classifyFailure(error)
          throw error
        } finally {
          wasSlow = result === 'failed' && performance.now() - startedAt >= SLOW_LOGIN_MS
          finish(attempt, result)
          this.running--
        }
      },
      mayResend: () => this.isUndisputed(credentialId),
      recordRefusal: () => finish(this.createAttempt(0), 'refused'),
    }
  }

  /**
   * Starts no more logins, and waits until the ledger has the results of the others, because it counts a
   * login without one as refused.
   */
  async stop(timeoutMs: number): Promise<void> {
    this.isStopped = true
    const deadline = performance.now() + timeoutMs
    while (this.running + this.reports.length > 0 && performance.now() < deadline)
      await new Promise((resolve) => setTimeout(resolve, LOGIN_SPACING_MS))
  }

  private createAttempt(at: number): LoginAttempt {
    return { id: randomUUID(), poller: this.poller, at, isRefused: false }
  }

  /** Returns the function that ends the turn. */
  private async takeTurn(): Promise<() => void> {
    const previous = this.line
    const { promise, resolve } = Promise.withResolvers<void>()
    this.line = promise
    await previous
    return resolve
  }

  /** Returns undefined if the turn has not come at `deadline`, in performance.now() time. */
  private async takeTurnBy(deadline: number): Promise<(() => void) | undefined> {
    const turn = this.takeTurn()
    const expiry = Promise.withResolvers<undefined>()
    const timer = setTimeout(() => expiry.resolve(undefined), Math.max(0, deadline - performance.now()))
    const endTurn = await Promise.race([turn, expiry.promise])
    clearTimeout(timer)
    if (endTurn && !this.isStopped && performance.now() < deadline) return endTurn
    void turn.then((end) => end())
    return undefined
  }

  /** Waits until the ledger counts one more login, which then counts as running here too. */
  private async reserve(
    credentialId: string,
    standing: LoginStanding,
    wasSlow: boolean,
  ): Promise<LoginAttempt> {
    const deadline = performance.now() + MAX_WAIT_MS
    let storeError: unknown
    for (;;) {
      const endTurn = await this.takeTurnBy(deadline)
      if (!endTurn)
        throw new LoginQueuedError(
          storeError
            ? `its login is waiting for the store, which counts refused logins: ${errorMessage(storeError)}`
            : 'its login is waiting for those of other devices',
        )
      const turn: { attempt?: LoginAttempt | undefined; heldAfter?: number | undefined } = {}
      this.running++
      try {
        await this.ledger.update(credentialId, (attempts, now) => {
          const decision = decideLogin(attempts, standing, this.poller, wasSlow)
          turn.attempt = decision === 'go' ? this.createAttempt(now) : undefined
          turn.heldAfter = decision === 'hold' ? attempts.length : undefined
          return turn.attempt ? [...attempts, turn.attempt] : attempts
        })
        if (turn.attempt) return turn.attempt
        storeError = undefined
      } catch (error) {
        if (turn.attempt) this.report(credentialId, turn.attempt, 'failed')
        storeError = error
      } finally {
        setTimeout(endTurn, turn.heldAfter ? 0 : LOGIN_SPACING_MS)
      }
      this.running--
      if (turn.heldAfter)
        throw new LoginWithheldError(
          `netq holds back the login, because ${turn.heldAfter} logins with its credential have failed and none has succeeded since. Correct it with \`netq add credential\``,
        )
    }
  }

  private async isUndisputed(credentialId: string): Promise<boolean> {
    let refusals: number | undefined
    const read = this.ledger.update(credentialId, (attempts) => {
      refusals = countRefusals(attempts)
      return attempts
    })
    return read.then(
      () => refusals === 0,
      () => false,
    )
  }

  /** Delivers a result in the background, however long the store is unreachable. */
  private report(credentialId: string, attempt: LoginAttempt, result: LoginResult): void {
    const send = () =>
      this.ledger.update(credentialId, (attempts, now) => applyResult(attempts, attempt, result, now))
    if (this.reports.push(send) === 1) void this.sendReports()
  }

  private async sendReports(): Promise<void> {
    try {
      for (; this.reports.length > 0; this.reports.shift()) await this.reports[0]!()
    } catch {
      setTimeout(() => void this.sendReports(), REPORT_RETRY_MS).unref()
    }
  }
}

function classifyFailure(error: unknown): LoginResult {
  if (error instanceof LoginAbortedError) return 'aborted'
  return error instanceof LoginRefusedError && !(error instanceof LoginWithheldError) ? 'refused' : 'failed'
}
