import { createPrivateKey, X509Certificate } from 'node:crypto'
import { chmodSync, existsSync, statSync } from 'node:fs'
import { HTTPS_CERT_SUBJECT, REDIS_CERT_SUBJECT } from '../../model/cluster/connections.ts'
import { readServiceAccount } from '../../platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../platform/files.ts'
import { errorMessage } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import type { ServerIdentity } from './identity.ts'
import { CERTIFICATE_COMMON_NAME, formatIdentityPem } from './identity.ts'
import { generateKeyPair } from './x509.ts'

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

const HTTPS_EXTENSIONS = [`subjectAltName=DNS:${CERTIFICATE_COMMON_NAME}`, 'extendedKeyUsage=serverAuth']

/**
 * Makes the key and the certificate that netqd and the console show (service-certificates.ts), unless there are such of
 * this identity. They are one file, which the services' group may read.
 *
 * A server that comes from build f0105f5 goes on showing its identity, until an operator removes that file:
 * nodes of that version know it by nothing else. Call it before `ensureStoreCertificate`.
 * @param warn is told what was damaged, what could not be made, and that the services hold the identity
 * @returns the SHA-256 of the certificate, as a browser shows it; undefined: it could not be written
 */
export function ensureHttpsCertificate(
  paths: Paths,
  identity: ServerIdentity,
  warn: (message: string) => void = () => {},
): string | undefined {
  let pem = readIfRegularFile(paths.httpsCertificate) ?? ''
  try {
    if (
      pem !== formatIdentityPem(identity) &&
      !isSignedBy({ key: pem, chain: pem }, identity, HTTPS_CERT_SUBJECT)
    ) {
      pem = isUpgradeFromFirstRelease(paths) ? formatIdentityPem(identity) : issueHttpsPem(paths, identity)
      quarantineIfDirectory(paths.httpsCertificate, warn)
      const account = readServiceAccount(paths)
      replaceFile(paths.httpsCertificate, pem, 0o640, account && { uid: 0, gid: account.gid })
    }
    chmodSync(paths.identityKey, 0o600)
  } catch (error) {
    // The cluster needs its control more than its questions.
    warn(
      `cannot write the HTTPS certificate for netqd and the console (restart cts-auth to retry): ${errorMessage(error)}`,
    )
    return undefined
  }
  if (pem === formatIdentityPem(identity))
    warn(
      "netqd and the console use this server's identity key, because nodes of build f0105f5 accept no other. " +
        `Once all nodes are upgraded, remove ${paths.httpsCertificate} and restart cts-auth, netqd and netq-gui`,
    )
  return new X509Certificate(pem).fingerprint256
}

/**
 * That version let the services read the key, and signed nothing with it. A careless mode alone is no sign.
 */
function isUpgradeFromFirstRelease({ identityKey, httpsCertificate, storeCertificate }: Paths): boolean {
  return (
    (statSync(identityKey).mode & 0o040) !== 0 &&
    !existsSync(httpsCertificate) &&
    !existsSync(storeCertificate)
  )
}

function issueHttpsPem(paths: Paths, identity: ServerIdentity): string {
  const { key, chain } = issueCertificate(paths, identity, HTTPS_CERT_SUBJECT, HTTPS_EXTENSIONS)
  return key + chain
}

/**
 * Makes the key and the certificate that Redis and Sentinel show (service-certificates.ts), unless there are such of this
 * identity. Their user may read them.
 * @param warn is told what was damaged and is rewritten
 * @returns whether it was made: what runs shows the former one until it is restarted
 */
export function ensureRedisCertificate(
  paths: Paths,
  identity: ServerIdentity,
  warn: (message: string) => void = () => {},
): boolean {
  const existing = {
    key: readIfRegularFile(paths.storeKey) ?? '',
    chain: readIfRegularFile(paths.storeCertificate) ?? '',
  }
  if (isSignedBy(existing, identity, REDIS_CERT_SUBJECT)) return false
  const { key, chain } = issueCertificate(paths, identity, REDIS_CERT_SUBJECT)
  const account = readServiceAccount(paths)
  for (const path of [paths.storeKey, paths.storeCertificate]) quarantineIfDirectory(path, warn)
  replaceFile(paths.storeKey, key, 0o600, account)
  // The certificate is there last: an interrupted start makes a new pair rather than keeping half of one.
  replaceFile(paths.storeCertificate, chain, 0o644, account)
  return true
}
