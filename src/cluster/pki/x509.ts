import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Returns the validity period in Unix milliseconds, or undefined if a peer sent an invalid certificate. */
export function parseCertificateValidity(
  pem: string,
): { readonly from: number; readonly until: number } | undefined {
  try {
    const { validFrom, validTo } = new X509Certificate(pem)
    return { from: Date.parse(validFrom), until: Date.parse(validTo) }
  } catch {
    return undefined
  }
}

const OPENSSL_REQ_ARGS =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 36500'.split(' ')

/**
 * Generates a PEM key and certificate, valid for 100 years. Throws if openssl fails.
 * @param subject such as `CN=netq-telemetry-store`
 * @param extensions values for `openssl req -addext`
 * @param signer paths of the issuer's files; undefined for a self-signed certificate
 */
export function generateKeyAndCertificate(
  subject: string,
  extensions: readonly string[],
  signer?: { readonly key: string; readonly certificate: string },
): { key: string; certificate: string } {
  const directory = mkdtempSync(join(tmpdir(), 'netq-pair-'))
  try {
    const key = join(directory, 'key')
    const certificate = join(directory, 'crt')
    const argv = [
      ...[...OPENSSL_REQ_ARGS, '-subj', `/${subject}`],
      ...extensions.flatMap((extension) => ['-addext', extension]),
      ...(signer ? ['-CA', signer.certificate, '-CAkey', signer.key] : []),
      ...['-keyout', key, '-out', certificate],
    ]
    execFileSync('openssl', argv, { stdio: 'pipe' })
    return { key: readFileSync(key, 'utf8'), certificate: readFileSync(certificate, 'utf8') }
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}
