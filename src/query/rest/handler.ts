import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { toSafeJson } from '../../base/text/format/json.ts'
import {
  abortResponse,
  HttpError,
  type HttpReply,
  sendReply,
  toErrorReply,
  toProblemReply,
} from '../../http/reply.ts'
import { TokenBucket } from '../../http/token-bucket.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { InvalidParametersError } from '../../protocol/grammar/rest-parameters.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { createProblem } from '../../protocol/messages/problem.ts'
import { networkMetricsRoute, openApiRoute, REST_PATH_PREFIX } from '../../protocol/query/routes.ts'
import { classifyQuery } from '../../protocol/query/specs.ts'
import { DOCUMENT_FORMATS, findDocumentFormat } from '../core/document-formats.ts'
import type { MetricsEndpoint } from '../metrics/endpoint.ts'
import type { QueryListenerDeps } from '../service/rpc-handler.ts'
import { type QueryQueues, selectQueue } from '../service/scheduler.ts'
import {
  TokenAuthenticator,
  type TokenAuthenticatorDeps,
  type TokenGrant,
} from '../service/token-authenticator.ts'
import { forwardAcknowledgment, parseAlertCall } from './acknowledgment.ts'
import { forwardChangeGateCall, parseChangeGateCall } from './change-gate.ts'
import { findConfigurationRoute, forwardConfigurationCall } from './configuration.ts'
import { buildOpenApiDocument, WATCH_STREAM_ROUTE } from './openapi.ts'
import { getRestRoutes, parseRestParams } from './routes.ts'
import { findSilenceRoute, forwardSilenceChange } from './silences.ts'
import type { QueryWatchManager } from './watch.ts'
import { type RestWriteRoute, silencesRoute } from './write-routes.ts'

/** Rate limit per token. The burst can be large, because the queue limits concurrency. */
const TOKEN_BURST = 100
const TOKEN_REQUESTS_PER_SECOND = 20
const MAX_PENDING_PER_TOKEN = 32

export interface RestDeps extends QueryListenerDeps, TokenAuthenticatorDeps {
  /** Omit to disable the stream endpoint. */
  readonly watches?: QueryWatchManager
  /** Where to send changes. Omit on a listener whose clients have no real token. */
  readonly ctsAuthSocket?: string
  /** Omit to disable the Prometheus endpoint. */
  readonly metrics?: MetricsEndpoint
}

/**
 * Serves `GET /api/v1/<query>`, which returns the `json` output of the command (see docs/guides/rest-api.md).
 */
export function createRestListener(deps: RestDeps): RequestListener {
  const handler = new RestHandler(deps)
  return (incoming, response) => {
    handler.respond(incoming, response).catch((error) => abortResponse(response, error, deps.log))
  }
}

class RestHandler {
  private readonly deps: RestDeps
  private readonly queues: QueryQueues
  /** Watches poll one at a time, and must not compete with the other requests of their token. */
  private readonly watchQueues: QueryQueues
  private readonly tokenRate = new TokenBucket(TOKEN_BURST, TOKEN_REQUESTS_PER_SECOND)
  private readonly tokens: TokenAuthenticator
  /** Cached, because it is served without authentication. */
  private openApiReply: HttpReply | undefined

  constructor(deps: RestDeps) {
    this.deps = deps
    this.tokens = new TokenAuthenticator(deps)
    this.queues = deps.scheduler.createQueues(MAX_PENDING_PER_TOKEN)
    this.watchQueues = deps.scheduler.createQueues(1)
  }

