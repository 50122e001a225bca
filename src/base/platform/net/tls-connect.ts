import { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls'
import { connectInVrf } from '../native/vrf.ts'

export interface TlsConnectOptions {
  /** Client certificate, if any. */
  readonly identity?: { readonly key: string; readonly certificate: string }
  /** Replaces the default context, which presents `identity`. */
  readonly secureContext?: SecureContext
  /** Source address; chosen by the system if omitted. */
  readonly localAddress?: string
  /** VRF through which the server is reached; the default VRF if omitted. */
  readonly vrf?: string | undefined
  /** Connect timeout. Includes the handshake unless `handshakeMs` is set. */
  readonly connectMs: number
  /** Separate timeout for the handshake. */
  readonly handshakeMs?: number
}

/**
 * Connects and completes the TLS handshake. Certificates are self-signed and not verified here: the caller
 * must check the peer certificate before it sends anything.
 */
export async function connectTls(
  target: { host: string; port: number },
  options: TlsConnectOptions,
): Promise<TLSSocket> {
  const { identity, localAddress, vrf, connectMs, handshakeMs } = options
  const deadline = performance.now() + connectMs
  const vrfSocket =
    vrf && (await waitForEvent(await connectInVrf(vrf, target), 'connect', deadline, connectMs))
  const source = localAddress === undefined ? {} : { localAddress }
  const socket = connect({
    ...(vrfSocket ? { socket: vrfSocket } : { ...target, ...source }),
    secureContext: options.secureContext ?? getSecureContext(identity),
    rejectUnauthorized: false,
  })
  if (handshakeMs === undefined) return waitForEvent(socket, 'secureConnect', deadline, connectMs)
  if (!vrfSocket) await waitForEvent(socket, 'connect', deadline, connectMs)
  return waitForEvent(socket, 'secureConnect', performance.now() + handshakeMs, handshakeMs)
}

const contexts = new WeakMap<object, SecureContext>()
const NO_IDENTITY = {}

/** Cached: creating a context dominates the cost of a refused connection, retried 15 times a second. */
function getSecureContext(identity: TlsConnectOptions['identity']): SecureContext {
  const credentials = identity && { key: identity.key, cert: identity.certificate }
  const context = contexts.get(identity ?? NO_IDENTITY) ?? createSecureContext(credentials)
  contexts.set(identity ?? NO_IDENTITY, context)
  return context
}

const fingerprints = new WeakMap<Socket, string | undefined>()

/** Returns the peer certificate's SHA-256. Cached: reading it per request costs cts-auth 3% of its CPU. */
export function getPeerFingerprint(socket: Socket): string | undefined {
  const fingerprint = fingerprints.get(socket) ?? (socket as TLSSocket).getPeerCertificate().fingerprint256
  fingerprints.set(socket, fingerprint)
  return fingerprint
}

/**
 * Returns the SHA-256 fingerprint of the presented certificate that signed the peer certificate. Returns
 * undefined if there is no valid issuer or the peer certificate has a different subject.
 */
export function getPeerIssuerFingerprint(socket: Socket, subject: string): string | undefined {
  const peerCertificate = (socket as TLSSocket).getPeerCertificate(true)
  try {
    const leaf = new X509Certificate(peerCertificate.raw)
    const issuer = new X509Certificate(peerCertificate.issuerCertificate.raw)
    const isSigned = leaf.subject === subject && leaf.checkIssued(issuer) && leaf.verify(issuer.publicKey)
    return isSigned ? issuer.fingerprint256 : undefined
  } catch {
    // The certificate is missing or malformed.
    return undefined
  }
}

/** Waits for a socket that has begun to connect. Destroys it if that takes too long. */
export const waitForConnection = (socket: Socket, timeoutMs: number): Promise<Socket> =>
  waitForEvent(socket, 'connect', performance.now() + timeoutMs, timeoutMs)

/** Destroys the socket if the event has not fired by `deadline`. `timeoutMs` is only for the message. */
function waitForEvent<S extends Socket>(
  socket: S,
  event: 'connect' | 'secureConnect',
  deadline: number,
  timeoutMs: number,
): Promise<S> {
  return new Promise((resolve, reject) => {
    const message = `connection timed out after ${timeoutMs / 1000} s`
    const onTimeout = () => socket.destroy(Object.assign(new Error(message), { code: 'ETIMEDOUT' }))
    let isDone = false
    // Timers run before I/O, so after a stall of this process the event may be waiting already.
    const timer = setTimeout(
      () => setImmediate(() => isDone || onTimeout()),
      Math.max(0, deadline - performance.now()),
    )
    // Never removed, so that an error before the caller attaches its own listener cannot crash the process.
    socket.on('error', reject)
    socket.once('close', () => {
      clearTimeout(timer)
      reject(Object.assign(new Error('the connection was closed during setup'), { code: 'ECONNRESET' }))
    })
    socket.once(event, () => {
      isDone = true
      clearTimeout(timer)
      resolve(socket)
    })
  })
}
