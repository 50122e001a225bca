import { X509Certificate } from 'node:crypto'
import { chmodSync, existsSync, statSync } from 'node:fs'
import { HTTPS_CERT_SUBJECT } from '../../model/cluster/connections.ts'
import { readServiceAccount } from '../../platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../platform/files.ts'
import { errorMessage } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import { CERTIFICATE_COMMON_NAME, formatIdentityPem, type ServerIdentity } from './identity.ts'
import { isSignedBy, issueCertificate } from './issue.ts'

const EXTENSIONS = [`subjectAltName=DNS:${CERTIFICATE_COMMON_NAME}`, 'extendedKeyUsage=serverAuth']

/**
 * Makes the key and the certificate that netqd and the console show (issue.ts), unless there are such of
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
    warn(`netqd and the console have no certificate until cts-auth is restarted: ${errorMessage(error)}`)
    return undefined
  }
  if (pem === formatIdentityPem(identity))
    warn(
      'netqd and the console hold the key of this server, as nodes of build f0105f5 know no other. ' +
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
  const { key, chain } = issueCertificate(paths, identity, HTTPS_CERT_SUBJECT, EXTENSIONS)
  return key + chain
}
