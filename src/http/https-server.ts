import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { createServer, type Server } from 'node:https'
import type { Duplex } from 'node:stream'
import { FileWatcher } from '../base/platform/daemon/file-watcher.ts'
import type { Standby } from '../base/platform/daemon/standby.ts'
import type { Trigger } from '../base/platform/daemon/trigger.ts'
import type { Logger } from '../base/platform/log.ts'
import { listenOnServerAddress, type ServerAddresses } from '../base/platform/net/server-addresses.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { reportThrottledRoute } from '../protocol/access/routes.ts'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../protocol/messages/problem.ts'
import { callRoute } from './client/call-route.ts'
import {
  limitConnections,
  logThrottledClients,
  SLOW_REQUEST_CHECK_INTERVAL_MS,
} from './connection-limiter.ts'
import { HttpsCertificates } from './https-certificates.ts'

const CONNECTION_LIMITS = {
  maxConnections: 256,
  maxConnectionsPerClient: 48,
  connectsPerClientPerSecond: 50,
  anonymousConnectsPerSecond: 200,
  requestsPerSecond: 300,
}
const REQUEST_TIMEOUT_MS = 5000
/** Time allowed to read a response, and to read the reply to a malformed request. */
const IDLE_SOCKET_TIMEOUT_MS = 60_000
const ERROR_LINGER_MS = 1000

export interface HttpsServerOptions extends ServerAddresses {
  readonly paths: InstallPaths
  readonly port: number
  /** True if nodes connect to this port. They accept only the certificate that they have pinned. */
  readonly servesNodes?: boolean
  readonly listener: RequestListener
  readonly log: Logger
  /** Keeps the port open while the daemon is on standby. */
  readonly standby?: Pick<Standby, 'listen'>
}

/**
 * A public, connection-limited HTTPS port of a telemetry server. It uses the certificates that cts-auth
 * provides (see https-certificates.ts).
 */
export class HttpsServer {
  /** Fires when `reloadCertificate` has work. */
  readonly certificateFiles: Trigger
  private readonly options: HttpsServerOptions
  private readonly certificates: HttpsCertificates
  private server: Server | undefined
  private currentPem: string | undefined

  constructor(options: HttpsServerOptions) {
    const { httpsCertificate, generatedCertificate, installedCertificate } = options.paths
    this.options = options
    this.certificateFiles = new FileWatcher(httpsCertificate, generatedCertificate, installedCertificate)
    this.certificates = new HttpsCertificates(options.paths, options.servesNodes === true, options.log)
  }

  /**
   * Starts listening once a certificate file exists, and switches certificates when the files change.
   * @returns the delay in ms until the next call
   */
  async reloadCertificate(): Promise<number> {
    const pem = this.certificates.reload()
    if (pem === undefined || pem === this.currentPem) return Infinity
    const keyPair = { key: pem, cert: pem }
    if (this.server) this.server.setSecureContext(keyPair)
    else this.server = await this.open(keyPair)
    this.currentPem = pem
    return Infinity
  }

  get isListening(): boolean {
    return this.server !== undefined
  }

  async close(): Promise<void> {
    if (!this.server) return
    this.server.close()
    this.server.closeAllConnections()
    await once(this.server, 'close')
  }

  private async open(keyPair: { key: string; cert: string }): Promise<Server> {
    const server = createServer(
      {
        ...keyPair,
        ...this.certificates.buildSelectionOptions(),
        requestTimeout: REQUEST_TIMEOUT_MS,
        handshakeTimeout: REQUEST_TIMEOUT_MS,
        connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS,
      },
      this.options.listener,
    )
    server.on('clientError', handleClientError)
    limitConnections(server, CONNECTION_LIMITS)
    logThrottledClients(server, `port ${this.options.port}`, this.options.log, (ip) => {
      // Best effort: the client has already been logged.
      callRoute(this.options.paths.ctsAuthSocket, reportThrottledRoute, { ip }).catch(() => {})
    })
    server.setTimeout(IDLE_SOCKET_TIMEOUT_MS)
    const { port, standby } = this.options
    const bind = () =>
      listenOnServerAddress(this.options, (host) => once(server.listen({ host, port }), 'listening'))
    await (standby ? standby.listen(server, bind, 'https') : bind())
    return server
  }
}

/** Responses by HTTP parser error code. Any other parser error gets 400. */
const CLIENT_ERROR_PROBLEMS: Readonly<Record<string, [status: number, code: string, detail: string]>> = {
  HPE_HEADER_OVERFLOW: [431, 'too-large', 'The request headers exceed 16 KB.'],
  ERR_HTTP_REQUEST_TIMEOUT: [
    408,
    'too-slow',
    `The request was not received within ${REQUEST_TIMEOUT_MS / 1000} s.`,
  ],
}

/** Replies to a request that could not be parsed, then closes the connection. */
function handleClientError({ code = '' }: NodeJS.ErrnoException, socket: Duplex): void {
  if (!socket.writable) {
    socket.destroy()
    return
  }
  const problem = createProblem(
    ...(CLIENT_ERROR_PROBLEMS[code] ?? [400, 'not-http', 'Malformed HTTP request.']),
  )
  const body = `${JSON.stringify(problem)}\n`
  const head = [
    `HTTP/1.1 ${problem.status} ${problem.title}`,
    `Content-Type: ${PROBLEM_CONTENT_TYPE}`,
    `Content-Length: ${body.length}`,
    'Connection: close',
  ]
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`)
  // A client that keeps sending would otherwise hold the connection open.
  setTimeout(() => socket.destroy(), ERROR_LINGER_MS).unref()
}
