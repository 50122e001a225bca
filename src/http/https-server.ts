import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { createServer, type Server } from 'node:https'
import type { Duplex } from 'node:stream'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../model/messages/problem.ts'
import { readFileIfExists } from '../platform/files.ts'
import type { Log } from '../platform/log.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import type { Paths } from '../platform/paths.ts'
import {
  limitConnections,
  logThrottledClients,
  SLOW_REQUEST_CHECK_INTERVAL_MS,
} from './connection-limiter.ts'

/** How often it is looked whether the certificate is there, or another one, in milliseconds. */
const LOOK_MS = 1000
/** Everybody on the network may ask; a question that comes in more slowly is not taken (ms). */
const PLACES = {
  maxConnections: 256,
  maxConnectionsPerClient: 48,
  connectsPerClientPerSecond: 50,
  anonymousConnectsPerSecond: 200,
  requestsPerSecond: 300,
}
const QUESTION_MS = 5000
/** In milliseconds: so long somebody may take to read an answer, and to read why there is none. */
const [STALL_MS, TELL_MS] = [60_000, 1000]

export interface HttpsServerOptions {
  readonly paths: Paths
  /** Undefined: every address of this machine. */
  readonly address: string | undefined
  readonly port: number
  readonly listener: RequestListener
  readonly log: Log
}

/**
 * A port of a telemetry server to which everybody on the network may connect: HTTPS, with the certificate
 * that cts-auth makes for it at its first start (server/pki/service-certificates.ts).
 */
export class HttpsServer {
  private readonly parts: HttpsServerOptions
  private server: Server | undefined
  private shown: string | undefined

  constructor(parts: HttpsServerOptions) {
    this.parts = parts
  }

  /**
   * Opens it, or shows another certificate, if it is time to.
   * @returns after how many milliseconds to look again
   */
  async reloadCertificate(): Promise<number> {
    // Not by its time: that goes in ticks of some milliseconds, and `cp -p` brings any time along.
    const pem = readFileIfExists(this.parts.paths.httpsCertificate)
    if (pem === undefined || pem === this.shown) return LOOK_MS
    const pair = { key: pem, cert: pem }
    if (this.server) this.server.setSecureContext(pair)
    else this.server = await this.open(pair)
    this.shown = pem
    return LOOK_MS
  }

  async close(): Promise<void> {
    if (!this.server) return
    this.server.close()
    this.server.closeAllConnections()
    await once(this.server, 'close')
  }

  private async open(pair: { key: string; cert: string }): Promise<Server> {
    const server = createServer(
      {
        ...pair,
        requestTimeout: QUESTION_MS,
        handshakeTimeout: QUESTION_MS,
        connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS,
      },
      this.parts.listener,
    )
    server.on('clientError', refuse)
    limitConnections(server, PLACES)
    logThrottledClients(server, `port ${this.parts.port}`, this.parts.log, (ip) => {
      // Where cts-auth does not answer, the log has it all the same.
      callDaemon(this.parts.paths.ctsAuthSocket, '/v1/crowded', { ip }).catch(() => {})
    })
    server.setTimeout(STALL_MS)
    server.listen({ host: this.parts.address ?? '0.0.0.0', port: this.parts.port })
    await once(server, 'listening')
    return server
  }
}

/** What each fault of a call that is not even HTTP is answered with; all else is 400. */
const FAULTS: Readonly<Record<string, [status: number, code: string, detail: string]>> = {
  HPE_HEADER_OVERFLOW: [431, 'too-large', 'The request headers exceed 16 KB.'],
  ERR_HTTP_REQUEST_TIMEOUT: [408, 'too-slow', `The request was not received within ${QUESTION_MS / 1000} s.`],
}

/** Answers whoever cannot be understood, and hangs up. */
function refuse({ code = '' }: NodeJS.ErrnoException, socket: Duplex): void {
  if (!socket.writable) {
    socket.destroy()
    return
  }
  const problem = createProblem(...(FAULTS[code] ?? [400, 'not-http', 'Malformed HTTP request.']))
  const body = `${JSON.stringify(problem)}\n`
  const head = [
    `HTTP/1.1 ${problem.status} ${problem.title}`,
    `Content-Type: ${PROBLEM_CONTENT_TYPE}`,
    `Content-Length: ${body.length}`,
    'Connection: close',
  ]
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`)
  // Who goes on sending would keep the connection for as long as that.
  setTimeout(() => socket.destroy(), TELL_MS).unref()
}
