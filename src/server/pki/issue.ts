import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { Paths } from '../../platform/paths.ts'
import type { ServerIdentity } from './identity.ts'
import { generateKeyPair } from './openssl.ts'

/** So long before its end a certificate is made again, in milliseconds. */
const RENEW_BEFORE_EXPIRY_MS = 30 * 24 * 3600 * 1000

/**
 * What a service shows with which everybody on the network speaks. It is not given the identity: whoever
 * broke into it would be this server on 9001, and be told the key of the cluster. The identity signs the
 * certificate, and goes with it as its issuer: who knows the server by its fingerprint knows the service by
 * it, too.
 */
export interface ServiceCertificate {
  readonly key: string
  /** Its own certificate, then that of the identity; PEM. */
  readonly chain: string
}

/**
 * Makes a new pair. Throws what openssl says.
 * @param subject such as `CN=netq-telemetry-store`
 * @param extensions as `openssl req -addext` takes them
 */
export function issueCertificate(
  paths: Paths,
  identity: ServerIdentity,
  subject: string,
  extensions: readonly string[] = [],
): ServiceCertificate {
  const signer = { key: paths.identityKey, certificate: paths.identityCertificate }
  const { key, certificate } = generateKeyPair(
    subject,
    ['basicConstraints=critical,CA:false', ...extensions],
    signer,
  )
  return { key, chain: `${certificate.trim()}\n${identity.certificate.trim()}\n` }
}

/** Whether it is such a pair of this identity, and good for a while yet. */
export function isSignedBy(
  { key, chain }: ServiceCertificate,
  identity: ServerIdentity,
  subject: string,
): boolean {
  try {
    const leaf = new X509Certificate(chain)
    const issuer = new X509Certificate(identity.certificate)
    return (
      chain.trim().endsWith(identity.certificate.trim()) &&
      leaf.subject === subject &&
      // Replication and curl look at the dates: one that was made while the clock was wrong is made again.
      Date.parse(leaf.validFrom) <= Date.now() &&
      Date.parse(leaf.validTo) > Date.now() + RENEW_BEFORE_EXPIRY_MS &&
      leaf.verify(issuer.publicKey) &&
      leaf.checkPrivateKey(createPrivateKey(key))
    )
  } catch {
    return false
  }
}
