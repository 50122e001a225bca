import { type FastifyInstance, type FastifyReply, type FastifyRequest, fastify } from 'fastify'
import { describeUnexpectedError, errorMessage, type Logger } from '../../base/platform/log.ts'
import { toSafeJson } from '../../base/text/format/json.ts'
import { formatPrometheusMetrics, PROMETHEUS_CONTENT_TYPE } from '../../base/text/format/prometheus.ts'
import { DURATION_EXAMPLES, parseDuration } from '../../base/text/parse/time.ts'
import { limitConnections, SLOW_REQUEST_CHECK_INTERVAL_MS } from '../../http/connection-limiter.ts'
import { FASTIFY_NO_SCHEMA_OPTIONS } from '../../http/fastify-options.ts'
import { isUnexpectedError } from '../../http/unexpected-error.ts'
import { healthProbeRoute } from '../../protocol/cluster/health-routes.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../../protocol/core/heartbeat-timing.ts'
import type { HistoryStats } from '../../protocol/history/history-stats.ts'
import type { QueryLatencies } from '../../protocol/query/query-latency.ts'
import { collectMetrics } from './metrics.ts'
import { buildHealthResponse, evaluateProbe, getFreshObservation, type HealthProbe } from './probes.ts'
import type { HealthSnapshot, StoreStats } from './types.ts'

/** The port is open to everyone, and must not starve the control loop. */
const CONNECTION_LIMITS = {
  maxConnections: 256,
  maxConnectionsPerClient: 32,
  connectsPerClientPerSecond: 100,
  anonymousConnectsPerSecond: 400,
  requestsPerSecond: 200,
}
const REQUEST_TIMEOUT_MS = 5000

const METHODS = ['GET', 'HEAD', 'OPTIONS']
const PROBE_PATHS: Readonly<Record<string, HealthProbe>> = {
  '/': 'primary',
  '/primary': 'primary',
  '/master': 'primary',
  '/replica': 'replica',
  [healthProbeRoute.path]: 'health',
  '/liveness': 'liveness',
  '/readiness': 'readiness',
}

export interface HealthServerDeps {
  readonly version: string
  readonly log: Pick<Logger, 'error'>
  /** @param needsServers false if only the control loop's progress is read, which then causes no poll */
  snapshot(needsServers?: boolean): HealthSnapshot | Promise<HealthSnapshot>
  readonly store: {
    readStats(): Promise<StoreStats>
    readRoleSince(ip: string, role: string, epoch: number): Promise<number | undefined>
  }
  /** Rejects while netq-history is unresponsive or has no data yet. */
  readHistoryStats(): Promise<HistoryStats>
  /** Rejects while netqd is unresponsive. */
  readQueryLatencies(): Promise<QueryLatencies>
}

/**
 * Creates the health and metrics server. It responds from the control loop's last observation, and reads
 * other statistics from the store within a second. It is read-only, unauthenticated and exposes no secrets.
 */
export function createHealthServer(deps: HealthServerDeps): FastifyInstance {
  const server = fastify({
    ...FASTIFY_NO_SCHEMA_OPTIONS,
    bodyLimit: 1024,
    exposeHeadRoutes: false,
    forceCloseConnections: true,
    requestTimeout: REQUEST_TIMEOUT_MS,
    http: { connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS },
  })
  limitConnections(server.server, CONNECTION_LIMITS)
  server.setReplySerializer((body) => toSafeJson(body))
  // Probes and scrapes repeat every few seconds, so consecutive identical failures are logged once.
  let lastLogged: string | undefined
  const logInternalError = (error: unknown) => {
    if (errorMessage(error) === lastLogged) return
    lastLogged = errorMessage(error)
    deps.log.error(`internal error in the health server: ${describeUnexpectedError(error)}`)
  }
  // An unavailable source only drops its metrics. So does a bug, which is also logged.
  const omitMetrics = (error: unknown): undefined => {
    if (isUnexpectedError(error)) logInternalError(error)
  }
  server.setErrorHandler(async (error, _request, reply) => {
    const { statusCode = 500 } = error as { statusCode?: number }
    if (statusCode >= 500) logInternalError(error)
    const reason = statusCode < 500 ? 'malformed request' : 'internal server error'
    return reply.code(statusCode).send({ reason })
  })
  server.setNotFoundHandler(async (request, reply) => {
    if (!METHODS.includes(request.method))
      return allowMethods(reply).code(405).send({ reason: 'method not allowed: this endpoint is read-only' })
    const paths = [...Object.keys(PROBE_PATHS), '/metrics'].join(' ')
    return reply.code(404).send({ reason: `not found; valid paths: ${paths}` })
  })
  const route = (
    url: string,
    handler: (request: FastifyRequest, reply: FastifyReply) => Promise<FastifyReply>,
  ) => server.route({ method: METHODS, url, handler })
  for (const [url, probe] of Object.entries(PROBE_PATHS))
    route(url, (request, reply) => handleProbe(deps, probe, request, reply))
  route('/metrics', async (request, reply) => {
    if (request.method === 'OPTIONS') return allowMethods(reply).send()
    const snapshot = await deps.snapshot()
    const [stats, history, latencies] = await Promise.all([
      isRedisUp(snapshot) ? deps.store.readStats().catch(omitMetrics) : undefined,
      deps.readHistoryStats().catch(omitMetrics),
      deps.readQueryLatencies().catch(omitMetrics),
    ])
    const metrics = collectMetrics(snapshot, stats, deps.version, history, latencies)
    return reply.type(PROMETHEUS_CONTENT_TYPE).send(formatPrometheusMetrics(metrics))
  })
  return server
}

async function handleProbe(
  deps: HealthServerDeps,
  probe: HealthProbe,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const maxLagMs = probe === 'replica' ? parseLagParameter(request.query) : MASTER_HEARTBEAT_STALE_MS
  if (maxLagMs === undefined) {
    return reply.code(400).send({
      reason: `lag must be a number of seconds or a duration (${DURATION_EXAMPLES}), as in /replica?lag=10`,
    })
  }
  const snapshot = await deps.snapshot(probe !== 'liveness')
  const { ok, reason } = evaluateProbe(probe, snapshot, maxLagMs)
  reply.code(ok ? 200 : 503).header('cache-control', 'no-store')
  if (request.method === 'OPTIONS') return allowMethods(reply).send()
  return reply.send(buildHealthResponse(snapshot, await readRoleSince(snapshot, deps), reason))
}

const allowMethods = (reply: FastifyReply): FastifyReply => reply.header('allow', METHODS.join(', '))

/** Returns the `lag` parameter in milliseconds: the default if absent, undefined if invalid. */
function parseLagParameter(query: unknown): number | undefined {
  const { lag } = query as { lag?: unknown }
  if (lag === undefined) return MASTER_HEARTBEAT_STALE_MS
  if (typeof lag !== 'string') return undefined
  return /^\d{1,9}(\.\d{1,3})?$/.test(lag) ? Number(lag) * 1000 : parseDuration(lag)
}

async function readRoleSince(snapshot: HealthSnapshot, deps: HealthServerDeps): Promise<number | undefined> {
  const observation = getFreshObservation(snapshot)
  const role = observation?.servers.find(({ server }) => server === observation.self)?.role
  if (!observation?.mine.redis || role === undefined || !isRedisUp(snapshot)) return undefined
  return deps.store.readRoleSince(observation.self, role, observation.mine.redis.epoch)
}

function isRedisUp(snapshot: HealthSnapshot): boolean {
  return evaluateProbe('health', snapshot).ok
}
