import { LoginWithheldError } from '../../collect/driver.ts'

interface IdentityOptions {
  readonly pin: string | undefined
  /** Absent until the device has been added. */
  readonly name?: string | undefined
  /** Allows trust at first use. */
  readonly onFirstUse?: ((fingerprint: string) => void) | undefined
}

/** Decides on each connection whether the peer is the device, before any credential is sent. */
export class IdentityCheck {
  private readonly name: string | undefined
  private pin: string | undefined
  private onFirstUse: IdentityOptions['onFirstUse']

  constructor({ pin, name, onFirstUse }: IdentityOptions) {
    this.pin = pin
    this.name = name
    this.onFirstUse = onFirstUse
  }

  /**
   * Throws LoginWithheldError unless the peer is trusted.
   * @param isSigned a system CA has issued the certificate for the device's address. A pin overrides this
   */
  verify(kind: 'certificate' | 'host key', fingerprint: string, isSigned = false): void {
    const { name, onFirstUse } = this
    this.onFirstUse = undefined
    if (this.pin === undefined && isSigned) return
    if (this.pin === undefined && onFirstUse) {
      this.pin = fingerprint
      onFirstUse(fingerprint)
    }
    if (this.pin === fingerprint) return
    if (name === undefined)
      throw new LoginWithheldError(
        `its ${kind} has another fingerprint, ${fingerprint}, so netq sent no login`,
      )
    const problem = this.pin === undefined ? 'is not trusted' : 'has changed'
    throw new LoginWithheldError(
      `its ${kind} ${problem}, so netq sent no login. If it is the device's, run \`netq accept device ${name} ${fingerprint}\``,
    )
  }
}
