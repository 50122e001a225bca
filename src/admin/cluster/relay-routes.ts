import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../http/serve-route.ts'
import { flushMajorityRoute, otherServersRoute } from '../../protocol/cluster/routes.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { relayHistoryRoute, relayStatsRoute } from '../../protocol/query/relay-routes.ts'
import type { AdminCommandDeps } from '../core/deps.ts'

/** Registers the routes through which the other daemons on this server reach its peers. */
export function registerRelayRoutes(server: FastifyInstance, deps: AdminCommandDeps): void {
  serveRoute(server, flushMajorityRoute, () => deps.flusher.flushMajority().then(() => ({})))
  serveRoute(server, otherServersRoute, () => ({ servers: listPeers(deps) }))
  serveRoute(server, relayStatsRoute, ({ input: { server: address, ...query } }) => {
    const { peers, ip } = requirePeer(deps, address)
    return peers.stats(ip, query)
  })
  serveRoute(server, relayHistoryRoute, ({ input: { server: address, ...query } }) => {
    const { peers, ip } = requirePeer(deps, address)
    return peers.fetchHistory(ip, query)
  })
}

function requirePeer(deps: AdminCommandDeps, server: unknown) {
  const ip = String(server)
  if (!deps.peers || !listPeers(deps).includes(ip))
    throw new ApiError(apiErrors.create('no-other-server', { server: ip }))
  return { peers: deps.peers, ip }
}

/** Lists the other members of this server's cluster. */
function listPeers({ state, self }: AdminCommandDeps): string[] {
  return state.desired?.formed ? state.desired.order.filter((ip) => ip !== self) : []
}
