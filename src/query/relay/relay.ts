import type { IncomingMessage } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { z } from 'zod'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { readBodyText } from '../../base/platform/net/body.ts'
import { getPeerIssuerFingerprint } from '../../base/platform/net/tls-connect.ts'
import { readVersionedFile } from '../../base/platform/versioned-files.ts'
import { stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { parseErrorResponse } from '../../base/text/parse/error-response.ts'
import { PinnedPool } from '../../http/client/pinned-pool.ts'
import { type HttpTimeouts, sendRequest } from '../../http/client/request.ts'
import type { PinnedServerCertificates } from '../../http/pinned-certificates.ts'
import { type HttpReply, toProblemReply } from '../../http/reply.ts'
import { isUnexpectedError, reportUnexpectedError } from '../../http/unexpected-error.ts'
import { HTTPS_CERT_SUBJECT } from '../../protocol/cluster/connection-stats.ts'
import {
  EXIT_STATUS_HEADER,
  QUERY_HTTPS_PORT,
  type QueryRequest,
  WARNING_HEADER,
} from '../../protocol/cluster/local-api.ts'
import { createProblem } from '../../protocol/messages/problem.ts'
import { runQueryRoute } from '../../protocol/query/routes.ts'
import { toWireRequest } from '../../settings/sites/site-query.ts'
import type { NodeCredentials } from './node-credentials.ts'

const serverListSchema = z.object({ configured: z.array(z.string()), servers: z.array(z.string()).min(1) })

/**
 * Returns the servers to query, preferring the member list that the cluster last sent to the local agent. A
 * replaced server may still be running with no data, and would show an empty network.
 * @param configured the servers in netq.yml; the agent's list is used only if it started with the same ones
 */
export function readUpstreamServers(
  agentStatusPath: string,
  configured: readonly string[],
): readonly string[] {
  try {
    const status = serverListSchema.parse(
      JSON.parse(readVersionedFile('agent-status', agentStatusPath) ?? 'null'),
    )
    return status.configured.join() === configured.join() ? status.servers : configured
  } catch {
    return configured
  }
}

const CONNECT_TIMEOUT_MS = 1000
/** Total time for the servers to respond or send `102 Processing`, and the minimum for each. */
const FIRST_RESPONSE_TIMEOUT_MS = 4500
const MIN_SERVER_TIMEOUT_MS = 2000
/** Time allowed after `102 Processing`. Slightly below the CLI's own timeout. */
const PROCESSING_TIMEOUT_MS = 58_000
const STALL_TIMEOUT_MS = 30_000
const MAX_ERROR_BODY_BYTES = 16_000
/** How long and how often a refused query is repeated while an agent that has just started enrolls. */
const ENROLLMENT_WAIT_MS = 5000
const ENROLLMENT_RETRY_MS = 200
const HTTP_UNAUTHORIZED = 401
const HTTP_FORBIDDEN = 403

const TIMEOUT_MESSAGES: Partial<Record<keyof HttpTimeouts, string>> = {
  firstResponseMs: 'timed out waiting for a response',
  processingMs: 'timed out waiting for the query to finish',
  bodyIdleMs: 'the response stalled',
}

const NO_CREDENTIALS: NodeCredentials = { headers: {}, isEnrolling: false }

/** A server hit a bug, which it has logged itself. */
class UpstreamInternalError extends Error {}

/** A query and its deadline in performance.now() time. */
interface UpstreamRequest {
  readonly json: object
  readonly headers: NodeCredentials['headers']
  readonly deadline: number
}

/**
 * Forwards queries from a node to netqd on a telemetry server over HTTPS. Servers are tried in order,
 * starting with the last one that worked. A server is skipped if it is unreachable, fails the certificate
 * check, returns 5xx, or does not recognize the node, as a replica that is behind may not.
 */
export class QueryRelay {
  private readonly listServers: () => readonly string[]
  private readonly knownServers: PinnedServerCertificates
  private readonly log: Logger
  private readonly pool: PinnedPool
  private readonly readCredentials: () => NodeCredentials
  /** The server that handled the previous query. */
  preferredServer: string | undefined

  /**
   * @param listServers returns the current servers, at least one
   * @param vrf the VRF to connect in; omit for the default VRF
   */
  constructor(
    listServers: () => readonly string[],
    knownServers: PinnedServerCertificates,
    log: Logger,
    vrf?: string,
    readCredentials = () => NO_CREDENTIALS,
  ) {
    this.readCredentials = readCredentials
    this.pool = new PinnedPool({ vrf, connectMs: CONNECT_TIMEOUT_MS, maxKeepAliveSockets: 0 })
    this.listServers = listServers
    this.knownServers = knownServers
    this.log = log
  }

  async show(request: QueryRequest): Promise<HttpReply> {
    const json = toWireRequest(request)
    for (const deadline = performance.now() + ENROLLMENT_WAIT_MS; ; await delay(ENROLLMENT_RETRY_MS)) {
      const { headers, isEnrolling, advice } = this.readCredentials()
      const reply = await this.queryServers(json, headers)
      const { problem, status, exitStatus } = reply
      if (problem?.code === 'reader-not-enrolled' && isEnrolling && performance.now() < deadline) continue
      if (!problem || advice === undefined || (status !== HTTP_UNAUTHORIZED && status !== HTTP_FORBIDDEN))
        return reply
      const detail = `${problem.detail} ${advice}`
      return toProblemReply({ ...problem, detail }, exitStatus === undefined ? {} : { exitStatus })
    }
  }

  private async queryServers(json: object, headers: UpstreamRequest['headers']): Promise<HttpReply> {
    const sharedDeadline = performance.now() + FIRST_RESPONSE_TIMEOUT_MS
    const failures: string[] = []
    let internalErrorCount = 0
    let refusal: HttpReply | undefined
    const servers = this.listServers()
    const orderedServers = [...servers].sort(
      (a, b) => Number(b === this.preferredServer) - Number(a === this.preferredServer),
    )
    for (const server of orderedServers) {
      try {
        const deadline = Math.max(sharedDeadline, performance.now() + MIN_SERVER_TIMEOUT_MS)
        const reply = await this.queryServer(server, { json, headers, deadline })
        if (reply.status === HTTP_UNAUTHORIZED) {
          refusal ??= reply
          failures.push(`Query to ${server} failed: it does not accept this node's credentials.`)
          continue
        }
        this.preferredServer = server
        if (failures.length === 0) return reply
        const upstreamWarnings = reply.warningText === undefined ? [] : [reply.warningText]
        const lines = [...failures, `Showing the result from ${server}.`, ...upstreamWarnings]
        return { ...reply, warningText: lines.join('\n') }
      } catch (error) {
        if (isUnexpectedError(error)) reportUnexpectedError(error, this.log)
        if (isUnexpectedError(error) || error instanceof UpstreamInternalError) internalErrorCount++
        const reason = errorMessage(error)
        this.log.warning(`query to ${server} failed: ${reason}`)
        failures.push(`Query to ${server} failed: ${reason}.`)
      }
    }
    if (refusal) return refusal
    const reason = ['No telemetry server could run the query:', ...failures].join('\n  ')
    // Retrying can help only if at least one server failed for another reason than a bug.
    if (internalErrorCount === servers.length)
      return toProblemReply(createProblem(500, 'internal-error', reason))
    return toProblemReply(createProblem(503, 'unanswered', reason))
  }

  private async queryServer(server: string, request: UpstreamRequest): Promise<HttpReply> {
    const response = await this.send(server, request)
    const { statusCode: status = 500, headers } = response
    const warningHeader = headers[WARNING_HEADER]
    const exitHeader = headers[EXIT_STATUS_HEADER]
    const extra = {
      ...(typeof warningHeader === 'string' ? { warningText: decodeURIComponent(warningHeader) } : {}),
      ...(typeof exitHeader === 'string' && /^[0-3]$/.test(exitHeader)
        ? { exitStatus: Number(exitHeader) }
        : {}),
    }
    if (status < 400)
      return { ...extra, status, type: headers['content-type'] ?? 'text/plain', body: response }
    const { code, facts, sentence } = parseErrorResponse(
      (await readBodyText(response, MAX_ERROR_BODY_BYTES)) ?? '',
    )
    const reason = sentence || `status ${status}`
    if (status === 500) throw new UpstreamInternalError(stripPeriod(reason))
    if (status > 500) throw new Error(stripPeriod(reason))
    return toProblemReply(createProblem(status, code, reason, facts), extra)
  }

  private async send(server: string, { json, headers, deadline }: UpstreamRequest): Promise<IncomingMessage> {
    const destination = this.pool.getDestination(server, QUERY_HTTPS_PORT, (fingerprint, socket) => {
      const issuer = getPeerIssuerFingerprint(socket, HTTPS_CERT_SUBJECT)
      this.knownServers.verifyOrPin(server, issuer ?? fingerprint, fingerprint)
    })
    try {
      return await sendRequest(destination, {
        path: runQueryRoute.path,
        headers,
        json,
        timeouts: {
          firstResponseMs: Math.max(0, deadline - performance.now()),
          processingMs: PROCESSING_TIMEOUT_MS,
          bodyIdleMs: STALL_TIMEOUT_MS,
        },
        createTimeoutError: (timeout) => new Error(TIMEOUT_MESSAGES[timeout]),
      })
    } catch (error) {
      const isRefused = (error as NodeJS.ErrnoException).code === 'ECONNREFUSED'
      throw isRefused ? new Error('netqd is not running on that server') : error
    }
  }
}
