import { X509Certificate } from 'node:crypto'
import { chmodSync, statSync } from 'node:fs'
import { DOOR_SUBJECT } from '../../model/connections.ts'
import { putFolderAside, readIfFile, replaceFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { type Identity, pemOf, SERVER_NAME } from './identity.ts'
import { isSignedBy, signedBy } from './signed.ts'

const EXTENSIONS = [`subjectAltName=DNS:${SERVER_NAME}`, 'extendedKeyUsage=serverAuth']

/**
 * Makes the key and the certificate that netqd and the console show (signed.ts), unless there are such of
 * this identity. They are one file, which the group of cts-auth may read.
 *
 * A server that comes from version 0.1.0 goes on showing its identity, until an operator removes that file:
 * nodes of that version know it by nothing else.
 * @param tell is told what was damaged and is rewritten, and that the services hold the identity
 * @returns the SHA-256 of the certificate, as a browser shows it
 */
export function ensureDoorCertificate(
  paths: Paths,
  identity: Identity,
  tell: (sentence: string) => void = () => {},
): string {
  const there = readIfFile(paths.door) ?? ''
  // That version let the services' group read it.
  const wasShared = (statSync(paths.identityKey).mode & 0o077) !== 0
  let pem = there
  if (there !== pemOf(identity) && !isSignedBy({ key: there, chain: there }, identity, DOOR_SUBJECT)) {
    pem = wasShared ? pemOf(identity) : made(paths, identity)
    putFolderAside(paths.door, tell)
    replaceFile(paths.door, pem, 0o640)
  }
  if (wasShared) chmodSync(paths.identityKey, 0o600)
  if (pem === pemOf(identity))
    tell(
      `netqd and the console hold the key of this server, as nodes of version 0.1.0 know no other. Once all nodes are upgraded, remove ${paths.door} and restart cts-auth`,
    )
  return new X509Certificate(pem).fingerprint256
}

function made(paths: Paths, identity: Identity): string {
  const { key, chain } = signedBy(paths, identity, DOOR_SUBJECT, EXTENSIONS)
  return key + chain
}