  /** Rejects if the response cannot be sent completely. */
  async respond(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      await this.route(incoming, response)
    } catch (error) {
      if (response.headersSent) throw error
      await sendReply(response, withNoStore(this.toReply(error)))
    }
  }

  private toReply(error: unknown): HttpReply {
    if (error instanceof InvalidParametersError)
      return toProblemReply(createProblem(400, 'bad-parameter', error.message))
    return toErrorReply(error, this.deps.log)
  }

  /** Throws HttpError unless the request has a valid token that is within its rate limit. */
  private async admit(incoming: IncomingMessage): Promise<TokenGrant> {
    const grant = await this.tokens.authenticate(incoming)
    if (!this.tokenRate.tryTake(grant.name, performance.now())) {
      const detail = `Rate limit exceeded: at most ${TOKEN_REQUESTS_PER_SECOND} requests per second per token.`
      throw new HttpError(429, 'too-many', detail, { 'retry-after': '1' })
    }
    return grant
  }

  /** Like `admit`, but the token must also have the route's scope. */
  private async admitWrite(incoming: IncomingMessage, { scope }: RestWriteRoute): Promise<TokenGrant> {
    const grant = await this.admit(incoming)
    this.tokens.requireScopes(incoming, grant, [scope])
    return grant
  }

  /** Returns undefined unless the request is one for cts-auth that this listener serves. */
  private async forwardWrite(incoming: IncomingMessage, url: URL): Promise<HttpReply | undefined> {
    const { ctsAuthSocket } = this.deps
    if (!ctsAuthSocket) return undefined
    const path = url.pathname
    const configurationRoute = findConfigurationRoute(incoming.method, path)
    if (configurationRoute) {
      await this.admitWrite(incoming, configurationRoute)
      return forwardConfigurationCall(ctsAuthSocket, incoming, url)
    }
    const alertCall = parseAlertCall(incoming.method, path)
    if (alertCall) {
      await this.admitWrite(incoming, alertCall.route)
      return forwardAcknowledgment(ctsAuthSocket, incoming, alertCall.edit)
    }
    const silenceRoute = findSilenceRoute(incoming.method, path)
    if (silenceRoute) {
      await this.admitWrite(incoming, silenceRoute)
      return forwardSilenceChange(ctsAuthSocket, incoming, path)
    }
    const changeCall = parseChangeGateCall(incoming.method, path)
    if (!changeCall) return undefined
    const grant = await this.admitWrite(incoming, changeCall.route)
    return forwardChangeGateCall(ctsAuthSocket, incoming, changeCall, () =>
      this.tokens.requireScopes(incoming, grant, [silencesRoute.scope]),
    )
  }

  private async route(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = URL.parse(incoming.url ?? '', 'https://netq') ?? undefined
    const written = url && (await this.forwardWrite(incoming, url))
    if (written) return sendReply(response, withNoStore(written))
    if (incoming.method !== 'GET')
      throw new HttpError(405, 'only-get', 'This resource is read-only and accepts only GET.', {
        allow: 'GET',
      })
    const { headers } = incoming
    if (headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0)
      throw new HttpError(413, 'no-body', 'A query must not have a body.', { connection: 'close' })
    if (url?.pathname === openApiRoute.path) {
      this.openApiReply ??= toJsonReply(buildOpenApiDocument())
      return this.deps.responseBudget.send(response, this.openApiReply)
    }
    const grant = await this.admit(incoming)
    const { name } = grant
    if (url?.pathname === networkMetricsRoute.path && this.deps.metrics) {
      this.tokens.requireScopes(incoming, grant, ['metrics'])
      return this.deps.metrics.respond(name, url.searchParams, incoming, response)
    }
    const watches =
      url?.pathname === `${REST_PATH_PREFIX}${WATCH_STREAM_ROUTE}` ? this.deps.watches : undefined
    const request = parseRequest(url, watches !== undefined)
    this.tokens.authorize(incoming, grant, request)
    const queryClass = classifyQuery(request)
    if (watches && request.site !== undefined)
      throw new InvalidParametersError('A stream cannot have the parameter site.')
    if (watches && !['now', 'compared', 'topology'].includes(queryClass))
      throw new ApiError(apiErrors.create('only-now'))
    const recordLatency = this.deps.latency?.start(request.question, queryClass)
    const execute = async () => {
      // Skip the query if the client disconnected while it was queued.
      if (incoming.socket.destroyed) return toJsonReply({})
      const reply = withNoStore(await this.deps.show(request, queryClass))
      const format = findDocumentFormat(request.args)
      if (!format || reply.status !== 200) return reply
      return { ...reply, type: `${DOCUMENT_FORMATS[format].mediaType}; charset=utf-8` }
    }
    const deliver = async (reply: HttpReply) => {
      recordLatency?.()
      if (!watches || reply.status !== 200) return this.deps.responseBudget.send(response, reply)
      const runQuery = () =>
        this.watchQueues[queryClass].run(name, { execute, deliver: async (next) => next })
      const isAllowed = () => this.tokens.isStillValid(incoming)
      // A closed response would never remove its watch.
      if (!incoming.socket.destroyed)
        watches.start({ clientId: name, response, runQuery, isAllowed, log: this.deps.log }, reply)
    }
    return selectQueue(this.queues, request, queryClass)
      .run(name, { execute, deliver })
      .finally(recordLatency)
  }
}

/** Parses the query named by the path, or by `question=` for a stream. Throws if it is invalid. */
function parseRequest(url: URL | undefined, isWatch: boolean): QueryRequest {
  const query = new URLSearchParams(url?.searchParams)
  const path = url?.pathname.startsWith(REST_PATH_PREFIX) ? url.pathname.slice(REST_PATH_PREFIX.length) : ''
  const route = getRestRoutes().get(isWatch ? (query.get('question') ?? '') : path)
  if (!route)
    throw new HttpError(404, 'unknown-question', `Unknown query. See ${openApiRoute.path} for the list.`)
  if (isWatch) query.delete('question')
  return { question: route.line.name, ...parseRestParams(route, query) }
}

/** Results change by the second and must not be cached. */
const withNoStore = (reply: HttpReply): HttpReply => ({
  ...reply,
  headers: { 'cache-control': 'no-store', ...reply.headers },
})

function toJsonReply(value: object): HttpReply {
  return { status: 200, type: 'application/json', body: `${toSafeJson(value, 2)}\n` }
}
