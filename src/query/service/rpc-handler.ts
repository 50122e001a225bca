import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { z } from 'zod'
import type { Logger } from '../../base/platform/log.ts'
import { readBodyText } from '../../base/platform/net/body.ts'
import { getClientId } from '../../http/connection-limiter.ts'
import {
  abortResponse,
  type HttpReply,
  negotiateErrorFormat,
  toErrorReply,
  toProblemReply,
} from '../../http/reply.ts'
import type { ResponseMemoryBudget } from '../../http/response-memory-budget.ts'
import { MAX_ARGUMENT_CHARS, MAX_PAGE_ROWS, type QueryRequest } from '../../protocol/cluster/local-api.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { createProblem } from '../../protocol/messages/problem.ts'
import { aliveRoute, runQueryRoute } from '../../protocol/query/routes.ts'
import { classifyQuery } from '../../protocol/query/specs.ts'
import { SITE_QUERY_PREFIX } from '../../settings/sites/site-query.ts'
import type { QueryQueueClass } from '../../tables/core/table.ts'
import type { QueryLatencyRecorder } from './latency-recorder.ts'
import { type QueryQueues, type QueryScheduler, selectQueue } from './scheduler.ts'

/** On the unix socket, each local user counts as one client. */
const MAX_PENDING_PER_CLIENT = 8
const MAX_REQUEST_BYTES = 64 * 1024
const pageSchema = z.object({ limit: z.int().min(1).max(MAX_PAGE_ROWS), cursor: z.string().optional() })

/** The dependencies of a query listener. All listeners of a process share one scheduler and one budget. */
export interface QueryListenerDeps {
  /** Runs a query whose turn has come. A rejection is converted by `toErrorReply`. */
  show(request: QueryRequest, queryClass: QueryQueueClass): Promise<HttpReply>
  /** Throws ApiError if the client of /v1/show may not run this query. */
  requireQueryAccess?(request: QueryRequest, socket: Socket): void
  readonly log: Logger
  /** Times each query from its arrival to the start of its response. */
  readonly latency?: QueryLatencyRecorder
  readonly scheduler: QueryScheduler
  readonly responseBudget: ResponseMemoryBudget
}

/** Rejects unless the client may run the query. */
export type QueryAuthorizer = (incoming: IncomingMessage, request: QueryRequest) => Promise<void>

/**
 * Serves POST /v1/show, and POST /v1/alive, which returns `{}`. It uses no framework, because fastify would
 * add 13 MB to the 76 MB of netqd on a node.
 * @param authorize omit on the unix socket, where `admitLocalReaders` has checked the client
 */
export function createQueryRpcListener(
  deps: QueryListenerDeps,
  authorize?: QueryAuthorizer,
): RequestListener {
  const queues = deps.scheduler.createQueues(MAX_PENDING_PER_CLIENT)
  return (incoming, response) => {
    respond(incoming, response, queues, deps, authorize).catch((error) =>
      abortResponse(response, error, deps.log),
    )
  }
}

async function respond(
  incoming: IncomingMessage,
  response: ServerResponse,
  queues: QueryQueues,
  deps: QueryListenerDeps,
  authorize: QueryAuthorizer | undefined,
): Promise<void> {
  const deliver = (reply: HttpReply) =>
    deps.responseBudget.send(response, negotiateErrorFormat(incoming, reply))
  const request = await readQueryRequest(incoming)
  if ('status' in request) return deliver(request)
  try {
    await authorize?.(incoming, request)
  } catch (error) {
    return deliver(toRefusalReply(toErrorReply(error, deps.log)))
  }
  const queryClass = classifyQuery(request)
  const recordLatency = deps.latency?.start(request.question, queryClass)
  try {
    deps.requireQueryAccess?.(request, incoming.socket)
    await selectQueue(queues, request, queryClass).run(getClientId(incoming.socket), {
      // Clients allow only 5 s for the first byte, so `102 Processing` must precede any wait in the queue.
      onAccepted: () => response.writeProcessing(),
      execute: async () => (incoming.socket.destroyed ? undefined : deps.show(request, queryClass)),
      deliver: async (reply) => {
        recordLatency?.()
        if (reply) await deliver(reply)
      },
    })
  } catch (error) {
    recordLatency?.()
    if (response.headersSent) throw error
    await deliver(toErrorReply(error, deps.log))
  }
}

/** The usual exit status of a 4xx response is 1, which for `netq check` would mean that the check failed. */
function toRefusalReply(reply: HttpReply): HttpReply {
  const challenge = reply.status === 401 ? { 'www-authenticate': 'Bearer realm="netq"' } : {}
  return { ...reply, exitStatus: EXIT_STATUS.failed, headers: { ...challenge, ...reply.headers } }
}

/** Returns the query, or the response for a request that is not a query. */
async function readQueryRequest(incoming: IncomingMessage): Promise<QueryRequest | HttpReply> {
  if (incoming.method !== 'POST')
    return toProblemReply(createProblem(405, 'only-post', 'This endpoint accepts only POST.'))
  if (incoming.url === aliveRoute.path) return { status: 200, type: 'application/json', body: '{}' }
  if (incoming.url !== runQueryRoute.path)
    return toProblemReply(
      createProblem(404, 'no-question', `Unknown path. Send queries to ${runQueryRoute.path}.`),
    )
  const text = await readBodyText(incoming, MAX_REQUEST_BYTES)
  if (text === undefined) return toProblemReply(createProblem(413, 'too-large', 'The query is too large.'))
  return parseQueryRequest(text) ?? toProblemReply(createProblem(400, 'malformed', 'The query is malformed.'))
}

/** Parses and validates an untrusted request body. Returns undefined if it is malformed. */
function parseQueryRequest(text: string): QueryRequest | undefined {
  try {
    const body = JSON.parse(text) as Record<string, unknown>
    const { question, hostname, args, page, site, forSite, asBlocks } = body
    // SQL text is exempt from the length limit for arguments.
    const { sql = '', ...otherArgs } = (args ?? {}) as Record<string, unknown>
    const values = typeof args === 'object' && args !== null ? Object.values(otherArgs) : [undefined]
    // The limit applies to each item of a comma-separated list, as in `netq resolve`.
    const isValidArgument = (value: unknown) =>
      typeof value === 'string' && value.split(',').every(({ length }) => length <= MAX_ARGUMENT_CHARS)
    const isValid =
      (hostname === undefined || isValidArgument(hostname)) &&
      typeof sql === 'string' &&
      values.every((value) => value === true || isValidArgument(value))
    if (!isValid || typeof question !== 'string') return undefined
    const request = {
      ...(hostname === undefined ? {} : { hostname }),
      args,
      ...(page === undefined ? {} : { page: pageSchema.parse(page) }),
      ...(forSite === true && { forSite, inOneLine: true }),
      ...(forSite === true && asBlocks === true && { asBlocks }),
    } as Omit<QueryRequest, 'question'>
    if (question.startsWith(SITE_QUERY_PREFIX))
      return typeof site === 'string' && forSite === undefined
        ? { question: question.slice(SITE_QUERY_PREFIX.length), ...request, site }
        : undefined
    return site === undefined ? { question, ...request } : undefined
  } catch {
    return undefined
  }
}
