import { readFileIfExists, replaceFile } from '../base/platform/files.ts'
import { errorMessage, type Logger } from '../base/platform/log.ts'
import { readVersionedFile } from '../base/platform/versioned-files.ts'

/**
 * A node's pinned server certificates, trusted on first use or published by the cluster. The file has one
 * `<address> <SHA-256 fingerprint>` line per server. Operators may remove lines or add them in advance.
 */
export class PinnedServerCertificates {
  private readonly file: string
  private readonly log: Logger
  /** Pins that could not be written to the file. */
  private readonly unsavedPins = new Map<string, string>()
  /** The latest rejected fingerprint by address, so that each is logged only once. */
  private readonly rejected = new Map<string, string>()

  constructor(file: string, log: Logger) {
    this.file = file
    this.log = log
  }

  isPinned(address: string): boolean {
    return this.readPin(address) !== undefined
  }

  /**
   * Throws unless the certificate matches the server's pin. Pins the certificate on first contact.
   * @param leafFingerprint fingerprint of the certificate that `fingerprint` signed, which a file of
   *   pins from release 0.1.0 holds
   */
  verifyOrPin(address: string, fingerprint: string | undefined, leafFingerprint = fingerprint): void {
    if (!fingerprint) throw new Error('the server presented no certificate')
    const pinned = this.readPin(address)
    if (pinned === fingerprint) {
      this.rejected.delete(address)
      return
    }
    if (pinned !== undefined && pinned !== leafFingerprint) {
      const message = `certificate mismatch: expected the pinned ${pinned} but got ${fingerprint}; if the server was reinstalled, remove its line from ${this.file}`
      if (this.rejected.get(address) !== fingerprint) this.log.error(`rejected server ${address}: ${message}`)
      this.rejected.set(address, fingerprint)
      throw new Error(message)
    }
    this.savePins(new Map([[address, fingerprint]]))
    this.log.info(`pinned certificate ${fingerprint} for ${address}`)
  }

  /** Applies the pins that the cluster published over a connection to an already pinned server. */
  applyClusterPins(certificates: ReadonlyMap<string, string>): void {
    if (certificates.size === 0) return
    const pins = new Map([...this.readFile(), ...this.unsavedPins])
    const changed = new Map(
      [...certificates].filter(([address, fingerprint]) => pins.get(address) !== fingerprint),
    )
    if (changed.size === 0) return
    this.savePins(changed)
    for (const [address, fingerprint] of changed)
      this.log.info(`pinned certificate ${fingerprint} for ${address}, as published by the cluster`)
  }

  /** Pins what an operator has verified. Throws if the file cannot be written. */
  pin(certificates: ReadonlyMap<string, string>): void {
    const pins = new Map([...this.readFile(), ...this.unsavedPins, ...certificates])
    replaceFile(this.file, [...pins].map((line) => `${line.join(' ')}\n`).join(''))
    this.unsavedPins.clear()
  }

  /** Returns true if any of the servers presented a certificate that does not match its pin. */
  hasRejectedAny(addresses: readonly string[]): boolean {
    return addresses.some((address) => this.rejected.has(address))
  }

  /**
   * Pins each rejected certificate that a cluster member confirms. Its other pins are ignored, because it may
   * be a partitioned replica with stale data.
   * @returns true if any rejected certificate was confirmed
   */
  acceptConfirmedPins(certificates: ReadonlyMap<string, string>): boolean {
    const confirmed = [...this.rejected].filter(
      ([address, presented]) => certificates.get(address) === presented,
    )
    for (const [address] of confirmed) this.rejected.delete(address)
    this.applyClusterPins(new Map(confirmed))
    return confirmed.length > 0
  }

  private readPin(address: string): string | undefined {
    return this.unsavedPins.get(address) ?? this.readFile().get(address)
  }

  private savePins(certificates: ReadonlyMap<string, string>): void {
    try {
      this.pin(certificates)
    } catch (error) {
      for (const [address, fingerprint] of certificates) this.unsavedPins.set(address, fingerprint)
      this.log.warning(
        `cannot save the certificate pins; they will be lost when this process exits: ${errorMessage(error)}`,
      )
    }
  }

  private readFile(): Map<string, string> {
    const pins = new Map<string, string>()
    const text = readVersionedFile('known-servers', this.file, readFileIfExists) ?? ''
    for (const [index, line] of text.split('\n').entries()) {
      if (line.trim() === '') continue
      const [, address, fingerprint] = /^(\S+) ([0-9A-F]{2}(?::[0-9A-F]{2}){31})$/.exec(line.trim()) ?? []
      if (!address || !fingerprint)
        throw new Error(`${this.file}, line ${index + 1}: expected <address> <fingerprint>; remove that line`)
      pins.set(address, fingerprint)
    }
    return pins
  }
}
