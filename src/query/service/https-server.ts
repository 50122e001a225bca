import type { RequestListener } from 'node:http'
import { HttpsServer, type HttpsServerOptions } from '../../http/https-server.ts'
import { QUERY_HTTPS_PORT } from '../../protocol/cluster/local-api.ts'
import { networkMetricsRoute, REST_ROOT } from '../../protocol/query/routes.ts'

/** Routes the metrics and all paths under /api/ to the REST listener, and the rest to RPC. */
export const routeByPath =
  (rpcListener: RequestListener, restListener: RequestListener): RequestListener =>
  (request, response) =>
    (request.url?.startsWith(REST_ROOT) || request.url?.split('?')[0] === networkMetricsRoute.path
      ? restListener
      : rpcListener)(request, response)

/** Creates netqd's HTTPS server, which serves queries from nodes (RPC) and the REST API. */
export function createQueryHttpsServer(
  options: Pick<HttpsServerOptions, 'paths' | 'address' | 'bindAddress' | 'log'>,
  rpcListener: RequestListener,
  restListener: RequestListener,
): HttpsServer {
  return new HttpsServer({
    ...options,
    port: QUERY_HTTPS_PORT,
    servesNodes: true,
    listener: routeByPath(rpcListener, restListener),
  })
}
