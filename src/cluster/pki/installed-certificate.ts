import { existsSync, mkdirSync, rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { readFileIfExists, readIfRegularFile, replaceFile, syncDirectory } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { classifyCertificate } from '../../protocol/cluster/installed-certificate.ts'
import { MAX_KEY_FILE_BYTES } from '../../protocol/cluster/local-api.ts'
import {
  type CertificateDetails,
  combinePemFiles,
  describeCertificate,
  type PemFiles,
  requireCurrentChain,
} from './certificate-validation.ts'
import { writeHttpsPem } from './service-certificates.ts'

/** The source files must stay the same for this long. */
const SETTLE_MS = 1000
const EXPIRY_REMINDER_INTERVAL_MS = 86_400_000

/**
 * The operator's certificate for the console and the REST API. Its two source files are in a directory that
 * only root can enter, where `add certificate` or a renewal tool writes them. netqd and the console read a
 * validated copy, so a bad or half-written pair never reaches them.
 */
export class InstalledCertificate {
  /** The certificate in use; undefined if none is installed. */
  details: CertificateDetails | undefined
  /** Why the source files are not in use. */
  problem: string | undefined
  private readonly paths: InstallPaths
  private readonly log: Logger
  private previousSources: string | undefined
  private isChanging = false
  /** The source files and the copy when they last agreed, which spares parsing them at each poll. */
  private settledState: string | undefined
  private nextReminderMs = 0

  constructor(paths: InstallPaths, log: Logger) {
    this.paths = paths
    this.log = log
  }

  /** Throws InvalidCertificateError, and changes nothing, unless the files are valid. */
  install(files: PemFiles, now: number): CertificateDetails {
    const { operatorCertificate, operatorKey } = this.paths
    const pem = combinePemFiles(files)
    requireCurrentChain(pem, now)
    const chainStart = pem.indexOf('-----BEGIN CERTIFICATE-----')
    mkdirSync(dirname(operatorKey), { recursive: true, mode: 0o700 })
    replaceFile(operatorKey, pem.slice(0, chainStart), 0o600)
    replaceFile(operatorCertificate, pem.slice(chainStart))
    this.problem = undefined
    return this.publish(pem)
  }

  /** Returns to the generated certificate. Returns false if there was nothing to remove. */
  remove(): boolean {
    const { operatorCertificate, operatorKey, installedCertificate } = this.paths
    // The sources go first, or an interrupted removal would be undone by the next poll.
    const files = [operatorCertificate, operatorKey, installedCertificate]
    const hadFiles = files.some(existsSync)
    for (const path of files) {
      rmSync(path, { force: true })
      if (existsSync(dirname(path))) syncDirectory(dirname(path))
    }
    this.details = undefined
    this.problem = undefined
    if (hadFiles) this.log.info('removed the installed HTTPS certificate')
    return hadFiles
  }

  /**
   * Loads changed source files, and logs a coming expiry once a day.
   * @returns the delay until the next poll, in milliseconds
   */
  poll(now: number): number {
    try {
      this.reload(now)
    } catch (error) {
      const problem = errorMessage(error)
      if (problem !== this.problem)
        this.log.warning(
          `cannot load the HTTPS certificate in ${dirname(this.paths.operatorKey)}; keeping the current one: ${problem}`,
        )
      this.problem = problem
    }
    const status = classifyCertificate(this.details, now)
    if ((status === 'expiring' || status === 'expired') && now >= this.nextReminderMs) {
      this.nextReminderMs = now + EXPIRY_REMINDER_INTERVAL_MS
      this.log.warning(
        `the installed HTTPS certificate ${status === 'expired' ? 'expired' : 'expires'} on ${formatIsoSeconds(this.details!.validUntil)}. To replace it: netq config ts add certificate <file> key <file>`,
      )
    }
    return this.isChanging ? SETTLE_MS : Infinity
  }

  private reload(now: number): void {
    const { operatorCertificate, operatorKey, installedCertificate } = this.paths
    this.isChanging = false
    const copy = readIfRegularFile(installedCertificate)
    if (copy === undefined) this.details = undefined
    else this.details ??= describeIfValid(copy)
    const certificate = readSource(operatorCertificate)
    const key = readSource(operatorKey)
    const sources = JSON.stringify([certificate, key])
    this.isChanging = this.previousSources !== undefined && sources !== this.previousSources
    this.previousSources = sources
    // A chain that is being written can be valid before it is complete, so wait until it stops changing.
    if (this.isChanging) return
    if (sources + copy !== this.settledState && (certificate ?? key ?? copy) !== undefined) {
      if (certificate === undefined) throw new Error(`${operatorCertificate} is missing`)
      if (key === undefined) throw new Error(`${operatorKey} is missing`)
      const pem = combinePemFiles({ certificate, key })
      if (pem !== copy) {
        requireCurrentChain(pem, now)
        this.publish(pem)
      }
      this.settledState = sources + pem
    }
    this.problem = undefined
  }

  private publish(pem: string): CertificateDetails {
    writeHttpsPem(this.paths, this.paths.installedCertificate, pem, this.log.warning)
    const details = describeCertificate(pem)
    this.details = details
    this.nextReminderMs = 0
    this.log.info(
      `installed HTTPS certificate ${details.fingerprint}, valid until ${formatIsoSeconds(details.validUntil)}`,
    )
    return details
  }
}

/** Follows symbolic links, as into certbot's directory: only root can create them here. */
function readSource(path: string): string | undefined {
  if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) > MAX_KEY_FILE_BYTES)
    throw new Error(`${path} exceeds ${MAX_KEY_FILE_BYTES / 1000} kB`)
  return readFileIfExists(path)
}

function describeIfValid(pem: string): CertificateDetails | undefined {
  try {
    return describeCertificate(combinePemFiles({ certificate: pem, key: pem }))
  } catch {
    // netqd and the console cannot load a corrupt copy either.
    return undefined
  }
}
