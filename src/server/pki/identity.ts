import { createPrivateKey, X509Certificate } from 'node:crypto'
import { lstatSync, rmSync } from 'node:fs'
import { quarantineFile, readIfRegularFile, replaceFile, writeRecoveryCopy } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { generateKeyPair } from './x509.ts'

/** What every server is called in its certificates, whatever its address is. */
export const CERTIFICATE_COMMON_NAME = 'netq-telemetry-server'

/** Who this server is to the others: a key and a self-signed certificate, made at its first start. */
export interface ServerIdentity {
  readonly key: string
  readonly certificate: string
  /** SHA-256 of the certificate, as operators compare it: AB:CD:... */
  readonly fingerprint: string
  /** It was made just now: nobody knows this server by it yet. */
  readonly isNew?: true
}

/**
 * The others know this server by its certificate (its SHA-256), and one that is made again of the same key is
 * another one. So both files have a copy, in another folder, from which they are mended. Throws one sentence
 * if they are damaged and there is none.
 * @param warn is told what was mended
 */
export function loadIdentity(paths: Paths, warn: (message: string) => void = () => {}): ServerIdentity {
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
  // With the key alone a first start was interrupted, or the certificate is lost: nothing brings it back.
  if (!existing.includes(paths.identityCertificate)) return { ...createIdentity(paths), isNew: true }
  throw new Error(
    `this server's identity is corrupt: ${paths.identityKey} and ${paths.identityCertificate} are missing, unreadable or do not match. Nothing was changed. Restore both files. Alternatively, remove both, restart cts-auth, and run netq config ts add server on this server with the cluster's server list; it prints the command to run on a peer`,
  )
}

/** The identity in the text of both files; undefined if it has none, or what is no pair. */
function parseIdentity(text: string): ServerIdentity | undefined {
  const pemBlock = (label: string) =>
    new RegExp(`-----BEGIN ${label}-----[^-]+-----END ${label}-----\n`).exec(text)?.[0] ?? ''
  const [key, certificate] = [pemBlock('(?:EC )?PRIVATE KEY'), pemBlock('CERTIFICATE')]
  try {
    const x509 = new X509Certificate(certificate)
    if (!x509.checkPrivateKey(createPrivateKey(key))) return undefined
    return { key, certificate, fingerprint: x509.fingerprint256 }
  } catch {
    return undefined
  }
}

/** Its key and its certificate as one text. */
export const formatIdentityPem = ({ key, certificate }: ServerIdentity) => key + certificate

function createIdentity(paths: Paths): ServerIdentity {
  const extensions = [
    `subjectAltName=DNS:${CERTIFICATE_COMMON_NAME}`,
    'keyUsage=digitalSignature,keyCertSign',
  ]
  const { key, certificate } = generateKeyPair(`CN=${CERTIFICATE_COMMON_NAME}`, extensions)
  const identity = parseIdentity(`${key}\n${certificate}`)!
  // First: whoever removes both files wants another identity, not that of before.
  rmSync(paths.identityCopy, { recursive: true, force: true })
  writeIdentity(paths, identity)
  writeRecoveryCopy(paths.identityCopy, formatIdentityPem(identity))
  return identity
}

function writeIdentity(paths: Paths, { key, certificate }: ServerIdentity): void {
  replaceFile(paths.identityKey, key, 0o600)
  // The certificate appears last: an interrupted first start makes a new pair, and keeps no half.
  replaceFile(paths.identityCertificate, certificate)
}
