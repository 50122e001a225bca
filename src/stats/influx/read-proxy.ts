import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { readBodyText } from '../../base/platform/net/body.ts'
import { sendToUnixSocket } from '../../http/client/unix-socket.ts'
import { isUnexpectedError, reportUnexpectedError } from '../../http/unexpected-error.ts'
import { REQUEST_TIMEOUT_MS } from './client.ts'
import type { InfluxEndpoint } from './credentials.ts'

const MAX_BODY_BYTES = 1 << 20
const MAX_CONNECTIONS = 64
/** The parameters that are forwarded in addition to `q`. */
const FORWARDED_PARAMS = ['db', 'rp', 'epoch', 'pretty', 'chunked', 'params', 'u', 'p'] as const

/**
 * Gives local clients such as Grafana authenticated, read-only access to the statistics. InfluxDB cannot be
 * exposed directly: `/debug` and the backup port need no credentials, and until an administrator exists any
 * client may create one.
 */
export class InfluxReadProxy {
  private readonly endpoint: InfluxEndpoint
  private readonly server: Server

  constructor(endpoint: InfluxEndpoint, log: Pick<Logger, 'error'>) {
    this.endpoint = endpoint
    this.server = createServer((request, response) => {
      this.handle(request, response).catch((error: unknown) =>
        isUnexpectedError(error)
          ? sendError(response, 500, reportUnexpectedError(error, log).detail)
          : sendError(response, 502, errorMessage(error)),
      )
    })
    this.server.maxConnections = MAX_CONNECTIONS
  }

  async open(host: string, port: number): Promise<void> {
    this.server.listen({ host, port })
    await once(this.server, 'listening')
  }

  async close(): Promise<void> {
    if (!this.server.listening) return
    this.server.close()
    this.server.closeAllConnections()
    await once(this.server, 'close')
  }

  private async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = URL.parse(request.url ?? '/', 'http://localhost')
    if (!url) return sendError(response, 400, 'invalid URL')
    const { pathname, searchParams } = url
    if (pathname === '/ping') return void response.writeHead(204, { 'x-influxdb-version': '1' }).end()
    if (pathname !== '/query') return sendError(response, 404, 'not found: only /query and /ping are served')
    const body = await readBodyText(request, MAX_BODY_BYTES)
    if (body === undefined) throw new Error('request body too large')
    const form = new URLSearchParams(body)
    const param = (name: string) => form.get(name) ?? searchParams.get(name)
    const query = param('q') ?? ''
    if (!/^\s*(SELECT|SHOW)\s/i.test(query))
      return sendError(response, 403, 'only SELECT and SHOW statements are allowed')
    const { authorization } = request.headers
    if (authorization === undefined && param('u') === null)
      return sendError(
        response,
        401,
        'authentication required: see docs/guides/statistics.md for the credentials',
      )
    const forwarded = new URLSearchParams({ q: query })
    for (const name of FORWARDED_PARAMS) {
      const value = param(name)
      if (value !== null) forwarded.set(name, value)
    }
    await this.forward(forwarded.toString(), response, {
      'content-type': 'application/x-www-form-urlencoded',
      accept: request.headers.accept ?? 'application/json',
      ...(authorization === undefined ? {} : { authorization }),
    })
  }

  /** A result can have any size, so it is relayed at the pace of the client and never held in memory. */
  private async forward(
    body: string,
    response: ServerResponse,
    headers: Record<string, string>,
  ): Promise<void> {
    const controller = new AbortController()
    // InfluxDB ends a query when its connection closes.
    response.once('close', () => controller.abort())
    const upstream = await sendToUnixSocket(this.endpoint.socket, {
      path: '/query',
      headers,
      body,
      signal: controller.signal,
      timeouts: { idleMs: REQUEST_TIMEOUT_MS },
    })
    const type = upstream.headers['content-type']
    response.writeHead(upstream.status, type === undefined ? {} : { 'content-type': type })
    // A client that stops reading would keep its connection slot.
    response.setTimeout(REQUEST_TIMEOUT_MS, () => response.destroy())
    // A failure closes the connection, so that the client cannot take a partial result for a whole one.
    await pipeline(upstream.body, response)
  }
}

function sendError(response: ServerResponse, status: number, error: string): void {
  if (response.headersSent) return
  response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify({ error })}\n`)
}
