import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import type { Socket } from 'node:net'
import { PROBLEM_CONTENT_TYPE } from '../model/messages/problem.ts'
import { readBodyText } from '../platform/net/body.ts'
import { connectTls, getPeerFingerprint, type TlsConnectOptions } from '../platform/net/tls-connect.ts'
import { formatSiUnits } from '../text/format/units.ts'

/** How the connections are made. */
export interface PinnedClientOptions extends TlsConnectOptions {
  /** How many connections to a server are kept for further questions; 0: each question has its own. */
  readonly maxKeepAliveSockets: number
}

export interface PinnedRequest {
  readonly host: string
  readonly port: number
  readonly path: string
  /** JSON; it is a POST then, and a GET without. */
  readonly body?: string | undefined
  /**
   * Certificates are self-made: who asks says whether this one (its SHA-256) is the server's. Throws a
   * sentence if not; nothing is sent then.
   */
  readonly verifyCertificate: (fingerprint: string | undefined, socket: Socket) => void
  /** The certificate was taken, and the question is being sent. */
  readonly onConnected?: () => void
  /**
   * The server says that it is at work on the answer (102). Called once: one that says so for ever holds up
   * nobody.
   */
  readonly onProcessing?: () => void
}

export interface PendingResponse {
  /** Settles with the head of the answer; what its body ends with is the reader's. */
  readonly response: Promise<IncomingMessage>
  /** Ends it all with this, also while the body comes. */
  readonly abort: (reason: Error) => void
}

/** Asks servers over HTTPS that are known by their certificates (see `judge`), and by nothing else. */
export class PinnedHttpsClient {
  private readonly agent: Agent

  constructor(options: PinnedClientOptions) {
    this.agent = new HandshakeFirstAgent(options)
  }

  request({
    host,
    port,
    path,
    body,
    verifyCertificate,
    onConnected,
    onProcessing,
  }: PinnedRequest): PendingResponse {
    const contentHeaders = {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(body ?? ''),
    }
    const headers = { accept: PROBLEM_CONTENT_TYPE, ...(body === undefined ? {} : contentHeaders) }
    const target = { host, port, path, agent: this.agent, headers }
    const outgoing = request({ ...target, method: body === undefined ? 'GET' : 'POST' })
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
    const abort = (reason: Error) => {
      // Here too: a call that has no connection yet tells of its end only once it gets one.
      reject(reason)
      incoming?.destroy(reason)
      outgoing.destroy(reason)
    }
    let incoming: IncomingMessage | undefined
    outgoing.on('error', reject)
    outgoing.once('socket', (socket) => {
      try {
        verifyCertificate(getPeerFingerprint(socket), socket)
      } catch (error) {
        return abort(error as Error)
      }
      onConnected?.()
    })
    outgoing.once('information', () => onProcessing?.())
    outgoing.on('response', (response) => {
      incoming = response
      resolve(response)
    })
    outgoing.end(body)
    return { response: promise, abort: abort }
  }

  close(): void {
    this.agent.destroy()
  }
}

/**
 * All of an answer. Rejects with one sentence, which begins with `who`, if it is larger than so many bytes.
 */
export async function readResponseBody(
  response: IncomingMessage,
  maxBytes: number,
  peerName: string,
): Promise<string> {
  const text = await readBodyText(response, maxBytes)
  if (text === undefined)
    throw new Error(`the response from ${peerName} exceeds ${formatSiUnits(maxBytes, 'B')}`)
  return text
}

/**
 * Gives out only connections whose handshake is over, so that the certificate is judged before anything is
 * sent.
 */
class HandshakeFirstAgent extends Agent {
  private readonly options: PinnedClientOptions

  constructor(options: PinnedClientOptions) {
    // No TLS resumption: a resumed session would not show the certificate again.
    super({
      keepAlive: options.maxKeepAliveSockets > 0,
      maxCachedSessions: 0,
      ...(options.maxKeepAliveSockets > 0 ? { maxSockets: options.maxKeepAliveSockets } : {}),
    })
    this.options = options
  }

  override createConnection(
    { host, port }: { host?: string | null; port?: number | string | null },
    done?: (error: Error | null, socket: Socket) => void,
  ): undefined {
    connectTls({ host: host!, port: Number(port) }, this.options).then(
      (socket) => done?.(null, socket),
      (error: Error) => done?.(error, undefined as never),
    )
  }
}
