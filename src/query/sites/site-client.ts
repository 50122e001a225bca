import type { IncomingMessage } from 'node:http'
import { stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { PinnedPool } from '../../http/client/pinned-pool.ts'
import { type HttpRequest, sendRequest } from '../../http/client/request.ts'
import {
  describeConnectionError,
  IdentityMismatchError,
  requireServerIdentity,
} from '../../http/client/server-identity.ts'
import {
  EXIT_STATUS_HEADER,
  NOTE_CODES_HEADER,
  QUERY_HTTPS_PORT,
  type QueryRequest,
  WARNING_HEADER,
} from '../../protocol/cluster/local-api.ts'
import { aliveRoute, runQueryRoute } from '../../protocol/query/routes.ts'
import type { SiteFailureKind } from '../../protocol/values/site-failures.ts'
import type { SiteAccess, SiteServer } from '../../settings/sites/schema.ts'
import {
  type ByteBudget,
  isFromStaleServer,
  readAnswer,
  type SiteAnswer,
  SiteError,
  type SiteResponse,
} from './answer.ts'

export interface SiteTimeouts {
  /** The next server is asked as well if one has not accepted the query by then. */
  readonly nextServerMs: number
  /** The same for a server that has accepted it, and may have died since. */
  readonly slowServerMs: number
  /** For the connection and `102 Processing`. */
  readonly acceptMs: number
  /** For the whole site. The relay of a node waits for 58 s. */
  readonly answerMs: number
}

const DEFAULT_TIMEOUTS: SiteTimeouts = {
  nextServerMs: 300,
  slowServerMs: 10_000,
  acceptMs: 3000,
  answerMs: 45_000,
}
/** A server allows a client eight pending queries. */
const MAX_SOCKETS = 8
/** A server closes a connection that is idle for 5 s. */
const KEEP_ALIVE_INTERVAL_MS = 3000
const KEEP_ALIVE_SPAN_MS = 600_000

/** Another server of the site would say the same. */
const FINAL_FAILURES: readonly SiteFailureKind[] = ['rejected', 'too-large']
/** If the servers fail in different ways, the first of these names the site's failure. */
const FAILURE_ORDER: readonly SiteFailureKind[] = [
  'unsupported',
  'token-refused',
  'wrong-certificate',
  'invalid',
  'unreachable',
]

interface Attempt {
  readonly server: SiteServer
  readonly result: SiteAnswer | SiteError
}

/** Queries one site, starting with the server that answered last. */
export class SiteClient {
  readonly access: SiteAccess
  private readonly timeouts: SiteTimeouts
  private readonly pool: PinnedPool
  private preferred: SiteServer
  private keepAliveTimer: NodeJS.Timeout | undefined
  private keepAliveUntil = 0
  private isClosed = false

  constructor(access: SiteAccess, timeouts: SiteTimeouts = DEFAULT_TIMEOUTS) {
    this.access = access
    this.timeouts = timeouts
    this.preferred = access.servers[0]!
    this.pool = new PinnedPool({ connectMs: timeouts.acceptMs, maxKeepAliveSockets: MAX_SOCKETS })
  }

  async query(
    request: QueryRequest,
    budget: ByteBudget,
  ): Promise<{ server: string; result: SiteAnswer | SiteError }> {
    const controller = new AbortController()
    const { answerMs } = this.timeouts
    const expire = () => controller.abort(new Error(`no answer within ${answerMs / 1000} s`))
    const timer = setTimeout(expire, answerMs)
    const attempts = await this.tryServers(request, budget, controller.signal).finally(() => {
      clearTimeout(timer)
      controller.abort(new Error('another server has answered'))
    })
    const best = attempts.find(isConclusive) ?? attempts.find(({ result }) => !(result instanceof SiteError))
    if (!best) return { server: this.preferred.address, result: summarizeFailures(attempts) }
    this.preferred = best.server
    if (!this.isClosed) this.keepAlive()
    return { server: best.server.address, result: best.result }
  }

  close(): void {
    this.isClosed = true
    clearInterval(this.keepAliveTimer)
    this.pool.close()
  }

  /** Resolves with the finished attempts, once one is conclusive or all servers have been tried. */
  private tryServers(request: QueryRequest, budget: ByteBudget, signal: AbortSignal): Promise<Attempt[]> {
    const { promise, resolve, reject } = Promise.withResolvers<Attempt[]>()
    const waiting = [this.preferred, ...this.access.servers.filter((server) => server !== this.preferred)]
    const attempts: Attempt[] = []
    let running: number = 0
    let timer: NodeJS.Timeout | undefined
    const scheduleNext = (delayMs: number) => {
      clearTimeout(timer)
      timer = setTimeout(startNext, delayMs).unref()
    }
    const startNext = () => {
      const server = signal.aborted ? undefined : waiting.shift()
      if (!server) return running === 0 ? resolve(attempts) : undefined
      running++
      scheduleNext(this.timeouts.nextServerMs)
      this.ask(server, request, budget, signal, () => scheduleNext(this.timeouts.slowServerMs))
        .then((result) => {
          running--
          attempts.push({ server, result })
          if (isConclusive({ server, result })) resolve([...attempts])
          else startNext()
        })
        .catch(reject)
    }
    startNext()
    return promise.finally(() => clearTimeout(timer))
  }

  private async ask(
    server: SiteServer,
    request: QueryRequest,
    budget: ByteBudget,
    signal: AbortSignal,
    onAccepted: () => void,
  ): Promise<SiteAnswer | SiteError> {
    const headers = { authorization: `Bearer ${this.access.token}` }
    const send = () =>
      this.send(server, {
        path: runQueryRoute.path,
        headers,
        json: request,
        onProcessing: onAccepted,
        signal,
      })
    try {
      // The server may have closed a kept connection just now.
      const response = await send().catch((error: NodeJS.ErrnoException) =>
        error.code === 'ECONNRESET' && !signal.aborted ? send() : Promise.reject(error),
      )
      onAccepted()
      return await readAnswer(request, toSiteResponse(response), budget)
    } catch (error) {
      if (error instanceof SiteError) return error
      const kind = error instanceof IdentityMismatchError ? 'wrong-certificate' : 'unreachable'
      return new SiteError(kind, describeConnectionError(error))
    }
  }

  private send({ address, fingerprint }: SiteServer, request: HttpRequest): Promise<IncomingMessage> {
    const destination = this.pool.getDestination(
      address,
      QUERY_HTTPS_PORT,
      requireServerIdentity(fingerprint),
    )
    return sendRequest(destination, { ...request, timeouts: { firstResponseMs: this.timeouts.acceptMs } })
  }

  /** Keeps a connection open for a while after a query, which saves the next one two round trips. */
  private keepAlive(): void {
    this.keepAliveUntil = performance.now() + KEEP_ALIVE_SPAN_MS
    this.keepAliveTimer ??= setInterval(() => {
      if (performance.now() > this.keepAliveUntil) {
        clearInterval(this.keepAliveTimer)
        this.keepAliveTimer = undefined
        return
      }
      const signal = AbortSignal.timeout(this.timeouts.acceptMs)
      this.send(this.preferred, { path: aliveRoute.path, json: {}, signal })
        .then((response) => response.on('error', () => {}).resume())
        // The next query finds another server.
        .catch(() => {})
    }, KEEP_ALIVE_INTERVAL_MS).unref()
  }
}

const isConclusive = ({ result }: Attempt): boolean =>
  result instanceof SiteError ? FINAL_FAILURES.includes(result.kind) : !isFromStaleServer(result)

function summarizeFailures(attempts: readonly Attempt[]): SiteError {
  const byReason = Map.groupBy(attempts, ({ result }) => stripPeriod((result as SiteError).message))
  const reasons = [...byReason].map(([reason, failed]) => {
    const addresses = failed.map(({ server }) => server.address).sort()
    return `${addresses.join(', ')}: ${reason}`
  })
  const kind = FAILURE_ORDER.find((one) => attempts.some(({ result }) => (result as SiteError).kind === one))
  return new SiteError(kind ?? 'unreachable', reasons.join('; '))
}

function toSiteResponse(response: IncomingMessage): SiteResponse {
  const getHeader = (name: string) => response.headers[name]?.toString()
  const warning = getHeader(WARNING_HEADER)
  const isDelimited = (getHeader('content-length') ?? getHeader('transfer-encoding')) !== undefined
  // Without a length, a connection that broke would look like the end of the answer.
  if (!isDelimited) throw new SiteError('invalid', 'it has no length')
  return {
    status: response.statusCode ?? 500,
    type: getHeader('content-type') ?? '',
    body: response,
    warningText: warning === undefined ? undefined : decodeWarnings(warning),
    noteCodes: getHeader(NOTE_CODES_HEADER),
    exit: getHeader(EXIT_STATUS_HEADER),
  }
}

function decodeWarnings(header: string): string {
  try {
    return decodeURIComponent(header)
  } catch {
    throw new SiteError('invalid', 'its warnings are malformed')
  }
}
