import { type IncomingMessage, request, type ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { EXIT_HEADER } from '../model/protocol/local-api.ts'
import type { Paths } from '../platform/paths.ts'

/** As long as netqd may work on an answer about the past, in milliseconds. */
const QUERY_TIMEOUT_MS = 60_000
/** What a browser is told of an answer; the rest is between netqd and this process. */
const FORWARDED_HEADERS = ['content-type', 'cache-control', 'retry-after', EXIT_HEADER]

/**
 * Has this server's netqd answer a question of the REST API, on its socket, and hands the answer on as it
 * comes. Rejects with a sentence if it does not answer, or not to the end.
 * @param user whose turn it is; netqd takes the word of who asks there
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
    // Who asked has hung up: nobody works on it for nothing.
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
