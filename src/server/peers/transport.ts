import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { z } from 'zod'
import { PinnedHttpsClient, readResponseBody } from '../../http/pinned-client.ts'
import type { ClusterMembership } from '../../model/cluster/report.ts'
import { unreachableReasons } from '../../model/messages/unreachable.ts'
import { MAX_PEER_RESPONSE_BYTES, MEMBERSHIPS_HEADER, PEER_PORT } from '../../model/protocol/peer.ts'
import { membershipListSchema } from '../../model/protocol/peer-report.ts'
import { parseJsonWithSchema } from '../../model/protocol/primitives.ts'
import { toPrintable } from '../../text/format/table.ts'
import { parseProblem } from '../../text/parse/problem.ts'
import type { Identity } from '../pki/identity.ts'
import type { ClusterState } from './cluster-state.ts'
import { type Candidates, NoReport, trust } from './pinning.ts'

/** A server that has not answered by then is shown as unreachable, in milliseconds. */
export const ANSWER_MS = 1200
/**
 * How long a connection to one may take, in milliseconds: longer, so that who asks is told of the answer that
 * is missing.
 */
const CONNECT_MS = 2 * ANSWER_MS
/** How many connections to a server are kept. It takes 200 from all the others. */
const CONNECTIONS = 4
/** What is shown of a peer's reason, in characters. */
const REASON_LENGTH = 1000

/** A peer says this of this server: status 403. */
export class TakenForStranger extends NoReport {}

export interface Question<T> {
  readonly path: string
  /** Absent: it is a GET. */
  readonly body?: object
  /** How long the answer may take, in milliseconds, and how many bytes it may have. */
  readonly ms?: number
  readonly bytes?: number
  readonly answer: z.ZodType<T>
  /** What it is asked for, as in `10.0.0.6 answered something that is no report`. */
  readonly what: string
  /** Says whether this certificate is taken, in the place of what is known; throws if not. */
  readonly judge?: (fingerprint: string | undefined) => void
  /** Called before the promise is settled, also where the question is refused. */
  readonly onLists?: (lists: ClusterMembership[]) => void
}

/**
 * One question to another server, and its answer: over mutual TLS, in time, no larger than it may be, and as
 * its schema has it.
 */
export class PeerWire {
  private readonly state: ClusterState
  private readonly https: PinnedHttpsClient
  private readonly candidates: Candidates
  private readonly onLost: () => void

  /** @param onLost told when a connection to another server ends: it may be gone */
  constructor(
    identity: Identity,
    state: ClusterState,
    address: string,
    candidates: Candidates,
    onLost: () => void,
  ) {
    this.candidates = candidates
    this.onLost = onLost
    this.state = state
    this.https = new PinnedHttpsClient({
      identity,
      localAddress: address,
      connectMs: CONNECT_MS,
      maxKeepAliveSockets: CONNECTIONS,
    })
  }

  /**
   * Only a connection that was of use: one that is refused would be looked for again at once, and for ever.
   */
  private watch(socket: Socket): void {
    if (!socket.listeners('close').includes(this.onLost)) socket.once('close', this.onLost)
  }

  /** Rejects with a sentence; with NoReport where there is no answer. */
  async ask<T>(
    ip: string,
    {
      path,
      body,
      ms = ANSWER_MS,
      bytes = MAX_PEER_RESPONSE_BYTES,
      answer,
      what,
      judge,
      onLists,
    }: Question<T>,
  ): Promise<T> {
    const { response, abort } = this.https.request({
      host: ip,
      port: PEER_PORT,
      path,
      body: body && JSON.stringify(body),
      verifyCertificate: judge ?? ((fingerprint) => trust(this.state, ip, fingerprint, this.candidates)),
    })
    const late = () => abort(new NoReport(unreachableReasons.create('no-answer', { server: ip, ms })))
    const timer = setTimeout(late, ms)
    try {
      const answered = await response
      // At the end of the answer it is gone from it: it is kept for the next question.
      const { socket, headers } = answered
      const text = await readResponseBody(answered, bytes, `${ip} answered`)
      const newest = headers[MEMBERSHIPS_HEADER]
      if (typeof newest === 'string')
        onLists?.(parseJsonWithSchema(membershipListSchema, newest, `${ip} told lists that are none`))
      if (answered.statusCode !== 200) throw refusalOf(ip, answered, text)
      const value = parseJsonWithSchema(answer, text, `${ip} answered something that is no ${what}`)
      this.watch(socket)
      return value
    } catch (error) {
      const code = SAID[(error as NodeJS.ErrnoException).code ?? '']
      throw code ? new NoReport(unreachableReasons.create(code, { server: ip })) : error
    } finally {
      clearTimeout(timer)
    }
  }

  close(): void {
    this.https.close()
  }
}

/** What the codes of the operating system say of a peer. */
const SAID: Readonly<Record<string, 'not-running' | 'hung-up' | 'no-route' | undefined>> = {
  ECONNREFUSED: 'not-running',
  ECONNRESET: 'hung-up',
  EPIPE: 'hung-up',
  EHOSTUNREACH: 'no-route',
  ENETUNREACH: 'no-route',
}

/** What a peer says of why it does not answer; it is shown on terminals. */
function refusalOf(ip: string, { statusCode }: IncomingMessage, text: string): Error {
  const { code, facts, sentence: said } = parseProblem(text)
  // It does not know the question: what it refuses has a code.
  if (statusCode === 404 && code === 'said')
    return new Error(`${ip} runs an older version of netq: upgrade it first`)
  const sentence = toPrintable(said).slice(0, REASON_LENGTH) || `${ip} answered with status ${statusCode}`
  if (statusCode !== 403) return new Error(sentence)
  const reason = unreachableReasons.schema.safeParse({ code, facts }).data
  return new TakenForStranger(reason ?? unreachableReasons.create('said', { sentence }))
}
