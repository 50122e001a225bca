import { mkdtempSync, rmSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { HttpsServer } from '../../src/http/https-server.ts'
import type { HttpReply } from '../../src/http/reply.ts'
import { ResponseBudget } from '../../src/http/response-budget.ts'
import { SHOW_PORT, type ShowRequest } from '../../src/model/protocol/local-api.ts'
import { resolvePaths } from '../../src/platform/paths.ts'
import { createRestListener, type RestDeps } from '../../src/query/rest/handler.ts'
import { createQueryHttpsServer } from '../../src/query/service/https-server.ts'
import { createQueryRpcListener } from '../../src/query/service/rpc-handler.ts'
import { loadIdentity } from '../../src/server/pki/identity.ts'
import { ensureHttpsCertificate } from '../../src/server/pki/service-certificates.ts'
import { freshAddresses } from './addresses.ts'

export interface Got {
  readonly status: number | undefined
  readonly headers: NodeJS.Dict<string | string[]>
  readonly body: string
}

export interface Asking {
  readonly token?: string | undefined
  readonly method?: string
  readonly headers?: Record<string, string>
  readonly body?: string
}

/** Sends a request to a server's query port, without verifying its certificate. */
export async function got(...asking: Parameters<typeof begun>): Promise<Got> {
  const response = await begun(...asking)
  const { statusCode: status, headers } = response
  return { status, headers, body: await text(response) }
}

/** Sends a request and resolves when the response headers arrive. */
export function begun(
  host: string,
  path: string,
  asking: Asking = {},
  agent: Agent | false = false,
): Promise<IncomingMessage> {
  const { token, method = 'GET', headers, body } = asking
  return new Promise((resolve, reject) => {
    const call = request({
      host,
      port: SHOW_PORT,
      path,
      method,
      rejectUnauthorized: false,
      agent,
      headers: { ...(token === undefined ? {} : { authorization: `Bearer ${token}` }), ...headers },
    })
    // The server may close an idle keep-alive connection just as a request is sent; clients retry that.
    call.on('error', (error: NodeJS.ErrnoException) => {
      if (!call.reusedSocket || error.code !== 'ECONNRESET') reject(error)
      else resolve(begun(host, path, asking, agent))
    })
    call.on('response', resolve)
    call.end(body)
  })
}

/** The HTTPS server of netqd over fake dependencies. */
export class TestDoor {
  readonly address: string
  readonly logged: string[] = []
  private readonly folder: string
  private readonly door: HttpsServer
  /** Keep-alive, because new connections per address are rate-limited. */
  private readonly agent = new Agent({ keepAlive: true })

  constructor(parts: Omit<RestDeps, 'log' | 'responseBudget'>) {
    const [address] = freshAddresses()
    this.address = address
    this.folder = mkdtempSync(join(tmpdir(), 'rest-'))
    const paths = resolvePaths(this.folder)
    ensureHttpsCertificate(paths, loadIdentity(paths))
    const keep = (sentence: string) => void this.logged.push(sentence)
    const log = { debug: keep, info: keep, warning: keep, error: keep }
    const show = (asked: ShowRequest): Promise<HttpReply> => parts.show(asked)
    const unread = new ResponseBudget()
    const rest = createRestListener({ ...parts, log, responseBudget: unread })
    this.door = createQueryHttpsServer(
      { paths, address, log },
      createQueryRpcListener({ show, log, responseBudget: unread }),
      rest,
    )
  }

  async open(): Promise<void> {
    await this.door.reloadCertificate()
  }

  get(path: string, asking: Asking = {}): Promise<Got> {
    return got(this.address, path, asking, this.agent)
  }

  async close(): Promise<void> {
    this.agent.destroy()
    await this.door.close()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
