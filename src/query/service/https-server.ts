import type { RequestListener } from 'node:http'
import { HttpsServer, type HttpsServerOptions } from '../../http/https-server.ts'
import { SHOW_PORT } from '../../model/protocol/local-api.ts'

/**
 * Sends every path under /api/, whatever its version, to the REST listener, and all others to the RPC
 * listener.
 */
export const routeByPath =
  (rpcListener: RequestListener, restListener: RequestListener): RequestListener =>
  (request, response) =>
    (request.url?.startsWith('/api/') ? restListener : rpcListener)(request, response)

/** Creates netqd's HTTPS server, which serves queries from nodes (RPC) and the REST API. */
export function createQueryHttpsServer(
  { paths, address, log }: Pick<HttpsServerOptions, 'paths' | 'address' | 'log'>,
  rpcListener: RequestListener,
  restListener: RequestListener,
): HttpsServer {
  return new HttpsServer({
    paths,
    address,
    log,
    port: SHOW_PORT,
    listener: routeByPath(rpcListener, restListener),
  })
}
