import { setTimeout as delay } from 'node:timers/promises'
import {
  agentLoginRoute,
  loginEditResultSchema,
  MAX_LOGIN_BYTES,
} from '../../access/definitions/agent-login.ts'
import { PinnedPool } from '../../base/http/client/pinned-pool.ts'
import { readResponseBody, sendRequest } from '../../base/http/client/request.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { getPeerIssuerFingerprint } from '../../base/platform/net/tls-connect.ts'
import { QUERY_HTTPS_PORT } from '../../base/protocol/local-api.ts'
import { stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { parseErrorResponse } from '../../base/text/parse/error-response.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { HTTPS_CERT_SUBJECT } from '../../cluster/definitions/connection-stats.ts'
import type { ClusterInfo } from '../../store/ingest/cluster-info.ts'
import type { DialOptions, ServerPinStore } from '../../store/ingest/dial.ts'
import {
  type IngestSession,
  LoginRequiredError,
  RenamePendingError,
  RequestRefusedError,
  toFunctionError,
} from '../../store/ingest/session.ts'
import type { PersistentAgentState } from '../identity/agent-state.ts'
import type { StallWatch } from './stall-watch.ts'

const RETRY_MS = 250
/** A server creates the user for a login within this time of storing it, or of starting its Redis. */
const LOGIN_SYNC_MS = 3000

interface GreeterDeps {
  readonly state: PersistentAgentState
  readonly stallWatch: StallWatch
  readonly route: DialOptions
  readonly signal: AbortSignal
}

const CONNECT_TIMEOUT_MS = 1500
const RESPONSE_TIMEOUT_MS = 7000
const MAX_REASON_LENGTH = 200

interface LoginRequest {
  /** In the order in which to try them. Only pinned ones get the secret. */
  readonly servers: readonly string[]
  readonly pins: ServerPinStore
  readonly route: DialOptions
  /** The arguments of netq_hello. */
  readonly hello: readonly string[]
  readonly signal: AbortSignal
}

/** Opens a session: says hello, waits for a rename, and asks for a login if the master requires one. */
export class Greeter {
  private readonly deps: GreeterDeps
  /** True if the last hello was accepted, so that the master probably just has no user for the login yet. */
  private wasAccepted = false

  constructor(deps: GreeterDeps) {
    this.deps = deps
  }

  async sayHello(session: IngestSession): Promise<ClusterInfo> {
    // Waiting first keeps a whole fabric from asking for logins after Redis has restarted.
    const info = await this.repeatHello(session, this.wasAccepted ? LOGIN_SYNC_MS : 0)
    if (info) return info
    this.wasAccepted = false
    await this.obtainLogin(session)
    const granted = await this.repeatHello(session, LOGIN_SYNC_MS)
    if (!granted) throw new RequestRefusedError("the master refuses this agent's login")
    return granted
  }

  /** Returns undefined if the master still requires a login after this time. */
  private async repeatHello(session: IngestSession, patienceMs: number): Promise<ClusterInfo | undefined> {
    const { state, stallWatch } = this.deps
    const deadline = performance.now() + patienceMs
    for (;;) {
      try {
        const credentials = state.credentials()
        const hello = session.hello(Date.now(), credentials, state.formerNames)
        const info = await stallWatch.waitForReply(hello, session.ip)
        state.completeRotation(credentials)
        this.wasAccepted = true
        return info
      } catch (error) {
        if (!(error instanceof LoginRequiredError || error instanceof RenamePendingError)) throw error
        if (error instanceof LoginRequiredError && performance.now() >= deadline) return undefined
      }
      await this.pause()
    }
  }

  private async obtainLogin(session: IngestSession): Promise<void> {
    const { state, route, signal } = this.deps
    const credentials = state.secret.credentials()
    if (credentials.secret === undefined)
      throw new RequestRefusedError('the servers require a login, and this agent cannot store its secret')
    if (!session.secure)
      throw new RequestRefusedError(
        'the servers require a login, and this agent cannot reach the master over TLS',
      )
    const servers = [...new Set([session.ip, ...state.servers])]
    for (;;) {
      try {
        const hello = session.listHelloArguments(Date.now(), credentials, state.formerNames)
        await requestLogin({ servers, pins: state.certificates, route, hello, signal })
        return state.recordLogin()
      } catch (error) {
        if (!(error instanceof RenamePendingError)) throw error
      }
      // A server accepts two requests per second from one address.
      await this.pause(2 * RETRY_MS)
    }
  }

  /** Rejects when the agent stops. */
  private pause(ms = RETRY_MS): Promise<void> {
    return delay(ms, undefined, { signal: this.deps.signal })
  }
}

/** Asks port 9002 for a Redis login. Rejects as a hello does if the servers do not admit the agent. */
async function requestLogin(request: LoginRequest): Promise<void> {
  const failures: string[] = []
  for (const server of request.servers.filter((ip) => request.pins.isPinned(ip))) {
    const result = await askServer(server, request).catch((error: unknown) => {
      failures.push(`${server}: ${truncatePrintable(stripPeriod(errorMessage(error)), MAX_REASON_LENGTH)}`)
    })
    if (result?.refusal)
      throw toFunctionError(Object.assign(new Error(result.refusal), { name: 'ReplyError' }))
    if (result) return
  }
  const reasons = failures.join('; ') || 'no server was reached over TLS'
  throw new RequestRefusedError(
    `the servers require a login, and none granted one on port ${QUERY_HTTPS_PORT} (${reasons})`,
  )
}

async function askServer(host: string, { pins, route, hello, signal }: LoginRequest) {
  const pool = new PinnedPool({ ...route, connectMs: CONNECT_TIMEOUT_MS, maxKeepAliveSockets: 0 })
  const destination = pool.getDestination(host, QUERY_HTTPS_PORT, (_, socket) =>
    pins.verifyOrPin(host, getPeerIssuerFingerprint(socket, HTTPS_CERT_SUBJECT)),
  )
  try {
    const incoming = await sendRequest(destination, {
      path: agentLoginRoute.path,
      json: { hello },
      timeouts: { totalMs: RESPONSE_TIMEOUT_MS },
      createTimeoutError: () => new Error('it did not respond in time'),
      signal,
    })
    const text = await readResponseBody(incoming, MAX_LOGIN_BYTES, host)
    if (incoming.statusCode !== 200)
      throw new Error(parseErrorResponse(text).sentence || `status ${incoming.statusCode}`)
    const result = loginEditResultSchema.safeParse(parseJsonObject(text)).data
    if (!result) throw new Error('its response is malformed')
    return result
  } finally {
    pool.close()
  }
}
