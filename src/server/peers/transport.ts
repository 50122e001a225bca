import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { z } from 'zod'
import { PinnedHttpsClient, readResponseBody } from '../../http/pinned-client.ts'
import type { ClusterMembership } from '../../model/cluster/report.ts'
import { unreachableReasons } from '../../model/messages/unreachable.ts'
import { MAX_PEER_RESPONSE_BYTES, MEMBERSHIPS_HEADER, PEER_PORT } from '../../model/protocol/peer.ts'
import { membershipListSchema } from '../../model/protocol/peer-report.ts'
import { parseJsonWithSchema } from '../../model/schemas.ts'
import { toPrintable } from '../../text/format/table.ts'
import { parseProblem } from '../../text/parse/problem.ts'
import type { ServerIdentity } from '../pki/identity.ts'
import type { ClusterState } from './cluster-state.ts'
import { type CandidateSource, PeerUnreachableError, verifyPeerCertificate } from './pinning.ts'

/** A server that has not answered by then is shown as unreachable, in milliseconds. */
export const PEER_TIMEOUT_MS = 1200
/**
 * How long a connection to one may take, in milliseconds: longer, so that who asks is told of the answer that
 * is missing.
 */
const CONNECT_TIMEOUT_MS = 2 * PEER_TIMEOUT_MS
/** How many connections to a server are kept. It takes 200 from all the others. */
const MAX_IDLE_CONNECTIONS = 4
/** What is shown of a peer's reason, in characters. */
const MAX_REASON_CHARS = 1000

/** A peer says this of this server: status 403. */
export class NotAMemberError extends PeerUnreachableError {}

export interface PeerRequest<T> {
  readonly path: string
  /** Absent: it is a GET. */
  readonly body?: object
  /** How long the answer may take, in milliseconds, and how many bytes it may have. */
  readonly timeoutMs?: number
  readonly maxBytes?: number
  readonly schema: z.ZodType<T>
  /** What it is asked for, as in `10.0.0.6 answered something that is no report`. */
  readonly description: string
  /** Says whether this certificate is taken, in the place of what is known; throws if not. */
  readonly verify?: (fingerprint: string | undefined) => void
  /** Called before the promise is settled, also where the question is refused. */
  readonly onLists?: (lists: ClusterMembership[]) => void
}

/**
 * One question to another server, and its answer: over mutual TLS, in time, no larger than it may be, and as
 * its schema has it.
 */
export class PeerTransport {
  private readonly state: ClusterState
  private readonly https: PinnedHttpsClient
  private readonly candidates: CandidateSource
  private readonly onLost: () => void

  /** @param onLost told when a connection to another server ends: it may be gone */
  constructor(
    identity: ServerIdentity,
    state: ClusterState,
    address: string,
    candidates: CandidateSource,
    onLost: () => void,
  ) {
    this.candidates = candidates
    this.onLost = onLost
    this.state = state
    this.https = new PinnedHttpsClient({
      identity,
      localAddress: address,
      connectMs: CONNECT_TIMEOUT_MS,
      maxKeepAliveSockets: MAX_IDLE_CONNECTIONS,
    })
  }

  /**
   * Only a connection that was of use: one that is refused would be looked for again at once, and for ever.
   */
  private watchForClose(socket: Socket): void {
    if (!socket.listeners('close').includes(this.onLost)) socket.once('close', this.onLost)
  }

  /** Rejects with a sentence; with NoReport where there is no answer. */
  async request<T>(
    ip: string,
    {
      path,
      body,
      timeoutMs = PEER_TIMEOUT_MS,
      maxBytes = MAX_PEER_RESPONSE_BYTES,
      schema,
      description,
      verify,
      onLists,
    }: PeerRequest<T>,
  ): Promise<T> {
    const { response, abort } = this.https.request({
      host: ip,
      port: PEER_PORT,
      path,
      body: body && JSON.stringify(body),
      verifyCertificate:
        verify ?? ((fingerprint) => verifyPeerCertificate(this.state, ip, fingerprint, this.candidates)),
    })
    const onTimeout = () =>
      abort(new PeerUnreachableError(unreachableReasons.create('no-answer', { server: ip, ms: timeoutMs })))
    const timer = setTimeout(onTimeout, timeoutMs)
    try {
      const incoming = await response
      // At the end of the answer it is gone from it: it is kept for the next question.
      const { socket, headers } = incoming
      const text = await readResponseBody(incoming, maxBytes, ip)
      const listsHeader = headers[MEMBERSHIPS_HEADER]
      if (typeof listsHeader === 'string')
        onLists?.(
          parseJsonWithSchema(membershipListSchema, listsHeader, `${ip} sent an invalid membership header`),
        )
      if (incoming.statusCode !== 200) throw toPeerError(ip, incoming, text)
      const value = parseJsonWithSchema(schema, text, `${ip} sent an invalid ${description}`)
      this.watchForClose(socket)
      return value
    } catch (error) {
      const code = ERRNO_REASONS[(error as NodeJS.ErrnoException).code ?? '']
      throw code ? new PeerUnreachableError(unreachableReasons.create(code, { server: ip })) : error
    } finally {
      clearTimeout(timer)
    }
  }

  close(): void {
    this.https.close()
  }
}

/** What the codes of the operating system say of a peer. */
const ERRNO_REASONS: Readonly<Record<string, 'not-running' | 'hung-up' | 'no-route' | undefined>> = {
  ECONNREFUSED: 'not-running',
  ECONNRESET: 'hung-up',
  EPIPE: 'hung-up',
  EHOSTUNREACH: 'no-route',
  ENETUNREACH: 'no-route',
}

/** What a peer says of why it does not answer; it is shown on terminals. */
function toPeerError(ip: string, { statusCode }: IncomingMessage, text: string): Error {
  const { code, facts, sentence: detail } = parseProblem(text)
  // It does not know the question: what it refuses has a code.
  if (statusCode === 404 && code === 'said')
    return new Error(`${ip} runs an older version of netq: upgrade it first`)
  const message =
    toPrintable(detail).slice(0, MAX_REASON_CHARS) || `${ip} responded with HTTP status ${statusCode}`
  if (statusCode !== 403) return new Error(message)
  const reason = unreachableReasons.schema.safeParse({ code, facts }).data
  return new NotAMemberError(reason ?? unreachableReasons.create('said', { sentence: message }))
}
