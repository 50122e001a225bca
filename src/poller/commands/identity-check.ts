import { LoginWithheldError } from '../../collect/driver.ts'

interface IdentityOptions {
  readonly pin: string | undefined
  /** Absent until the device has been added. */
  readonly name?: string | undefined
  /** With this, `name` is the address of a jump host. */
  readonly isJumpHost?: boolean
  /** Gets the fingerprint of a peer without a pin, or none if a system CA has signed it. No login follows. */
  readonly onIdentified?: ((fingerprint: string | undefined) => void) | undefined
}

/** Decides on each connection whether the peer is the device, before any credential is sent. */
export class IdentityCheck {
  private readonly name: string | undefined
  private readonly noun: string
  private readonly pin: string | undefined
  private readonly onIdentified: IdentityOptions['onIdentified']

  constructor({ pin, name, isJumpHost, onIdentified }: IdentityOptions) {
    this.noun = isJumpHost ? 'jump-host' : 'device'
    this.pin = pin
    this.name = name
    this.onIdentified = onIdentified
  }

  get isPinned(): boolean {
    return this.pin !== undefined
  }

  /**
   * Throws LoginWithheldError unless the peer is trusted.
   * @param isSigned a system CA has issued the certificate for the device's address. A pin overrides this
   */
  verify(kind: 'certificate' | 'host key', fingerprint: string, isSigned = false): void {
    const { name, onIdentified } = this
    if (this.pin === undefined && onIdentified) {
      onIdentified(isSigned ? undefined : fingerprint)
      throw new LoginWithheldError(`netq has only read its ${kind}`)
    }
    if (this.pin === undefined && isSigned) return
    if (this.pin === fingerprint) return
    if (name === undefined)
      throw new LoginWithheldError(
        `its ${kind} has another fingerprint, ${fingerprint}, so netq sent no login`,
      )
    const problem = this.pin === undefined ? 'is not trusted' : 'has changed'
    throw new LoginWithheldError(
      `its ${kind} ${problem}, so netq sent no login. If it is the ${this.noun.replace('-', ' ')}'s, run \`netq accept ${this.noun} ${name} ${fingerprint}\``,
    )
  }
}
