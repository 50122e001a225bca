import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { InvalidParametersError } from '../../grammar/parameters.ts'
import { type HttpReply, sendReply, toErrorReply, toProblemReply } from '../../http/reply.ts'
import { QueryQueues } from '../../http/request-queue.ts'
import type { ResponseBudget } from '../../http/response-budget.ts'
import { TokenBucket } from '../../http/token-bucket.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { createProblem } from '../../model/messages/problem.ts'
import type { ShowRequest } from '../../model/protocol/local-api.ts'
import { classifyQuery } from '../../model/queries/specs.ts'
import type { ApiToken } from '../../model/settings/api-token.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { buildOpenApiDocument, STREAM_ROUTE } from './openapi.ts'
import { getRestRoutes, parseRestParams, REST_PATH_PREFIX } from './routes.ts'
import type { WatchManager } from './watch.ts'

/** Questions of one token: at once, and then a second. The answers are made one after the other anyway. */
const BURST = 100
const PER_SECOND = 20
/**
 * Answers made at a time, questions that wait for that, and questions of one token until they are answered.
 */
const QUESTIONS = { maxRunning: 4, maxWaiting: 60, maxPerClient: 32 }
/** How often it is logged that somebody has no token that is known, in milliseconds. */
const REFUSED_EVERY_MS = 60_000

export interface RestDeps {
  /** What it rejects with is answered as 503, with its message as the sentence. */
  show(request: ShowRequest): Promise<HttpReply>
  /** Whose token this is, on this connection; undefined: nobody's. Rejects if that cannot be known now. */
  token(text: string, socket: Socket): Promise<Pick<ApiToken, 'name'> | undefined>
  readonly log: Log
  /** The same for all through whom this process is asked. */
  readonly responseBudget: ResponseBudget
  /** Undefined: no answer is followed here. */
  readonly watches?: WatchManager
}

/**
 * The REST API: `GET /api/v1/<question>?<parameter>=...` has the answer of the command with `json`
 * (docs/rest.md).
 */
export function createRestListener(parts: RestDeps): RequestListener {
  const door = new Door(parts)
  return (call, response) => {
    door.respond(call, response).catch((error: unknown) => {
      // Whoever asked has hung up.
      parts.log.debug(errorMessage(error))
      response.destroy()
    })
  }
}

class Refused extends Error {
  readonly reply: HttpReply

  constructor(status: number, code: string, detail: string, headers: Record<string, string> = {}) {
    super(detail)
    this.reply = toProblemReply(createProblem(status, code, detail), { headers })
  }
}

class Door {
  private readonly parts: RestDeps
  private readonly gates = new QueryQueues(QUESTIONS)
  private readonly rate = new TokenBucket(BURST, PER_SECOND)
  private refused = Number.NEGATIVE_INFINITY
  /** Asked for without a token: it is made once. */
  private document: HttpReply | undefined

  constructor(parts: RestDeps) {
    this.parts = parts
  }

  /** Rejects if the answer cannot be sent to its end. */
  async respond(call: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      await this.answer(call, response)
    } catch (error) {
      if (response.headersSent) throw error
      await sendReply(response, notKept(this.refusalOf(error)))
    }
  }

  private refusalOf(error: unknown): HttpReply {
    if (error instanceof Refused) return error.reply
    if (error instanceof InvalidParametersError)
      return toProblemReply(createProblem(400, 'bad-parameter', error.message))
    return toErrorReply(error, this.parts.log)
  }

  private async answer(call: IncomingMessage, response: ServerResponse): Promise<void> {
    if (call.method !== 'GET')
      throw new Refused(405, 'only-get', 'The REST API is read-only and accepts only GET.', {
        allow: 'GET',
      })
    if (call.headers['transfer-encoding'] !== undefined || Number(call.headers['content-length'] ?? 0) > 0)
      throw new Refused(413, 'no-body', 'REST API requests must not have a body.', { connection: 'close' })
    const url = URL.canParse(call.url ?? '', HERE) ? new URL(call.url ?? '', HERE) : undefined
    if (url?.pathname === `${REST_PATH_PREFIX}openapi.json`) {
      this.document ??= json(buildOpenApiDocument())
      return this.parts.responseBudget.send(response, this.document)
    }
    const { name, token } = await this.allowed(call)
    if (!this.rate.tryTake(name, performance.now()))
      throw new Refused(
        429,
        'too-many',
        `Rate limit exceeded: at most ${PER_SECOND} requests per second per token.`,
        { 'retry-after': '1' },
      )
    const followed = url?.pathname === `${REST_PATH_PREFIX}${STREAM_ROUTE}` ? this.parts.watches : undefined
    const request = requestOf(url, followed !== undefined)
    const ask = () => this.parts.show(request)
    const make = async () => {
      // Whoever asked has hung up meanwhile.
      if (call.socket.destroyed) return json({})
      return notKept(await ask())
    }
    return this.gates.of(request).run(name, make, async (reply) => {
      if (!followed || reply.status !== 200) return this.parts.responseBudget.send(response, reply)
      const isAllowed = async () => (await this.parts.token(token, call.socket)) !== undefined
      followed.start({ clientId: name, response, runQuery: ask, isAllowed }, reply)
    })
  }

  private async allowed(call: IncomingMessage): Promise<{ name: string; token: string }> {
    const [, text] = /^Bearer +(\S+) *$/i.exec(call.headers.authorization ?? '') ?? []
    if (text === undefined) {
      const how = 'An API token is required. To create one, run: netq config ts add api-token <name>'
      throw new Refused(401, 'no-token', how, { 'www-authenticate': 'Bearer realm="netq"' })
    }
    const known = await this.parts.token(text, call.socket)
    if (known) return { name: known.name, token: text }
    const now = performance.now()
    if (now - this.refused > REFUSED_EVERY_MS) {
      this.refused = now
      const address = call.socket.remoteAddress
      this.parts.log.warning(`rejected a REST API request from ${address}: unknown API token`)
    }
    const headers = { 'www-authenticate': 'Bearer realm="netq", error="invalid_token"' }
    throw new Refused(401, 'unknown-token', 'Unknown API token. It may have been deleted.', headers)
  }
}

const HERE = 'https://netq'

/** What is asked for: by its path, or as a parameter where the answer is to be followed. Throws why not. */
function requestOf(url: URL | undefined, isFollowed: boolean): ShowRequest {
  const query = new URLSearchParams(url?.searchParams)
  const path = url?.pathname.startsWith(REST_PATH_PREFIX) ? url.pathname.slice(REST_PATH_PREFIX.length) : ''
  const command = getRestRoutes().get(isFollowed ? (query.get('question') ?? '') : path)
  if (!command)
    throw new Refused(
      404,
      'unknown-question',
      `Unknown query. See ${REST_PATH_PREFIX}openapi.json for the available queries.`,
    )
  if (isFollowed) query.delete('question')
  const request = { question: command.line.name, ...parseRestParams(command, query) }
  if (isFollowed && !['now', 'compared'].includes(classifyQuery(request)))
    throw new ApiError(apiErrors.create('only-now'))
  return request
}

/** What changes from one second to the next is in no cache. */
const notKept = (reply: HttpReply): HttpReply => ({
  ...reply,
  headers: { 'cache-control': 'no-store', ...reply.headers },
})

function json(value: object): HttpReply {
  return { status: 200, type: 'application/json', body: `${toSafeJson(value, 2)}\n` }
}
