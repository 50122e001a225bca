import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { type CertificateDetails, describeCertificate } from './certificate-validation.ts'
import type { ServerTlsIdentity } from './identity.ts'
import { InstalledCertificate } from './installed-certificate.ts'
import { ensureGeneratedCertificate } from './service-certificates.ts'

/** Also spaces the attempts after a failure, each of which may block on openssl. */
const NAME_CHECK_INTERVAL_MS = 10_000

/** Keeps the certificates for browsers and REST clients current: the generated one, and the operator's. */
export class HttpsCertificateManager {
  readonly installed: InstalledCertificate
  /** Undefined if it could not be written. */
  generated: CertificateDetails | undefined
  private readonly paths: InstallPaths
  private readonly identity: ServerTlsIdentity
  private readonly log: Logger
  private readonly listNames: () => readonly string[]
  private namesCheckedMs = Number.NEGATIVE_INFINITY
  private hasFailed = false

  constructor(
    paths: InstallPaths,
    identity: ServerTlsIdentity,
    log: Logger,
    listNames: () => readonly string[],
  ) {
    this.installed = new InstalledCertificate(paths, log)
    this.paths = paths
    this.identity = identity
    this.log = log
    this.listNames = listNames
  }

  get reportFields(): Pick<ServerReport, 'doorFingerprint' | 'installedCertificate'> {
    if (!this.installed.details) return this.generated ? { doorFingerprint: this.generated.fingerprint } : {}
    const { fingerprint, validFrom, validUntil } = this.installed.details
    return { doorFingerprint: fingerprint, installedCertificate: { validFrom, validUntil } }
  }

  /** @returns the delay until the next poll, in milliseconds */
  poll(now: number): number {
    const untilCheckMs = NAME_CHECK_INTERVAL_MS - Math.abs(now - this.namesCheckedMs)
    const delayMs = Math.min(this.installed.poll(now), NAME_CHECK_INTERVAL_MS)
    if (untilCheckMs > 0) return Math.min(delayMs, untilCheckMs)
    this.namesCheckedMs = now
    const { paths, identity, log, generated: previous } = this
    try {
      const pem = ensureGeneratedCertificate(paths, identity, log.warning, this.listNames())
      this.generated = describeCertificate(pem)
      this.hasFailed = false
      if (previous && previous.fingerprint !== this.generated.fingerprint)
        log.info(`reissued the generated HTTPS certificate for ${this.generated.names.join(', ')}`)
    } catch (error) {
      // The message may name a temporary file, so only the first of consecutive failures is logged.
      if (!this.hasFailed) log.warning(`cannot write ${paths.generatedCertificate}: ${errorMessage(error)}`)
      this.hasFailed = true
    }
    return delayMs
  }
}
