import { createPrivateKey, X509Certificate } from 'node:crypto'
import { chmodSync } from 'node:fs'
import { isIP } from 'node:net'
import { readRedisAccount, readServiceAccount } from '../../base/platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import {
  HTTPS_CERT_SUBJECT,
  HTTPS_SERVER_NAME,
  REDIS_CERT_SUBJECT,
} from '../../protocol/cluster/connection-stats.ts'
import type { ServerTlsIdentity } from './identity.ts'
import { generateKeyAndCertificate } from './x509.ts'

const RENEW_BEFORE_EXPIRY_MS = 30 * 24 * 3600 * 1000

/**
 * Key and certificate of a network-facing service. Such a service never gets the identity key, because an
 * intruder could then impersonate the server on the peer port and obtain the cluster key. The identity is the
 * issuer, so a client that pins the server's fingerprint can verify the service too.
 */
interface ServiceCertificate {
  readonly key: string
  /** The service's certificate followed by the identity's, in PEM format. */
  readonly chain: string
}

/** Generates a key and a certificate signed by the identity. Throws if openssl fails. */
function issueCertificate(
  paths: InstallPaths,
  identity: ServerTlsIdentity,
  subject: string,
  extensions: readonly string[] = [],
): ServiceCertificate {
  const signer = { key: paths.identityKey, certificate: paths.identityCertificate }
  const leafExtensions = ['basicConstraints=critical,CA:false', ...extensions]
  const { key, certificate } = generateKeyAndCertificate(subject, leafExtensions, signer)
  return { key, chain: `${certificate.trim()}\n${identity.certificate.trim()}\n` }
}

/** Returns true if the identity issued this certificate, the key matches, and it is not about to expire. */
function isSignedBy(
  { key, chain }: ServiceCertificate,
  identity: ServerTlsIdentity,
  subject: string,
): boolean {
  try {
    const leaf = new X509Certificate(chain)
    const issuer = new X509Certificate(identity.certificate)
    return (
      chain.trim().endsWith(identity.certificate.trim()) &&
      leaf.subject === subject &&
      // Replication and curl check the dates, so reissue a certificate created under a wrong clock.
      Date.parse(leaf.validFrom) <= Date.now() &&
      Date.parse(leaf.validTo) > Date.now() + RENEW_BEFORE_EXPIRY_MS &&
      leaf.verify(issuer.publicKey) &&
      leaf.checkPrivateKey(createPrivateKey(key))
    )
  } catch {
    return false
  }
}

/**
 * Ensures that netqd and the console have a key and certificate issued by this identity, in one file that the
 * service group can read. Nodes get this certificate, and pin its issuer. It is kept when the server's names
 * change.
 * @param warn called after a repair or a failure
 * @param names the DNS names and IP addresses of a new certificate
 * @returns the certificate's SHA-256 fingerprint, or undefined if the file could not be written
 */
export function ensureHttpsCertificate(
  paths: InstallPaths,
  identity: ServerTlsIdentity,
  warn: (message: string) => void = () => {},
  names: readonly string[] = [HTTPS_SERVER_NAME],
): string | undefined {
  let pem = readIfRegularFile(paths.httpsCertificate) ?? ''
  try {
    if (!isSignedBy({ key: pem, chain: pem }, identity, HTTPS_CERT_SUBJECT)) {
      pem = issueHttpsPem(paths, identity, names)
      writeHttpsPem(paths, paths.httpsCertificate, pem, warn)
    }
    chmodSync(paths.identityKey, 0o600)
  } catch (error) {
    // Do not fail startup: cluster control matters more than queries.
    warn(
      `cannot write the HTTPS certificate for netqd and the console (restart cts-auth to retry): ${errorMessage(error)}`,
    )
    return undefined
  }
  return new X509Certificate(pem).fingerprint256
}

/**
 * Ensures that browsers and REST clients get a certificate that this identity issued for all of these names.
 * A name that the server has lost is no reason to reissue it: interfaces come and go at every boot, and each
 * new certificate voids the browsers' exceptions. Throws if the file cannot be written.
 * @returns the key and the chain
 */
export function ensureGeneratedCertificate(
  paths: InstallPaths,
  identity: ServerTlsIdentity,
  warn: (message: string) => void,
  names: readonly string[],
): string {
  const isUsable = (pem: string) =>
    isSignedBy({ key: pem, chain: pem }, identity, HTTPS_CERT_SUBJECT) && hasNames(pem, names)
  const existing = readIfRegularFile(paths.generatedCertificate) ?? ''
  if (isUsable(existing)) return existing
  const nodePem = readIfRegularFile(paths.httpsCertificate) ?? ''
  const pem = isUsable(nodePem) ? nodePem : issueHttpsPem(paths, identity, names)
  writeHttpsPem(paths, paths.generatedCertificate, pem, warn)
  return pem
}

function hasNames(pem: string, names: readonly string[]): boolean {
  const certificate = new X509Certificate(pem)
  return names.every((name) => (isIP(name) ? certificate.checkIP(name) : certificate.checkHost(name)))
}

function issueHttpsPem(paths: InstallPaths, identity: ServerTlsIdentity, names: readonly string[]): string {
  const alternativeNames = names.map((name) => `${isIP(name) ? 'IP' : 'DNS'}:${name}`)
  const extensions = [`subjectAltName=${alternativeNames.join(',')}`, 'extendedKeyUsage=serverAuth']
  const { key, chain } = issueCertificate(paths, identity, HTTPS_CERT_SUBJECT, extensions)
  return key + chain
}

/** Writes a key and its chain where netqd and the console can read, but not change them. */
export function writeHttpsPem(
  paths: InstallPaths,
  path: string,
  pem: string,
  warn: (message: string) => void,
): void {
  quarantineIfDirectory(path, warn)
  const account = readServiceAccount(paths)
  replaceFile(path, pem, 0o640, account && { uid: 0, gid: account.gid })
}

/**
 * Ensures that Redis and Sentinel have a key and certificate issued by this identity.
 * @param warn called if a path had to be repaired
 * @returns true if a new certificate was issued; running services need a restart to present it
 */
export function ensureRedisCertificate(
  paths: InstallPaths,
  identity: ServerTlsIdentity,
  warn: (message: string) => void = () => {},
): boolean {
  const existing = {
    key: readIfRegularFile(paths.storeKey) ?? '',
    chain: readIfRegularFile(paths.storeCertificate) ?? '',
  }
  if (isSignedBy(existing, identity, REDIS_CERT_SUBJECT)) return false
  const { key, chain } = issueCertificate(paths, identity, REDIS_CERT_SUBJECT)
  const account = readRedisAccount(paths)
  for (const path of [paths.storeKey, paths.storeCertificate]) quarantineIfDirectory(path, warn)
  replaceFile(paths.storeKey, key, 0o600, account)
  // Write the certificate last, so that an interrupted start leads to a new pair instead of half of one.
  replaceFile(paths.storeCertificate, chain, 0o644, account)
  return true
}
