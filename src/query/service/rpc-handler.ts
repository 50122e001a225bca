import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { getClientId } from '../../http/connection-limiter.ts'
import { type HttpReply, negotiateReply, toErrorReply, toProblemReply } from '../../http/reply.ts'
import { QueryQueues } from '../../http/request-queue.ts'
import type { ResponseBudget } from '../../http/response-budget.ts'
import { createProblem } from '../../model/messages/problem.ts'
import { fromLegacyRequest } from '../../model/protocol/legacy-queries.ts'
import { MAX_ARGUMENT_CHARS, type ShowRequest } from '../../model/protocol/local-api.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import { readBodyText } from '../../platform/net/body.ts'

/**
 * A large answer has 30 MB, and what is asked of Redis at a time is what its next answer to a Sentinel waits
 * for. On the socket of this machine each user has turns like an address.
 */
const QUEUE_LIMITS = { maxRunning: 4, maxWaiting: 60, maxPerClient: 8 }

/** The most that a question may have, in bytes. */
const MAX_REQUEST_BYTES = 64 * 1024

/**
 * netqd's side of HTTP: POST /v1/show, and POST /v1/alive, which answers `{}`. Two paths need no library: on
 * a node, where netqd should be small, fastify would be 13 MB of its 76 (measured).
 */
export function createQueryRpcListener(deps: QueryRpcDeps): RequestListener {
  const queues = new QueryQueues(QUEUE_LIMITS)
  return (incoming, response) => {
    respond(incoming, response, queues, deps).catch((error: unknown) => {
      // The one who asked has hung up, or half of the answer cannot be had: nobody is left to be told.
      deps.log.debug(errorMessage(error))
      response.destroy()
    })
  }
}

export interface QueryRpcDeps {
  /** What it rejects with is answered as 503, with its message as the sentence. */
  show(request: ShowRequest): Promise<HttpReply>
  readonly log: Log
  /** The same for all through whom this process is asked. */
  readonly responseBudget: ResponseBudget
}

async function respond(
  incoming: IncomingMessage,
  response: ServerResponse,
  queues: QueryQueues,
  deps: QueryRpcDeps,
): Promise<void> {
  const deliver = (reply: HttpReply) => deps.responseBudget.send(response, negotiateReply(incoming, reply))
  const request = await readQueryRequest(incoming)
  if ('status' in request) return deliver(request)
  // A large answer takes seconds to make: who asked is to know that this is at work, and not to ask another
  // server.
  const execute = () => {
    response.writeProcessing()
    return deps.show(request)
  }
  try {
    await queues.of(request).run(getClientId(incoming.socket), execute, deliver)
  } catch (error) {
    if (response.headersSent) throw error
    await deliver(toErrorReply(error, deps.log))
  }
}

/** What is asked, or the answer to what is no question. */
async function readQueryRequest(incoming: IncomingMessage): Promise<ShowRequest | HttpReply> {
  if (incoming.method !== 'POST')
    return toProblemReply(createProblem(405, 'only-post', 'This endpoint accepts only POST.'))
  if (incoming.url === '/v1/alive') return { status: 200, type: 'application/json', body: '{}' }
  if (incoming.url !== '/v1/show')
    return toProblemReply(createProblem(404, 'no-question', 'Unknown path. Send queries to /v1/show.'))
  const text = await readBodyText(incoming, MAX_REQUEST_BYTES)
  if (text === undefined) return toProblemReply(createProblem(413, 'too-large', 'The query is too large.'))
  return parseQueryRequest(text) ?? toProblemReply(createProblem(400, 'malformed', 'The query is malformed.'))
}

/** The question in a text; undefined if it is none: everybody on the network may ask anything. */
function parseQueryRequest(text: string): ShowRequest | undefined {
  try {
    const { question, table, show, hostname, args } = JSON.parse(text) as Record<string, unknown>
    // SQL is a text, and no word.
    const { sql = '', ...otherArgs } = (args ?? {}) as Record<string, unknown>
    const values = typeof args === 'object' && args !== null ? Object.values(otherArgs) : [undefined]
    // Of a list, such as that of `netq resolve`, each is one.
    const isValidArgument = (value: unknown) =>
      typeof value === 'string' && value.split(',').every(({ length }) => length <= MAX_ARGUMENT_CHARS)
    const isValid =
      (hostname === undefined || isValidArgument(hostname)) &&
      typeof sql === 'string' &&
      values.every((value) => value === true || isValidArgument(value))
    if (!isValid) return undefined
    const request = { ...(hostname === undefined ? {} : { hostname }), args } as Omit<ShowRequest, 'question'>
    if (typeof question === 'string') return { question, ...request }
    if (typeof table !== 'string' || !Number.isSafeInteger(show)) return undefined
    return fromLegacyRequest({ table, show: show as number }, request)
  } catch {
    return undefined
  }
}
