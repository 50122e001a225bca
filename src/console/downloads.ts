import type { IncomingMessage, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { errorMessage } from '../base/platform/log.ts'
import { readBodyText } from '../base/platform/net/body.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { ClientRateLimit } from '../http/client-rate-limit.ts'
import { getRemoteAddress } from '../http/connection-limiter.ts'
import { sendReply } from '../http/reply.ts'
import type { TokenCheck } from '../protocol/access/node-setup.ts'
import { checkEnrollmentTokenRoute } from '../protocol/access/routes.ts'
import { joinTokenRoute } from '../protocol/cluster/routes.ts'
import { JOIN_ENDPOINT, type JoinGrant } from '../protocol/cluster/server-join.ts'
import { callCtsAuth } from './auth-client.ts'
import { openIfPresent } from './manual.ts'

const FILE_NAME_PATTERN = /^\w[\w.-]{0,99}$/
const MAX_TOKEN_BYTES = 200
const MAX_JOIN_BYTES = 600
/** cts-auth connects to the new server and to the members, of which one may be down. */
const JOIN_TIMEOUT_MS = 30_000
/** A line makes three requests, and many nodes may share an address. */
const REQUEST_RATE = { burst: 150, perSecond: 3 }

/** Serves what the pasted lines fetch. It needs no session: the packages are the same everywhere. */
export class DownloadHandler {
  private readonly paths: InstallPaths
  private readonly rate = new ClientRateLimit(REQUEST_RATE.burst, REQUEST_RATE.perSecond)

  constructor(paths: InstallPaths) {
    this.paths = paths
  }

  async respond(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const sendText = (status: number, text: string) =>
      sendReply(response, { status, type: 'text/plain', body: `${text}\n` })
    if (!this.rate.tryTake(getRemoteAddress(request.socket), performance.now()))
      return sendText(429, 'Too many requests from this address.')
    if (request.method === 'POST' && name === 'enrollment')
      return sendText(200, await this.checkToken(request))
    if (request.method === 'POST' && name === JOIN_ENDPOINT) return sendText(200, await this.join(request))
    const isValid = request.method === 'GET' && FILE_NAME_PATTERN.test(name)
    const file = isValid ? await openIfPresent(join(this.paths.downloads, name)) : undefined
    if (!file) return sendText(404, 'No such file.')
    try {
      response.writeHead(200, {
        'content-type': 'application/octet-stream',
        'content-length': (await file.stat()).size,
      })
      await pipeline(file.createReadStream({ autoClose: false }), response)
    } finally {
      await file.close()
    }
  }

  /** The request is `<token> <hostname> <agent> [<fingerprint>]`. A refusal is the reply's only line. */
  private async join(request: IncomingMessage): Promise<string> {
    const text = (await readBodyText(request, MAX_JOIN_BYTES)) ?? ''
    const [token, hostname, agent, fingerprint] = text.trim().split(' ')
    try {
      const body = { token, hostname, agent, fingerprint }
      const options = { timeoutMs: JOIN_TIMEOUT_MS }
      const { servers } = await callCtsAuth<JoinGrant>(this.paths, joinTokenRoute, body, options)
      return [
        'valid',
        ...servers.map(({ address, fingerprint = '' }) => `${address} ${fingerprint}`.trim()),
      ].join('\n')
    } catch (error) {
      return errorMessage(error)
    }
  }

  private async checkToken(request: IncomingMessage): Promise<string> {
    const token = (await readBodyText(request, MAX_TOKEN_BYTES)) ?? ''
    const { isValid, servers } = await callCtsAuth<TokenCheck>(this.paths, checkEnrollmentTokenRoute, {
      token,
    })
    const lines = servers.map(({ address = '-', fingerprint = '' }) => `${address} ${fingerprint}`.trim())
    return [isValid ? 'valid' : 'invalid', ...lines].join('\n')
  }
}
