import { type IncomingMessage, request, type ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { EXIT_HEADER } from '../model/protocol/local-api.ts'
import type { Paths } from '../platform/paths.ts'

/** Matches the time that netqd allows for a history query. */
const QUERY_TIMEOUT_MS = 60_000
/** Only these response headers are passed on to the browser. */
const FORWARDED_HEADERS = ['content-type', 'cache-control', 'retry-after', EXIT_HEADER]

/**
 * Forwards a REST request to the local netqd over its unix socket, and streams the response back. Rejects if
 * netqd does not respond or the response is interrupted.
 * @param user identifies the client for fair queuing; netqd trusts the identity given on this socket
 */
export async function proxyToNetqd(
  paths: Paths,
  user: string,
  incoming: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const headers = { authorization: `Bearer ${encodeURIComponent(user)}` }
  const upstream = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = {
      socketPath: paths.netqdSocket,
      path: incoming.url ?? '/',
      agent: false,
      timeout: QUERY_TIMEOUT_MS,
    }
    const outgoing = request({ ...options, headers }, resolve)
    outgoing.on('timeout', () => outgoing.destroy())
    outgoing.on('error', () =>
      reject(new Error('netqd is not responding on this server; try another server')),
    )
    // Cancel the query if the client disconnects.
    response.once('close', () => outgoing.destroy())
    outgoing.end()
  })
  for (const name of FORWARDED_HEADERS) {
    const value = upstream.headers[name]
    if (value !== undefined) response.setHeader(name, value)
  }
  response.statusCode = upstream.statusCode ?? 502
  await pipeline(upstream, response)
}
