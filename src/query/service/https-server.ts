import type { RequestListener } from 'node:http'
import { HttpsServer, type HttpsServerOptions } from '../../http/https-server.ts'
import { SHOW_PORT } from '../../model/protocol/local-api.ts'

/** A question of the REST API, also of a version that is not there, goes to `rest`; the others do not. */
export const routeByPath =
  (rpcListener: RequestListener, restListener: RequestListener): RequestListener =>
  (request, response) =>
    (request.url?.startsWith('/api/') ? restListener : rpcListener)(request, response)

/**
 * netqd's port: the same questions as on its socket, from the nodes, and over the REST API.
 * @param rpcListener of the nodes
 * @param restListener of the REST API
 */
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
