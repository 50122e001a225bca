import { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls'
import { connectInVrf } from '../native/vrf.ts'

/** How a TLS connection is made. */
export interface TlsConnectOptions {
  /** What the server is shown of who asks; nothing if left out. */
  readonly identity?: { readonly key: string; readonly certificate: string }
  /** From where; the system chooses if left out. */
  readonly localAddress?: string
  /** The VRF in which the servers are; the default one if left out. */
  readonly vrf?: string | undefined
  /** How long a connection may take, its handshake with it, in milliseconds. */
  readonly connectMs: number
  /** How long the handshake may take after that, where it is to have a time of its own; milliseconds. */
  readonly handshakeMs?: number
}

/**
 * A TLS connection whose handshake is over. Certificates are self-made: whoever asks has to judge the one
 * that was shown before anything is sent. Rejects with a sentence, or with what the system says.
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
    secureContext: getSecureContext(identity),
    rejectUnauthorized: false,
  })
  if (handshakeMs === undefined) return waitForEvent(socket, 'secureConnect', deadline, connectMs)
  if (!vrfSocket) await waitForEvent(socket, 'connect', deadline, connectMs)
  return waitForEvent(socket, 'secureConnect', performance.now() + handshakeMs, handshakeMs)
}

const contexts = new WeakMap<object, SecureContext>()
const NO_IDENTITY = {}

/** Made once: it is most of what a connection costs that is refused, and those come 15 times a second. */
function getSecureContext(identity: TlsConnectOptions['identity']): SecureContext {
  const credentials = identity && { key: identity.key, cert: identity.certificate }
  const context = contexts.get(identity ?? NO_IDENTITY) ?? createSecureContext(credentials)
  contexts.set(identity ?? NO_IDENTITY, context)
  return context
}

const fingerprints = new WeakMap<Socket, string | undefined>()

/**
 * The SHA-256 of the certificate that was shown on a TLS connection; undefined: none was. It is read once:
 * to read it for each question was 3 % of all that cts-auth does (measured).
 */
export function getPeerFingerprint(socket: Socket): string | undefined {
  const fingerprint = fingerprints.get(socket) ?? (socket as TLSSocket).getPeerCertificate().fingerprint256
  fingerprints.set(socket, fingerprint)
  return fingerprint
}

/**
 * The SHA-256 of the certificate that has signed the one shown on a TLS connection, and came with it;
 * undefined: there is no such, or what was shown has another subject.
 */
export function getPeerIssuerFingerprint(socket: Socket, subject: string): string | undefined {
  const peerCertificate = (socket as TLSSocket).getPeerCertificate(true)
  try {
    const leaf = new X509Certificate(peerCertificate.raw)
    const issuer = new X509Certificate(peerCertificate.issuerCertificate.raw)
    const isSigned = leaf.subject === subject && leaf.checkIssued(issuer) && leaf.verify(issuer.publicKey)
    return isSigned ? issuer.fingerprint256 : undefined
  } catch {
    // Of a certificate that is none at all there is nothing more to say.
    return undefined
  }
}

/** The socket once it is so far; it is ended where it is not by `end`, which is `ms` after the beginning. */
function waitForEvent<S extends Socket>(
  socket: S,
  event: 'connect' | 'secureConnect',
  deadline: number,
  timeoutMs: number,
): Promise<S> {
  return new Promise((resolve, reject) => {
    const message = `connection timed out after ${timeoutMs / 1000} s`
    const onTimeout = () => socket.destroy(Object.assign(new Error(message), { code: 'ETIMEDOUT' }))
    const timer = setTimeout(onTimeout, Math.max(0, deadline - performance.now()))
    // Stays: what goes wrong later is told by whoever uses the connection, and must not end the process
    // before.
    socket.on('error', reject)
    socket.once('close', () => {
      clearTimeout(timer)
      reject(Object.assign(new Error('the connection was closed during setup'), { code: 'ECONNRESET' }))
    })
    socket.once(event, () => {
      clearTimeout(timer)
      resolve(socket)
    })
  })
}
