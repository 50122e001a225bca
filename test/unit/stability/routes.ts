import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { FastifyInstance } from 'fastify'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { createHealthServer } from '../../../src/cluster/health/http.ts'
import { createPeerServer } from '../../../src/cluster/peers/server.ts'
import { createConsoleListener } from '../../../src/console/handler.ts'
import { ResponseMemoryBudget } from '../../../src/http/response-memory-budget.ts'
import { HEALTH_PORT, QUERY_HTTPS_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { PEER_PORT } from '../../../src/protocol/cluster/peer.ts'
import { CONSOLE_PLAIN_PORT, CONSOLE_PORT } from '../../../src/protocol/console/console-api.ts'
import { historyStatsRoute, reportCorruptChunkRoute } from '../../../src/protocol/history/routes.ts'
import { networkMetricsRoute } from '../../../src/protocol/query/routes.ts'
import { createRestListener } from '../../../src/query/rest/handler.ts'
import { createQueryRpcListener } from '../../../src/query/service/rpc-handler.ts'
import { QueryScheduler } from '../../../src/query/service/scheduler.ts'
import { INFLUX_PROXY_PORT } from '../../../src/stats/influx/names-and-ports.ts'
import { InfluxReadProxy } from '../../../src/stats/influx/read-proxy.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import { createSampleApi } from './sample-server.ts'

const PORTS = {
  redis: REDIS_PORT,
  sentinel: SENTINEL_PORT,
  peer: PEER_PORT,
  netqd: QUERY_HTTPS_PORT,
  health: HEALTH_PORT,
  influxdb: INFLUX_PROXY_PORT,
  console: CONSOLE_PORT,
  'console-redirect': CONSOLE_PLAIN_PORT,
}

const CONSOLE_ROUTES = [
  ...['session', 'login', 'completion', 'cluster', 'changes'].map((name) => `GET /console/${name}`),
  ...[
    'POST /console/session',
    'DELETE /console/session',
    'POST /console/sso/start',
    'POST /console/sso/finish',
    'POST /console/command',
    'POST /console/action',
    'GET /api/v1/agents',
  ],
]

/** Lists the ports and the routes of the listeners. The REST queries are in queries.ts. */
export async function listRouteFacts(): Promise<string[]> {
  const paths = resolvePaths('/nonexistent')
  // The handlers' dependencies are absent: a route that exists fails, but not with 404 or 405.
  const deps = {
    paths,
    log: { ...createLog('contract', 'error'), error: () => {} },
    scheduler: new QueryScheduler(),
    responseBudget: new ResponseMemoryBudget(),
    staticFiles: { respondTo: () => undefined },
    sessions: { fetchAccount: async () => ({ user: 'alice' }) },
  } as never
  const influxProxy = new InfluxReadProxy(deps, { error: () => {} }) as unknown as { handle: RequestListener }
  return [
    ...Object.entries(PORTS).map(([name, port]) => `port ${name}: ${port}`),
    ...(await listFastifyRoutes('cts-auth', () => createSampleApi(paths))),
    ...(await listFastifyRoutes('peer', () => createPeerServer(deps, deps, deps))),
    ...(await listFastifyRoutes('health', () => createHealthServer(deps))),
    ...[historyStatsRoute.path, reportCorruptChunkRoute.path].map((path) => `route history POST ${path}`),
    ...(await probeRoutes('netqd', createQueryRpcListener(deps), ['POST /v1/show', 'POST /v1/alive'])),
    ...(await probeRoutes('rest', createRestListener(deps), ['GET /api/v1/openapi.json'])),
    `route netqd GET ${networkMetricsRoute.path}`,
    ...(await probeRoutes('influxdb', influxProxy.handle.bind(influxProxy), ['GET /ping', 'GET /query'])),
    ...(await probeRoutes('console', createConsoleListener(deps), CONSOLE_ROUTES)),
  ]
}

/** Returns `route <name> <method> <path>` for each route of the server that `create` builds. */
export async function listFastifyRoutes(
  name: string,
  create: () => Pick<FastifyInstance, 'close'>,
): Promise<string[]> {
  const facts: string[] = []
  const watchRoutes = (message: unknown) =>
    (message as { fastify: FastifyInstance }).fastify.addHook('onRoute', ({ method, url }) => {
      facts.push(...[method].flat().map((verb) => `route ${name} ${verb} ${url}`))
    })
  subscribe('fastify.initialization', watchRoutes)
  try {
    await create().close()
  } finally {
    unsubscribe('fastify.initialization', watchRoutes)
  }
  return facts
}

/** Returns the routes that a listener without a route table serves. */
async function probeRoutes(
  name: string,
  listener: RequestListener,
  routes: readonly string[],
): Promise<string[]> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const facts: string[] = []
  try {
    for (const route of routes) {
      const [method = '', path] = route.split(' ')
      const { status } = await fetch(origin + path, { method, headers: { cookie: '__Host-netq=session' } })
      // Before it looks at an unknown path, a listener may ask for credentials.
      if (![401, 404, 405].includes(status)) facts.push(`route ${name} ${route}`)
    }
    return facts
  } finally {
    server.close()
    server.closeAllConnections()
  }
}
