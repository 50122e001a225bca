import { X509Certificate } from 'node:crypto'
import { chmodSync, existsSync, statSync } from 'node:fs'
import { HTTPS_CERT_SUBJECT } from '../../model/cluster/connections.ts'
import { readServiceAccount } from '../../platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../platform/files.ts'
import { errorMessage } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import { type Identity, pemOf, SERVER_NAME } from './identity.ts'
import { isSignedBy, signedBy } from './issue.ts'

const EXTENSIONS = [`subjectAltName=DNS:${SERVER_NAME}`, 'extendedKeyUsage=serverAuth']

/**
 * Makes the key and the certificate that netqd and the console show (issue.ts), unless there are such of
 * this identity. They are one file, which the services' group may read.
 *
 * A server that comes from build f0105f5 goes on showing its identity, until an operator removes that file:
 * nodes of that version know it by nothing else. Call it before `ensureStoreCertificate`.
 * @param tell is told what was damaged, what could not be made, and that the services hold the identity
 * @returns the SHA-256 of the certificate, as a browser shows it; undefined: it could not be written
 */
export function ensureDoorCertificate(
  paths: Paths,
  identity: Identity,
  tell: (sentence: string) => void = () => {},
): string | undefined {
  let pem = readIfRegularFile(paths.httpsCertificate) ?? ''
  try {
    if (pem !== pemOf(identity) && !isSignedBy({ key: pem, chain: pem }, identity, HTTPS_CERT_SUBJECT)) {
      pem = isOfFirstVersion(paths) ? pemOf(identity) : made(paths, identity)
      quarantineIfDirectory(paths.httpsCertificate, tell)
      const account = readServiceAccount(paths)
      replaceFile(paths.httpsCertificate, pem, 0o640, account && { uid: 0, gid: account.gid })
    }
    chmodSync(paths.identityKey, 0o600)
  } catch (error) {
    // The cluster needs its control more than its questions.
    tell(`netqd and the console have no certificate until cts-auth is restarted: ${errorMessage(error)}`)
    return undefined
  }
  if (pem === pemOf(identity))
    tell(
      'netqd and the console hold the key of this server, as nodes of build f0105f5 know no other. ' +
        `Once all nodes are upgraded, remove ${paths.httpsCertificate} and restart cts-auth, netqd and netq-gui`,
    )
  return new X509Certificate(pem).fingerprint256
}

/**
 * That version let the services read the key, and signed nothing with it. A careless mode alone is no sign.
 */
function isOfFirstVersion({ identityKey, httpsCertificate, storeCertificate }: Paths): boolean {
  return (
    (statSync(identityKey).mode & 0o040) !== 0 &&
    !existsSync(httpsCertificate) &&
    !existsSync(storeCertificate)
  )
}

function made(paths: Paths, identity: Identity): string {
  const { key, chain } = signedBy(paths, identity, HTTPS_CERT_SUBJECT, EXTENSIONS)
  return key + chain
}
