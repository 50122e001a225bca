import { LoginRefusedError, LoginWithheldError } from '../driver.ts'

/** Central authentication commonly locks an account after five failures. */
const MAX_REFUSING_DEVICES = 3
const MAX_PARALLEL_LOGINS = 16
/** TACACS servers fail under a burst of logins. */
const LOGIN_SPACING_MS = 50
const MAX_WAIT_MS = 30_000
/** The credential may have been changed on the TACACS server since an older success. */
const PROOF_LIFETIME_MS = 60_000
/** While a credential is throttled, a device that has not refused it yet may try it this often. */
const PROBE_INTERVAL_MS = 10 * 60_000

/** The logins to one device. */
export interface DeviceLogins {
  /**
   * Calls `logIn` when its turn has come, or rejects with LoginWithheldError.
   * @param logIn sends the credential once, and rejects with LoginRefusedError if it is refused
   */
  attempt<T>(logIn: () => Promise<T>): Promise<T>
  /** For a credential that was refused outside an attempt. */
  recordRefusal(): void
}

/** What the devices have reported about one credential. Times are in performance.now() time. */
class CredentialRecord {
  running = 0
  /** The devices that have refused it since any device accepted it. */
  readonly suspects = new Set<string>()
  /** Each device's last verdict. */
  private readonly isAcceptedBy = new Map<string, boolean>()
  private successes = 0
  private acceptedAt = 0
  private refusedAt = 0
  private hasLostDevice = false

  decide(device: string): 'go' | 'wait' | 'hold' {
    const now = performance.now()
    if (now - this.acceptedAt > PROOF_LIFETIME_MS) this.successes = 0
    if (this.suspects.size < MAX_REFUSING_DEVICES) {
      const window = MAX_REFUSING_DEVICES - this.suspects.size + this.successes
      return this.running < Math.min(window, MAX_PARALLEL_LOGINS) ? 'go' : 'wait'
    }
    if (this.running > 0) return 'wait'
    const verdict = this.isAcceptedBy.get(device)
    // New devices that lack the account must not lock out one that has it and merely reconnects.
    if (verdict === true && !this.hasLostDevice) return 'go'
    return now - this.refusedAt >= PROBE_INTERVAL_MS * (verdict === false ? 2 : 1) ? 'go' : 'hold'
  }

  recordSuccess(device: string): void {
    this.isAcceptedBy.set(device, true)
    this.suspects.clear()
    this.hasLostDevice = false
    this.successes++
    this.acceptedAt = performance.now()
  }

  recordRefusal(device: string): void {
    const verdict = this.isAcceptedBy.get(device)
    // A device that keeps refusing what others accept says nothing about the credential.
    if (verdict !== false) this.suspects.add(device)
    this.isAcceptedBy.set(device, false)
    this.hasLostDevice ||= verdict === true
    this.successes = 0
    this.refusedAt = performance.now()
  }
}

/**
 * Paces a poller's logins, and holds back a credential that several devices refuse and none accepts: TACACS
 * counts an account's failures on all devices together.
 */
export class LoginGate {
  /** Weak, so that the record of a replaced credential goes with its last session. */
  private readonly records = new Map<string, WeakRef<CredentialRecord>>()
  private nextLoginAt = 0

  /** @param credentialId undefined for logins that are paced, but never throttled */
  open(credentialId: string | undefined, device: string): DeviceLogins {
    const record = this.records.get(credentialId ?? '')?.deref() ?? new CredentialRecord()
    if (credentialId) this.records.set(credentialId, new WeakRef(record))
    return {
      attempt: (logIn) => this.attempt(record, device, logIn),
      recordRefusal: () => record.recordRefusal(device),
    }
  }

  private async attempt<T>(record: CredentialRecord, device: string, logIn: () => Promise<T>): Promise<T> {
    const deadline = performance.now() + MAX_WAIT_MS
    for (;;) {
      const decision = record.decide(device)
      if (decision === 'hold')
        throw new LoginWithheldError(
          `netq holds back the login, because ${record.suspects.size} devices have refused its credential and none has accepted it since. Correct it with \`netq add credential\``,
        )
      if (decision === 'go' && performance.now() >= this.nextLoginAt) break
      if (performance.now() > deadline) throw new Error('its login is waiting for those of other devices')
      await new Promise((resolve) => setTimeout(resolve, LOGIN_SPACING_MS))
    }
    this.nextLoginAt = performance.now() + LOGIN_SPACING_MS
    record.running++
    try {
      const result = await logIn()
      record.recordSuccess(device)
      return result
    } catch (error) {
      if (error instanceof LoginRefusedError && !(error instanceof LoginWithheldError))
        record.recordRefusal(device)
      throw error
    } finally {
      record.running--
    }
  }
}
