import { HTTPS_CERT_SUBJECT } from '../../contracts/cluster/connection-stats.ts'
import {
  AGENT_LOGIN_PATH,
  loginEditResultSchema,
  MAX_LOGIN_BYTES,
} from '../../contracts/protocol/agent-login.ts'
import { QUERY_HTTPS_PORT } from '../../contracts/protocol/local-api.ts'
import { PinnedHttpsClient, readResponseBody } from '../../http/pinned-client.ts'
import { errorMessage } from '../../platform/log.ts'
import { getPeerIssuerFingerprint } from '../../platform/net/tls-connect.ts'
import { parseJsonObject } from '../../platform/versioned-files.ts'
import type { DialOptions, ServerPinStore } from '../../store/ingest/dial.ts'
import { RequestRefusedError, toFunctionError } from '../../store/ingest/session.ts'
import { stripPeriod } from '../../text/format/plurals-and-periods.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import { parseErrorResponse } from '../../text/parse/error-response.ts'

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

/** Asks port 9002 for a Redis login. Rejects as a hello does if the servers do not admit the agent. */
export async function requestLogin(request: LoginRequest): Promise<void> {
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
  signal.throwIfAborted()
  const client = new PinnedHttpsClient({ ...route, connectMs: CONNECT_TIMEOUT_MS, maxKeepAliveSockets: 0 })
  const { response, abort } = client.request({
    host,
    port: QUERY_HTTPS_PORT,
    path: AGENT_LOGIN_PATH,
    body: JSON.stringify({ hello }),
    verifyCertificate: (_, socket) =>
      pins.verifyOrPin(host, getPeerIssuerFingerprint(socket, HTTPS_CERT_SUBJECT)),
  })
  const giveUp = () => abort(new Error('it did not respond in time'))
  const timer = setTimeout(giveUp, RESPONSE_TIMEOUT_MS)
  signal.addEventListener('abort', giveUp)
  try {
    const incoming = await response
    const text = await readResponseBody(incoming, MAX_LOGIN_BYTES, host)
    if (incoming.statusCode !== 200)
      throw new Error(parseErrorResponse(text).sentence || `status ${incoming.statusCode}`)
    const result = loginEditResultSchema.safeParse(parseJsonObject(text)).data
    if (!result) throw new Error('its response is malformed')
    return result
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', giveUp)
    client.close()
  }
}
