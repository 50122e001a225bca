import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { PROMETHEUS_CONTENT_TYPE } from '../../base/text/format/prometheus.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import { ExecutionSlots, RequestQueue } from '../../http/request-queue.ts'
import type { ResponseMemoryBudget } from '../../http/response-memory-budget.ts'
import { COLLECTORS, type Collector, DEFAULT_COLLECTORS } from './metric-set.ts'
import type { ScrapeRequest } from './scrape.ts'

/** One token may serve a pair of Prometheus servers with several jobs each. */
const QUEUE_LIMITS = { maxWaiting: 32, maxPerClient: 16, deadlineMs: 55_000 }
const MAX_HOSTNAME_CHARS = 253
const PARAMETERS = ['collect[]', 'hostname', 'role']

/** Serves authorized scrapes, one at a time and apart from the queues of the queries. */
export class MetricsEndpoint {
  private readonly scrape: (request: ScrapeRequest) => Promise<Uint8Array>
  private readonly responseBudget: ResponseMemoryBudget
  private readonly queue = new RequestQueue(new ExecutionSlots(1), QUEUE_LIMITS)

  /** @param scrape returns the metrics as gzip */
  constructor(scrape: (request: ScrapeRequest) => Promise<Uint8Array>, responseBudget: ResponseMemoryBudget) {
    this.scrape = scrape
    this.responseBudget = responseBudget
  }

  /** Rejects if the parameters are invalid, the store is unavailable, or the response cannot be sent. */
  async respond(
    clientId: string,
    parameters: URLSearchParams,
    incoming: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const request = parseScrapeRequest(parameters)
    await this.queue.run(clientId, {
      // Prometheus disconnects at its scrape timeout.
      execute: async () => (incoming.socket.destroyed ? undefined : this.scrape(request)),
      deliver: async (gzip) =>
        gzip && this.responseBudget.send(response, toReply(gzip, acceptsGzip(incoming))),
    })
  }
}

function parseScrapeRequest(parameters: URLSearchParams): ScrapeRequest {
  const refuse = (detail: string) => new HttpError(400, 'bad-parameter', detail)
  for (const name of parameters.keys()) {
    if (!PARAMETERS.includes(name))
      throw refuse(`Unknown parameter "${truncatePrintable(name)}". Use ${PARAMETERS.join(', ')}.`)
    if (name !== 'collect[]' && parameters.getAll(name).length > 1)
      throw refuse(`The parameter ${name} may be given only once.`)
  }
  const collectors = parameters.getAll('collect[]') as Collector[]
  const unknown = collectors.find((name) => !COLLECTORS.includes(name))
  if (unknown !== undefined)
    throw refuse(`Unknown collector "${truncatePrintable(unknown)}". Use ${COLLECTORS.join(', ')}.`)
  const hostname = parameters.get('hostname')
  const role = parameters.get('role')
  if (hostname !== null && (hostname === '' || hostname.length > MAX_HOSTNAME_CHARS))
    throw refuse(`The parameter hostname must be a name or pattern of 1 to ${MAX_HOSTNAME_CHARS} characters.`)
  if (role !== null && role !== 'master') throw refuse('The only value of the parameter role is master.')
  return {
    collectors: collectors.length > 0 ? collectors : DEFAULT_COLLECTORS,
    ...(hostname === null ? {} : { hostname }),
    isMasterOnly: role !== null,
  }
}

const acceptsGzip = ({ headers }: IncomingMessage): boolean =>
  String(headers['accept-encoding'])
    .split(',')
    .some((coding) => /^\s*gzip\s*(;\s*q=(?!0(\.0*)?\s*$).*)?$/i.test(coding))

/** Other clients get the text as they read it, so only the compressed form is ever held. */
function toReply(gzip: Uint8Array, isCompressed: boolean): HttpReply {
  return {
    status: 200,
    type: PROMETHEUS_CONTENT_TYPE,
    body: isCompressed ? Readable.from([gzip]) : createGunzip().end(gzip),
    heldChars: gzip.length,
    headers: {
      'cache-control': 'no-store',
      vary: 'accept-encoding',
      ...(isCompressed && { 'content-encoding': 'gzip' }),
    },
  }
}
