import { type FastifyInstance, type FastifyReply, type FastifyRequest, fastify } from 'fastify'
import { limitConnections, SLOW_REQUEST_CHECK_INTERVAL_MS } from '../../http/connection-limiter.ts'
import { FASTIFY_NO_SCHEMA_OPTIONS } from '../../http/fastify-options.ts'
import type { HistoryStats } from '../../model/protocol/history-stats.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../../store/client/replica-lag.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { DURATION_EXAMPLES, parseDuration } from '../../text/parse/time.ts'
import { EXPOSITION_TYPE, exposition } from './exposition.ts'
import { metricsOf } from './metrics.ts'
import { type Check, healthOf, lookOfNow, verdictOn } from './probes.ts'
import type { Figures, Situation } from './types.ts'

/** Everyone on the network may ask, and cts-auth has more to do than to answer. */
const PLACES = { all: 256, each: 32, eachPerSecond: 100, strangersPerSecond: 400, questionsPerSecond: 200 }
const REQUEST_MS = 5000

const METHODS = ['GET', 'HEAD', 'OPTIONS']
const PATHS: Readonly<Record<string, Check>> = {
  '/': 'primary',
  '/primary': 'primary',
  '/master': 'primary',
  '/replica': 'replica',
  '/health': 'health',
  '/liveness': 'liveness',
  '/readiness': 'readiness',
}

export interface HealthParts {
  readonly version: string
  situation(): Situation
  readonly store: {
    figures(): Promise<Figures>
    since(ip: string, role: string, epoch: number): Promise<number | undefined>
  }
  /** What netq-history says of itself; rejects while it does not answer, or keeps nothing yet. */
  past(): Promise<HistoryStats>
}

/**
 * The health endpoints. They answer from what the control loop saw last; only figures that it does not see
 * are read of the store, within a second. Read-only, for anybody, and nothing secret is in any answer.
 */
export function healthServer(parts: HealthParts): FastifyInstance {
  const server = fastify({
    ...FASTIFY_NO_SCHEMA_OPTIONS,
    bodyLimit: 1024,
    exposeHeadRoutes: false,
    forceCloseConnections: true,
    requestTimeout: REQUEST_MS,
    http: { connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS },
  })
  limitConnections(server.server, PLACES)
  server.setReplySerializer((answer) => toSafeJson(answer))
  server.setErrorHandler(async (error, _call, reply) => {
    const { statusCode = 500 } = error as { statusCode?: number }
    const reason = statusCode < 500 ? 'the request is not well formed' : 'this server could not answer'
    return reply.code(statusCode).send({ reason })
  })
  server.setNotFoundHandler(async (call, reply) => {
    if (!METHODS.includes(call.method)) {
      return reply.code(405).header('allow', METHODS.join(', ')).send({ reason: 'this can only be read' })
    }
    const paths = [...Object.keys(PATHS), '/metrics'].join(' ')
    return reply.code(404).send({ reason: `there is nothing here; ask for one of ${paths}` })
  })
  for (const [url, check] of Object.entries(PATHS)) {
    server.route({ method: METHODS, url, handler: (call, reply) => answer(parts, check, call, reply) })
  }
  server.route({
    method: METHODS,
    url: '/metrics',
    handler: async (call, reply) => {
      if (call.method === 'OPTIONS') return withoutBody(reply)
      const situation = parts.situation()
      const [figures, past] = await Promise.all([
        redisAnswers(situation) ? parts.store.figures().catch(() => undefined) : undefined,
        parts.past().catch(() => undefined),
      ])
      return reply.type(EXPOSITION_TYPE).send(exposition(metricsOf(situation, figures, parts.version, past)))
    },
  })
  return server
}

async function answer(
  parts: HealthParts,
  check: Check,
  call: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const maxLagMs = check === 'replica' ? lagAsked(call.query) : MASTER_HEARTBEAT_STALE_MS
  if (maxLagMs === undefined) {
    return reply
      .code(400)
      .send({ reason: `lag is a number of seconds, or ${DURATION_EXAMPLES}: /replica?lag=10` })
  }
  const situation = parts.situation()
  const { ok, why } = verdictOn(check, situation, maxLagMs)
  reply.code(ok ? 200 : 503).header('cache-control', 'no-store')
  if (call.method === 'OPTIONS') return withoutBody(reply)
  return reply.send(healthOf(situation, await sinceOf(situation, parts.store), why))
}

function withoutBody(reply: FastifyReply): FastifyReply {
  return reply.header('allow', METHODS.join(', ')).send()
}

/**
 * The `lag` of the query in milliseconds, the usual one if there is none; undefined if it is no length of
 * time.
 */
function lagAsked(query: unknown): number | undefined {
  const { lag } = query as { lag?: unknown }
  if (lag === undefined) return MASTER_HEARTBEAT_STALE_MS
  if (typeof lag !== 'string') return undefined
  return /^\d{1,9}(\.\d{1,3})?$/.test(lag) ? Number(lag) * 1000 : parseDuration(lag)
}

async function sinceOf(situation: Situation, store: HealthParts['store']): Promise<number | undefined> {
  const look = lookOfNow(situation)
  const role = look?.servers.find(({ server }) => server === look.self)?.role
  if (!look?.mine.redis || role === undefined || !redisAnswers(situation)) return undefined
  return store.since(look.self, role, look.mine.redis.epoch)
}

/** Whether it makes sense to ask the store at all. */
function redisAnswers(situation: Situation): boolean {
  return verdictOn('health', situation).ok
}
