import type { Socket } from 'node:net'
import { HTTPS_CERT_SUBJECT } from '../../../cluster/definitions/connection-stats.ts'
import { errorMessage } from '../../platform/log.ts'
import { getPeerFingerprint, getPeerIssuerFingerprint } from '../../platform/net/tls-connect.ts'
import { shortenFingerprint } from '../../text/net/fingerprint.ts'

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
