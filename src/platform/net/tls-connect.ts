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
  to: { host: string; port: number },
  way: TlsConnectOptions,
): Promise<TLSSocket> {
  const { identity, localAddress, vrf, connectMs, handshakeMs } = way
  const end = performance.now() + connectMs
  const below = vrf && (await inTime(await connectInVrf(vrf, to), 'connect', end, connectMs))
  const from = localAddress === undefined ? {} : { localAddress }
  const socket = connect({
    ...(below ? { socket: below } : { ...to, ...from }),
    secureContext: contextOf(identity),
    rejectUnauthorized: false,
  })
  if (handshakeMs === undefined) return inTime(socket, 'secureConnect', end, connectMs)
  if (!below) await inTime(socket, 'connect', end, connectMs)
  return inTime(socket, 'secureConnect', performance.now() + handshakeMs, handshakeMs)
}

const contexts = new WeakMap<object, SecureContext>()
const NOBODY = {}

/** Made once: it is most of what a connection costs that is refused, and those come 15 times a second. */
function contextOf(identity: TlsConnectOptions['identity']): SecureContext {
  const shown = identity && { key: identity.key, cert: identity.certificate }
  const context = contexts.get(identity ?? NOBODY) ?? createSecureContext(shown)
  contexts.set(identity ?? NOBODY, context)
  return context
}

const fingerprints = new WeakMap<Socket, string | undefined>()

/**
 * The SHA-256 of the certificate that was shown on a TLS connection; undefined: none was. It is read once:
 * to read it for each question was 3 % of all that cts-auth does (measured).
 */
export function getPeerFingerprint(socket: Socket): string | undefined {
  const shown = fingerprints.get(socket) ?? (socket as TLSSocket).getPeerCertificate().fingerprint256
  fingerprints.set(socket, shown)
  return shown
}

/**
 * The SHA-256 of the certificate that has signed the one shown on a TLS connection, and came with it;
 * undefined: there is no such, or what was shown has another subject.
 */
export function getPeerIssuerFingerprint(socket: Socket, subject: string): string | undefined {
  const shown = (socket as TLSSocket).getPeerCertificate(true)
  try {
    const own = new X509Certificate(shown.raw)
    const signer = new X509Certificate(shown.issuerCertificate.raw)
    const isSigned = own.subject === subject && own.checkIssued(signer) && own.verify(signer.publicKey)
    return isSigned ? signer.fingerprint256 : undefined
  } catch {
    // Of a certificate that is none at all there is nothing more to say.
    return undefined
  }
}

/** The socket once it is so far; it is ended where it is not by `end`, which is `ms` after the beginning. */
function inTime<S extends Socket>(
  socket: S,
  event: 'connect' | 'secureConnect',
  end: number,
  ms: number,
): Promise<S> {
  return new Promise((resolve, reject) => {
    const why = `connection timed out after ${ms / 1000} s`
    const late = () => socket.destroy(Object.assign(new Error(why), { code: 'ETIMEDOUT' }))
    const timer = setTimeout(late, Math.max(0, end - performance.now()))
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
