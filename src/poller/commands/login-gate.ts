import { randomUUID } from 'node:crypto'
import { errorMessage } from '../../platform/log.ts'
import { LoginAbortedError, LoginRefusedError, LoginWithheldError } from '../driver.ts'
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
const MAX_WAIT_MS = 30_000
const REPORT_RETRY_MS = 500

/** The logins to one device. */
export interface DeviceLogins {
  /**
   * Calls `logIn` when its turn has come. Rejects without calling it if the credential is held back, with
   * LoginWithheldError, or if the login cannot be counted.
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
    return {
      attempt: async (logIn) => {
        const attempt = await this.reserve(credentialId, standing)
        try {
          const value = await logIn()
          finish(attempt, 'accepted')
          return value
        } catch (error) {
          finish(attempt, classifyFailure(error))
          throw error
        }
      },
      mayResend: () => this.isUndisputed(credentialId),
      recordRefusal: () => finish(this.createAttempt(0), 'refused'),
    }
  }

  private createAttempt(at: number): LoginAttempt {
    return { id: randomUUID(), poller: this.poller, at, isRefused: false }
  }

  /** Returns the function that ends the turn. */
  private async takeTurn(): Promise<() => void> {
    const [previous, { promise, resolve }] = [this.line, Promise.withResolvers<void>()]
    this.line = promise
    await previous
    return resolve
  }

  /** Waits until the ledger counts one more login. */
  private async reserve(credentialId: string, standing: LoginStanding): Promise<LoginAttempt> {
    const deadline = performance.now() + MAX_WAIT_MS
    let storeError: unknown
    for (;;) {
      const endTurn = await this.takeTurn()
      if (performance.now() > deadline) {
        endTurn()
        throw new Error(
          storeError
            ? `its login is waiting for the store, which counts refused logins: ${errorMessage(storeError)}`
            : 'its login is waiting for those of other devices',
        )
      }
      const turn: { attempt?: LoginAttempt | undefined; heldAfter?: number | undefined } = {}
      try {
        await this.ledger.update(credentialId, (attempts, now) => {
          const decision = decideLogin(attempts, standing, this.poller)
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
