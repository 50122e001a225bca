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
const QUESTIONS = { maxRunning: 4, maxWaiting: 60, maxPerClient: 8 }

/** The most that a question may have, in bytes. */
const QUESTION_BYTES = 64 * 1024

/**
 * netqd's side of HTTP: POST /v1/show, and POST /v1/alive, which answers `{}`. Two paths need no library: on
 * a node, where netqd should be small, fastify would be 13 MB of its 76 (measured).
 */
export function createQueryRpcListener(parts: QueryRpcDeps): RequestListener {
  const gates = new QueryQueues(QUESTIONS)
  return (call, response) => {
    respond(call, response, gates, parts).catch((error: unknown) => {
      // The one who asked has hung up, or half of the answer cannot be had: nobody is left to be told.
      parts.log.debug(errorMessage(error))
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
  call: IncomingMessage,
  response: ServerResponse,
  gates: QueryQueues,
  parts: QueryRpcDeps,
): Promise<void> {
  const tell = (reply: HttpReply) => parts.responseBudget.send(response, negotiateReply(call, reply))
  const asked = await questionIn(call)
  if ('status' in asked) return tell(asked)
  // A large answer takes seconds to make: who asked is to know that this is at work, and not to ask another
  // server.
  const make = () => {
    response.writeProcessing()
    return parts.show(asked)
  }
  try {
    await gates.of(asked).run(getClientId(call.socket), make, tell)
  } catch (error) {
    if (response.headersSent) throw error
    await tell(toErrorReply(error, parts.log))
  }
}

/** What is asked, or the answer to what is no question. */
async function questionIn(call: IncomingMessage): Promise<ShowRequest | HttpReply> {
  if (call.method !== 'POST')
    return toProblemReply(createProblem(405, 'only-post', 'This endpoint accepts only POST.'))
  if (call.url === '/v1/alive') return { status: 200, type: 'application/json', body: '{}' }
  if (call.url !== '/v1/show')
    return toProblemReply(createProblem(404, 'no-question', 'Unknown path. Send queries to /v1/show.'))
  const text = await readBodyText(call, QUESTION_BYTES)
  if (text === undefined) return toProblemReply(createProblem(413, 'too-large', 'The query is too large.'))
  return requestIn(text) ?? toProblemReply(createProblem(400, 'malformed', 'The query is malformed.'))
}

/** The question in a text; undefined if it is none: everybody on the network may ask anything. */
function requestIn(text: string): ShowRequest | undefined {
  try {
    const { question, table, show, hostname, args } = JSON.parse(text) as Record<string, unknown>
    // SQL is a text, and no word.
    const { sql = '', ...words } = (args ?? {}) as Record<string, unknown>
    const values = typeof args === 'object' && args !== null ? Object.values(words) : [undefined]
    // Of a list, such as that of `netq resolve`, each is one.
    const isWord = (value: unknown) =>
      typeof value === 'string' && value.split(',').every(({ length }) => length <= MAX_ARGUMENT_CHARS)
    const fits =
      (hostname === undefined || isWord(hostname)) &&
      typeof sql === 'string' &&
      values.every((value) => value === true || isWord(value))
    if (!fits) return undefined
    const asked = { ...(hostname === undefined ? {} : { hostname }), args } as Omit<ShowRequest, 'question'>
    if (typeof question === 'string') return { question, ...asked }
    if (typeof table !== 'string' || !Number.isSafeInteger(show)) return undefined
    return fromLegacyRequest({ table, show: show as number }, asked)
  } catch {
    return undefined
  }
}
