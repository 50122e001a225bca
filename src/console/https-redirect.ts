import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { Standby } from '../base/platform/daemon/standby.ts'
import { listenOnServerAddress, type ServerAddresses } from '../base/platform/net/server-addresses.ts'
import { formatUrlHost } from '../base/text/net/endpoint.ts'
import { normalizeIp } from '../base/text/net/ip.ts'
import { limitConnections, SLOW_REQUEST_CHECK_INTERVAL_MS } from '../http/connection-limiter.ts'
import { CONSOLE_PLAIN_PORT, CONSOLE_PORT } from '../protocol/console/console-api.ts'

const CONNECTION_LIMITS = {
  maxConnections: 64,
  maxConnectionsPerClient: 16,
  connectsPerClientPerSecond: 20,
  anonymousConnectsPerSecond: 100,
  requestsPerSecond: 50,
}
const REQUEST_TIMEOUT_MS = 5000
/** Captures the hostname or IP address of a Host header, without the port. */
const HOST_HEADER = /^([\w.-]+|\[[\da-fA-F:.]+\])(?::\d+)?$/

/** Redirects all requests on NetQ's plain HTTP port to the HTTPS console. Rejects if the port is in use. */
export async function startConsoleRedirect(
  addresses: ServerAddresses,
  standby?: Pick<Standby, 'listen'>,
): Promise<Server> {
  const limits = {
    requestTimeout: REQUEST_TIMEOUT_MS,
    connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS,
  }
  const server = createServer(limits, (request, response) => {
    const own = addresses.address ?? normalizeIp(request.socket.localAddress ?? '')
    const [, host = formatUrlHost(own)] = HOST_HEADER.exec(request.headers.host ?? '') ?? []
    // Keep only a path, so that the request cannot redirect to another host.
    const path = (request.url ?? '').replace(/^[^/].*|^\/{2,}/, '/')
    const location = `https://${host}:${CONSOLE_PORT}${path}`
    response.writeHead(308, { location, 'cache-control': 'no-store' }).end()
  })
  limitConnections(server, CONNECTION_LIMITS)
  server.setTimeout(REQUEST_TIMEOUT_MS)
  const bind = () =>
    listenOnServerAddress(addresses, (host) =>
      once(server.listen({ host, port: CONSOLE_PLAIN_PORT }), 'listening'),
    )
  await (standby ? standby.listen(server, bind, 'http') : bind())
  return server
}
