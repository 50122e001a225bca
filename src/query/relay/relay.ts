import type { IncomingMessage } from 'node:http'
import type { KnownServers } from '../../http/known-servers.ts'
import { PinnedHttpsClient } from '../../http/pinned-client.ts'
import { type HttpReply, toProblemReply } from '../../http/reply.ts'
import { HTTPS_CERT_SUBJECT } from '../../model/cluster/connections.ts'
import { createProblem } from '../../model/messages/problem.ts'
import { addLegacyFields } from '../../model/protocol/legacy-queries.ts'
import { EXIT_HEADER, SHOW_PORT, type ShowRequest, WARNING_HEADER } from '../../model/protocol/local-api.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import { readBodyText } from '../../platform/net/body.ts'
import { getPeerIssuerFingerprint } from '../../platform/net/tls-connect.ts'
import { stripPeriod } from '../../text/format/punctuate.ts'
import { parseProblem } from '../../text/parse/problem.ts'

/** A server that has not taken the connection by then is passed over; milliseconds. */
const CONNECT_MS = 1000
/**
 * How long it may take until some server begins its answer or says that it is at work on it, and what each
 * has at least; milliseconds.
 */
const ANSWER_MS = 4500
const EACH_MS = 2000
/** How long a server may work on an answer once it has said that it does, as `netq` has it; milliseconds. */
const AT_WORK_MS = 58_000
/** An answer that stops coming is given up after this, in milliseconds. */
const STALL_MS = 30_000
/** The most that a server's reason for not answering may have, in bytes. */
const REASON_BYTES = 16_000

/** A question that is on its way: to whom, as text, and until when (performance.now()). */
interface Question {
  readonly body: string
  readonly until: number
}

/**
 * netqd on a node: hands each question to the netqd of a telemetry server, over HTTPS, and its answer back.
 * The servers are asked in order, the one that answered last first; one that cannot be reached, whose
 * certificate is not the known one, or that cannot answer (5xx) is passed over.
 */
export class QueryRelay {
  private readonly servers: () => readonly string[]
  private readonly known: KnownServers
  private readonly log: Log
  private readonly https: PinnedHttpsClient
  /** Who answered last. */
  private first: string | undefined

  /**
   * @param servers those of now, at least one
   * @param vrf the VRF in which they are; the default one if left out
   */
  constructor(servers: () => readonly string[], known: KnownServers, log: Log, vrf?: string) {
    this.https = new PinnedHttpsClient({ vrf, connectMs: CONNECT_MS, maxKeepAliveSockets: 0 })
    this.servers = servers
    this.known = known
    this.log = log
  }

  async show(asked: ShowRequest): Promise<HttpReply> {
    const [body, until] = [JSON.stringify(addLegacyFields(asked)), performance.now() + ANSWER_MS]
    const failures: string[] = []
    const servers = this.servers()
    const inTurn = [...servers].sort((a, b) => Number(b === this.first) - Number(a === this.first))
    for (const server of inTurn) {
      try {
        const reply = await this.ask(server, { body, until: Math.max(until, performance.now() + EACH_MS) })
        this.first = server
        if (failures.length === 0) return reply
        const said = reply.warningText === undefined ? [] : [reply.warningText]
        return {
          ...reply,
          warningText: [...failures, `Showing the result from ${server}.`, ...said].join('\n'),
        }
      } catch (error) {
        const why = errorMessage(error)
        this.log.warning(`query to ${server} failed: ${why}`)
        failures.push(`Query to ${server} failed: ${why}.`)
      }
    }
    const why = ['No telemetry server could run the query:', ...failures.map((line) => `  ${line}`)].join(
      '\n',
    )
    return toProblemReply(createProblem(503, 'unanswered', why))
  }

  private async ask(server: string, question: Question): Promise<HttpReply> {
    const response = await this.responseOf(server, question)
    const { statusCode: status = 500, headers } = response
    const [note, exit] = [headers[WARNING_HEADER], headers[EXIT_HEADER]]
    const more = {
      ...(typeof note === 'string' ? { warningText: decodeURIComponent(note) } : {}),
      ...(typeof exit === 'string' && /^[0-3]$/.test(exit) ? { exitStatus: Number(exit) } : {}),
    }
    if (status < 400)
      return { ...more, status, type: headers['content-type'] ?? 'text/plain', body: response }
    const { code, facts, sentence } = parseProblem((await readBodyText(response, REASON_BYTES)) ?? '')
    const why = sentence || `status ${status}`
    if (status >= 500) throw new Error(stripPeriod(why))
    return toProblemReply(createProblem(status, code, why, facts), more)
  }

  private async responseOf(server: string, { body, until }: Question): Promise<IncomingMessage> {
    let timer: NodeJS.Timeout | undefined
    const within = (ms: number, what: string) => {
      clearTimeout(timer)
      timer = setTimeout(() => abort(new Error(what)), ms)
    }
    const { response, abort } = this.https.request({
      host: server,
      port: SHOW_PORT,
      path: '/v1/show',
      body,
      verifyCertificate: (own, socket) =>
        this.known.verifyOrPin(server, getPeerIssuerFingerprint(socket, HTTPS_CERT_SUBJECT) ?? own, own),
      onConnected: () => within(Math.max(0, until - performance.now()), 'timed out waiting for a response'),
      onProcessing: () => within(AT_WORK_MS, 'timed out waiting for the query to finish'),
    })
    try {
      const head = await response
      head.setTimeout(STALL_MS, () => abort(new Error('the response stalled')))
      return head
    } catch (error) {
      const refused = (error as NodeJS.ErrnoException).code === 'ECONNREFUSED'
      throw refused ? new Error('netqd is not running on that server') : error
    } finally {
      clearTimeout(timer)
    }
  }
}
