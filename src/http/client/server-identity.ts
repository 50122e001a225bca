import type { Socket } from 'node:net'
import { errorMessage } from '../../base/platform/log.ts'
import { getPeerFingerprint, getPeerIssuerFingerprint } from '../../base/platform/net/tls-connect.ts'
import { shortenFingerprint } from '../../base/text/net/fingerprint.ts'
import { HTTPS_CERT_SUBJECT } from '../../protocol/cluster/connection-stats.ts'

const identities = new WeakMap<Socket, string | undefined>()

/** Returns the fingerprint of the server identity behind a connection to port 9002. */
export function getServerIdentity(socket: Socket): string | undefined {
  if (!identities.has(socket))
    identities.set(socket, getPeerIssuerFingerprint(socket, HTTPS_CERT_SUBJECT) ?? getPeerFingerprint(socket))
  return identities.get(socket)
}

export class IdentityMismatchError extends Error {}

/** Returns a CertificateVerifier that accepts only certificates of the server with this identity. */
export const requireServerIdentity = (pin: string) => (_leaf: string | undefined, socket: Socket) => {
  const identity = getServerIdentity(socket)
  if (identity !== pin)
    throw new IdentityMismatchError(`its fingerprint is ${shortenFingerprint(identity ?? 'missing')}`)
}

export const describeConnectionError = (error: unknown): string =>
  (error as NodeJS.ErrnoException).code === 'ECONNREFUSED' ? 'connection refused' : errorMessage(error)
