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

/** A peer that has not responded within this time is shown as unreachable. */
export const PEER_TIMEOUT_MS = 1200
/** Longer than the request timeout, so that the caller sees a missing response, not a connect error. */
const CONNECT_TIMEOUT_MS = 2 * PEER_TIMEOUT_MS
/** Per peer. A peer accepts 200 connections in total. */
const MAX_IDLE_CONNECTIONS = 4
/** Length at which a peer's error message is truncated. */
const MAX_REASON_CHARS = 1000

/** The peer does not accept this server as a member (HTTP 403). */
export class NotAMemberError extends PeerUnreachableError {}

export interface PeerRequest<T> {
  readonly path: string
  /** A request without a body is a GET. */
  readonly body?: object
  readonly timeoutMs?: number
  readonly maxBytes?: number
  readonly schema: z.ZodType<T>
  /** Names the expected response in errors, as in `10.0.0.6 sent an invalid report`. */
  readonly description: string
  /** Replaces the check against the pinned certificate. Throws to reject. */
  readonly verify?: (fingerprint: string | undefined) => void
  /** Receives the peer's membership header before the request settles, even if the peer rejects it. */
  readonly onLists?: (lists: ClusterMembership[]) => void
}

/** Sends requests to peers over mutual TLS, with a timeout, a size limit and schema validation. */
export class PeerTransport {
  private readonly state: ClusterState
  private readonly https: PinnedHttpsClient
  private readonly candidates: CandidateSource
  private readonly onLost: () => void

  /** @param onLost called when a connection to a peer closes, which may mean that the peer is down */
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
   * Call only after a successful request: for a rejected connection, `onLost` would trigger an endless loop
   * of immediate retries.
   */
  private watchForClose(socket: Socket): void {
    if (!socket.listeners('close').includes(this.onLost)) socket.once('close', this.onLost)
  }

  /** Rejects with PeerUnreachableError if the peer does not respond. */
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
      // Save the socket now: once the response ends, it is detached and returned to the pool.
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
      if (!code) throw error
      throw new PeerUnreachableError(unreachableReasons.create(code, { server: ip }), { cause: error })
    } finally {
      clearTimeout(timer)
    }
  }

  close(): void {
    this.https.close()
  }
}

const ERRNO_REASONS: Readonly<Record<string, 'not-running' | 'hung-up' | 'no-route' | undefined>> = {
  ECONNREFUSED: 'not-running',
  ECONNRESET: 'hung-up',
  EPIPE: 'hung-up',
  EHOSTUNREACH: 'no-route',
  ENETUNREACH: 'no-route',
}

/** Converts a peer's error response. The text is sanitized because it is shown on terminals. */
function toPeerError(ip: string, { statusCode }: IncomingMessage, text: string): Error {
  const { code, facts, sentence: detail } = parseProblem(text)
  // A 404 without an error code means that the peer does not know the route.
  if (statusCode === 404 && code === 'said')
    return new Error(`${ip} runs an older version of netq: upgrade it first`)
  const message =
    toPrintable(detail).slice(0, MAX_REASON_CHARS) || `${ip} responded with HTTP status ${statusCode}`
  if (statusCode !== 403) return new Error(message)
  const reason = unreachableReasons.schema.safeParse({ code, facts }).data
  return new NotAMemberError(reason ?? unreachableReasons.create('said', { sentence: message }))
}
