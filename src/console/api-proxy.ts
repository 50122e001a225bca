import type { IncomingMessage, ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import type { InstallPaths } from '../base/platform/paths.ts'
import { sendToUnixSocket } from '../http/client/unix-socket.ts'
import { EXIT_STATUS_HEADER, READ_ONLY_USER_PREFIX } from '../protocol/cluster/local-api.ts'
import { acceptsGzip } from './static-files.ts'

/** Exceeds the 55 s that netqd allows a queued query. */
const QUERY_TIMEOUT_MS = 60_000
/** Higher levels take twice the CPU time, and gain little on rows of JSON. */
const GZIP_LEVEL = 3
/** Only these response headers are passed on to the browser. */
const FORWARDED_HEADERS = ['content-type', 'cache-control', 'retry-after', EXIT_STATUS_HEADER]

/**
 * Forwards a REST request to the local netqd over its unix socket, and streams the response back. Rejects if
 * netqd does not respond or the response is interrupted.
 * netqd trusts the identity given on this socket, for fair queuing and for access to the audit log.
 */
export async function proxyToNetqd(
  paths: InstallPaths,
  { user, administers }: { readonly user: string; readonly administers: boolean },
  incoming: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // Cancel the query if the client disconnects.
  const controller = new AbortController()
  response.once('close', () => controller.abort())
  const upstream = await sendToUnixSocket(paths.netqdSocket, {
    path: incoming.url ?? '/',
    headers: {
      authorization: `Bearer ${administers ? '' : READ_ONLY_USER_PREFIX}${encodeURIComponent(user)}`,
    },
    timeouts: { idleMs: QUERY_TIMEOUT_MS },
    signal: controller.signal,
  }).catch((cause: unknown) => {
    throw new Error('netqd is not responding on this server; try another server', { cause })
  })
  for (const name of FORWARDED_HEADERS) {
    const value = upstream.headers[name]
    if (value !== undefined) response.setHeader(name, value)
  }
  response.statusCode = upstream.status
  response.setHeader('vary', 'accept-encoding')
  // Gzip would hold back the events of a stream. The bodies contain no credentials, so their compressed size
  // reveals none (BREACH), and the SameSite cookie keeps other sites from making requests to measure.
  const isJson = upstream.headers['content-type']?.startsWith('application/json') === true
  if (!isJson || !acceptsGzip(incoming.headers)) return pipeline(upstream.body, response)
  response.setHeader('content-encoding', 'gzip')
  await pipeline(upstream.body, createGzip({ level: GZIP_LEVEL }), response)
}
