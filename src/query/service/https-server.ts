import type { RequestListener } from 'node:http'
import { HttpsServer, type HttpsServerOptions } from '../../http/https-server.ts'
import { SHOW_PORT } from '../../model/protocol/local-api.ts'

/** A question of the REST API, also of a version that is not there, goes to `rest`; the others do not. */
export const routeByPath =
  (listener: RequestListener, rest: RequestListener): RequestListener =>
  (call, response) =>
    (call.url?.startsWith('/api/') ? rest : listener)(call, response)

/**
 * netqd's port: the same questions as on its socket, from the nodes, and over the REST API.
 * @param listener of the nodes
 * @param rest of the REST API
 */
export function createQueryHttpsServer(
  { paths, address, log }: Pick<HttpsServerOptions, 'paths' | 'address' | 'log'>,
  listener: RequestListener,
  rest: RequestListener,
): HttpsServer {
  return new HttpsServer({ paths, address, log, port: SHOW_PORT, listener: routeByPath(listener, rest) })
}
