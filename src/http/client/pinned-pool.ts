import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import type { Socket } from 'node:net'
import { PROBLEM_CONTENT_TYPE } from '../../contracts/messages/problem.ts'
import { readBodyText } from '../../platform/net/body.ts'
import { connectTls, getPeerFingerprint, type TlsConnectOptions } from '../../platform/net/tls-connect.ts'
import { formatSiUnits } from '../../text/format/units.ts'

export interface PinnedClientOptions extends TlsConnectOptions {
  /** Connections kept open per server. With 0, each request uses a new connection. */
  readonly maxKeepAliveSockets: number
}

export interface PinnedRequest {
  readonly host: string
  readonly port: number
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  /** JSON body. The method is POST with a body, and GET without. */
  readonly body?: string | undefined
  /** Checks the SHA-256 of the server's self-signed certificate. If it throws, nothing is sent. */
  readonly verifyCertificate: (fingerprint: string | undefined, socket: Socket) => void
  /** Called once the certificate has been accepted and the request is being sent. */
  readonly onConnected?: () => void
  /** Called for the first `102 Processing` only, so that a server cannot extend a deadline forever. */
  readonly onProcessing?: () => void
}

export interface PendingResponse {
  /** Resolves when the response headers arrive. Errors in the body are reported to its reader. */
  readonly response: Promise<IncomingMessage>
  /** Aborts the request at any stage, including while the body is being read. */
  readonly abort: (reason: Error) => void
}

/** HTTPS client that authenticates servers solely by pinned certificate (see `verifyCertificate`). */
export class PinnedHttpsClient {
  private readonly agent: Agent

  constructor(options: PinnedClientOptions) {
    this.agent = new HandshakeFirstAgent(options)
  }

  request(options: PinnedRequest): PendingResponse {
    const { host, port, path, body, verifyCertificate, onConnected, onProcessing } = options
    const contentHeaders = {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(body ?? ''),
    }
    const headers = {
      ...options.headers,
      accept: PROBLEM_CONTENT_TYPE,
      ...(body === undefined ? {} : contentHeaders),
    }
    const target = { host, port, path, agent: this.agent, headers }
    const outgoing = request({ ...target, method: body === undefined ? 'GET' : 'POST' })
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
    const abort = (reason: Error) => {
      // Reject here as well: a request without a connection emits its error only after it gets one.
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
    // The caller takes the connection over, as `response.socket`.
    if (options.headers?.upgrade !== undefined) outgoing.on('upgrade', resolve)
    outgoing.end(body)
    return { response: promise, abort }
  }

  close(): void {
    this.agent.destroy()
  }
}

/** Reads the whole response body. Rejects if it exceeds `maxBytes`. */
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

/** Hands out a connection only after the TLS handshake, so nothing is sent before verification. */
class HandshakeFirstAgent extends Agent {
  private readonly connectOptions: PinnedClientOptions

  constructor(options: PinnedClientOptions) {
    // Disable TLS resumption, because a resumed session does not present the certificate again.
    super({
      keepAlive: options.maxKeepAliveSockets > 0,
      maxCachedSessions: 0,
      ...(options.maxKeepAliveSockets > 0 ? { maxSockets: options.maxKeepAliveSockets } : {}),
    })
    this.connectOptions = options
  }

  override createConnection(
    { host, port }: { host?: string | null; port?: number | string | null },
    done?: (error: Error | null, socket: Socket) => void,
  ): undefined {
    connectTls({ host: host!, port: Number(port) }, this.connectOptions).then(
      (socket) => done?.(null, socket),
      (error: Error) => done?.(error, undefined as never),
    )
  }
}
