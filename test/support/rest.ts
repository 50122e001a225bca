import { mkdtempSync, rmSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../src/cluster/pki/identity.ts'
import { ensureHttpsCertificate } from '../../src/cluster/pki/service-certificates.ts'
import type { HttpsServer } from '../../src/http/https-server.ts'
import { ResponseMemoryBudget } from '../../src/http/response-memory-budget.ts'
import { QUERY_HTTPS_PORT } from '../../src/protocol/cluster/local-api.ts'
import { createRestListener, type RestDeps } from '../../src/query/rest/handler.ts'
import { createQueryHttpsServer } from '../../src/query/service/https-server.ts'
import { createQueryRpcListener } from '../../src/query/service/rpc-handler.ts'
import { QueryScheduler } from '../../src/query/service/scheduler.ts'
import { freshAddresses } from './addresses.ts'

export interface RestResponse {
  readonly status: number | undefined
  readonly headers: NodeJS.Dict<string | string[]>
  readonly body: string
}

export interface RequestOptions {
  readonly token?: string | undefined
  readonly method?: string
  readonly headers?: Record<string, string>
  readonly body?: string
  readonly localAddress?: string
}

/** Sends a request to a server's query port, without verifying its certificate. */
export async function fetchRest(...options: Parameters<typeof openRest>): Promise<RestResponse> {
  const response = await openRest(...options)
  const { statusCode: status, headers } = response
  return { status, headers, body: await text(response) }
}

/** Sends a request and resolves when the response headers arrive. */
export function openRest(
  host: string,
  path: string,
  options: RequestOptions = {},
  agent: Agent | false = false,
): Promise<IncomingMessage> {
  const { token, method = 'GET', headers, body, localAddress } = options
  return new Promise((resolve, reject) => {
    const call = request({
      host,
      port: QUERY_HTTPS_PORT,
      path,
      method,
      rejectUnauthorized: false,
      agent,
      localAddress,
      headers: { ...(token === undefined ? {} : { authorization: `Bearer ${token}` }), ...headers },
    })
    // The server may close an idle keep-alive connection just as a request is sent; clients retry that.
    call.on('error', (error: NodeJS.ErrnoException) => {
      if (!call.reusedSocket || error.code !== 'ECONNRESET') reject(error)
      else resolve(openRest(host, path, options, agent))
    })
    call.on('response', resolve)
    call.end(body)
  })
}

/** The HTTPS server of netqd over fake dependencies. */
export class TestQueryServer {
  readonly address: string
  readonly logged: string[] = []
  private readonly folder: string
  private readonly server: HttpsServer
  /** Keep-alive, because new connections per address are rate-limited. */
  private readonly agent = new Agent({ keepAlive: true })

  constructor(deps: Omit<RestDeps, 'log' | 'scheduler' | 'responseBudget'>) {
    const [address] = freshAddresses()
    this.address = address
    this.folder = mkdtempSync(join(tmpdir(), 'rest-'))
    const paths = resolvePaths(this.folder)
    ensureHttpsCertificate(paths, loadOrCreateTlsIdentity(paths))
    const keep = (sentence: string) => void this.logged.push(sentence)
    const log = { debug: keep, info: keep, warning: keep, error: keep }
    const shared = {
      ...deps,
      log,
      scheduler: new QueryScheduler(),
      responseBudget: new ResponseMemoryBudget(),
    }
    this.server = createQueryHttpsServer(
      { paths, address, log },
      createQueryRpcListener(shared),
      createRestListener(shared),
    )
  }

  async open(): Promise<void> {
    await this.server.reloadCertificate()
  }

  get(path: string, options: RequestOptions = {}): Promise<RestResponse> {
    return fetchRest(this.address, path, options, this.agent)
  }

  async close(): Promise<void> {
    this.agent.destroy()
    await this.server.close()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
