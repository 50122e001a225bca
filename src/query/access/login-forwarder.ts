import type { IncomingMessage, RequestListener } from 'node:http'
import { agentLoginRoute, loginRequestSchema, MAX_LOGIN_BYTES } from '../../access/definitions/agent-login.ts'
import { callRoute } from '../../base/http/client/call-route.ts'
import { getClientId } from '../../base/http/connection-limiter.ts'
import { abortResponse, HttpError, type HttpReply, sendReply, toErrorReply } from '../../base/http/reply.ts'
import { TokenBucket } from '../../base/http/token-bucket.ts'
import type { Logger } from '../../base/platform/log.ts'
import { readBodyText } from '../../base/platform/net/body.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { readStoreAccess } from '../../store/settings/logins.ts'
import type { StoreRead } from './node-recognizer.ts'

/** The requests need no credentials and reach cts-auth, which must stay free to run the cluster. */
const REQUESTS_PER_CLIENT = { burst: 20, perSecond: 2 }
const REQUESTS_IN_TOTAL = { burst: 50, perSecond: 25 }

/** Passes the login requests of agents on to cts-auth, which alone can grant them. */
export class LoginForwarder {
  private readonly read: StoreRead
  private readonly ctsAuthSocket: string
  private readonly log: Logger
  private readonly perClient = new TokenBucket(REQUESTS_PER_CLIENT.burst, REQUESTS_PER_CLIENT.perSecond)
  private readonly total = new TokenBucket(REQUESTS_IN_TOTAL.burst, REQUESTS_IN_TOTAL.perSecond)

  constructor(read: StoreRead, ctsAuthSocket: string, log: Logger) {
    this.read = read
    this.ctsAuthSocket = ctsAuthSocket
    this.log = log
  }

  /** Returns a listener that serves login requests, and passes all others to `next`. */
  serve(next: RequestListener): RequestListener {
    return (incoming, response) => {
      if (incoming.url !== agentLoginRoute.path || incoming.method !== 'POST') return next(incoming, response)
      this.forward(incoming)
        .catch((error: unknown) => toErrorReply(error, this.log))
        .then((reply) => sendReply(response, reply))
        .catch((error: unknown) => abortResponse(response, error, this.log))
    }
  }

  private async forward(incoming: IncomingMessage): Promise<HttpReply> {
    const text = await readBodyText(incoming, MAX_LOGIN_BYTES)
    const request = loginRequestSchema.safeParse(parseJsonObject(text)).data
    if (!request) throw new HttpError(400, 'malformed', 'The login request is malformed.')
    const now = performance.now()
    if (!this.perClient.tryTake(getClientId(incoming.socket), now) || !this.total.tryTake('', now))
      throw new HttpError(503, 'busy', 'Too many agents are asking for a login.', { 'retry-after': '1' })
    if ((await this.read(readStoreAccess)) !== 'enrolled')
      throw new HttpError(503, 'unavailable', 'This server does not require logins.')
    const result = await callRoute(this.ctsAuthSocket, agentLoginRoute, request)
    return { status: 200, type: 'application/json', body: JSON.stringify(result) }
  }
}
