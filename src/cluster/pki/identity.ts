import { createPrivateKey, X509Certificate } from 'node:crypto'
import { lstatSync, rmSync } from 'node:fs'
import {
  quarantineFile,
  readIfRegularFile,
  replaceFile,
  writeRecoveryCopy,
} from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { HTTPS_SERVER_NAME } from '../../protocol/cluster/connection-stats.ts'
import { generateKeyAndCertificate } from './x509.ts'

/** The key and self-signed certificate that identify this server to its peers, created at first start. */
export interface ServerTlsIdentity {
  readonly key: string
  readonly certificate: string
  /** SHA-256 of the certificate, formatted as AB:CD:... */
  readonly fingerprint: string
  /** Set if the identity was just created, so no peer has pinned it yet. */
  readonly isNew?: true
}

/**
 * Loads the identity, or creates it at first start. Peers pin the certificate's hash, and a certificate
 * reissued from the same key would not match, so both files have a copy in another directory for repairs.
 * Throws if they are corrupt and there is no usable copy.
 * @param warn called if the files were repaired
 */
export function loadOrCreateTlsIdentity(
  paths: InstallPaths,
  warn: (message: string) => void = () => {},
): ServerTlsIdentity {
  const files = [paths.identityKey, paths.identityCertificate] as const
  const existing = files.filter((path) => lstatSync(path, { throwIfNoEntry: false }))
  const primary = parseIdentity(files.map((path) => readIfRegularFile(path) ?? '').join('\n'))
  const copyText = readIfRegularFile(paths.identityCopy)
  if (primary) {
    if (copyText !== formatIdentityPem(primary))
      writeRecoveryCopy(paths.identityCopy, formatIdentityPem(primary))
    return primary
  }
  const copy = existing.length > 0 ? parseIdentity(copyText ?? '') : undefined
  if (copy) {
    const movedTo = existing.map(quarantineFile)
    writeIdentity(paths, copy)
    warn(
      `this server's identity was corrupt and has been restored from ${paths.identityCopy}; the previous files were moved to ${movedTo.join(' and ')}`,
    )
    return copy
  }
  // A key without a certificate (interrupted first start, or lost file) cannot be recovered.
  if (!existing.includes(paths.identityCertificate)) return { ...createIdentity(paths), isNew: true }
  throw new Error(
    `this server's identity is corrupt: ${paths.identityKey} and ${paths.identityCertificate} are missing, unreadable or do not match. Nothing was changed. Restore both files. Alternatively, remove both, restart cts-auth, and run netq config ts add server on this server with the cluster's server list; it prints the command to run on a peer`,
  )
}

/** Parses a PEM key and certificate. Returns undefined if either is missing or they do not match. */
function parseIdentity(text: string): ServerTlsIdentity | undefined {
  const pemBlock = (label: string) =>
    new RegExp(`-----BEGIN ${label}-----[^-]+-----END ${label}-----\n`).exec(text)?.[0] ?? ''
  const key = pemBlock('(?:EC )?PRIVATE KEY')
  const certificate = pemBlock('CERTIFICATE')
  try {
    const x509 = new X509Certificate(certificate)
    if (!x509.checkPrivateKey(createPrivateKey(key))) return undefined
    return { key, certificate, fingerprint: x509.fingerprint256 }
  } catch {
    return undefined
  }
}

const formatIdentityPem = ({ key, certificate }: ServerTlsIdentity) => key + certificate

function createIdentity(paths: InstallPaths): ServerTlsIdentity {
  const extensions = [`subjectAltName=DNS:${HTTPS_SERVER_NAME}`, 'keyUsage=digitalSignature,keyCertSign']
  const { key, certificate } = generateKeyAndCertificate(`CN=${HTTPS_SERVER_NAME}`, extensions)
  const identity = parseIdentity(`${key}\n${certificate}`)!
  // Remove the copy first: an operator who deletes both files wants a new identity, not the old one back.
  rmSync(paths.identityCopy, { recursive: true, force: true })
  writeIdentity(paths, identity)
  writeRecoveryCopy(paths.identityCopy, formatIdentityPem(identity))
  return identity
}

function writeIdentity(paths: InstallPaths, { key, certificate }: ServerTlsIdentity): void {
  replaceFile(paths.identityKey, key, 0o600)
  // Write the certificate last, so that an interrupted first start is followed by a new pair.
  replaceFile(paths.identityCertificate, certificate)
}
