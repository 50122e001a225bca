import type { Server } from 'node:https'
import { type FastifyInstance, fastify } from 'fastify'
import type { z } from 'zod'
import { limitConnections, SLOW_REQUEST_CHECK_INTERVAL_MS } from '../../http/connection-limiter.ts'
import { FASTIFY_NO_SCHEMA_OPTIONS } from '../../http/fastify-options.ts'
import type { ServerReport } from '../../model/cluster/report.ts'
import { errorToProblem, validateRequest } from '../../model/messages/error-http.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { createProblem, PROBLEM_CONTENT_TYPE, type ProblemDetails } from '../../model/messages/problem.ts'
import {
  type DecommissionPeerRequest,
  type DecommissionPeerResponse,
  type HistoryPeerRequest,
  MAX_CHECK_INPUT_CHARS,
  MAX_NOTIFIER_BODY_BYTES,
  MAX_STAGE_BODY_BYTES,
  MEMBERSHIPS_HEADER,
  type NotifierPeerRequest,
  type NotifierPeerResponse,
  peerRequestSchemas,
  type StagePeerRequest,
} from '../../model/protocol/peer.ts'
import { encodeServerReport } from '../../model/protocol/peer-report.ts'
import type { TokenEdit, TokenOutcome } from '../../model/settings/api-token.ts'
import type { EnrollmentEdit, EnrollmentOutcome } from '../../model/settings/enrollment.ts'
import type { LimitEdit } from '../../model/settings/limits.ts'
import { getPeerFingerprint } from '../../platform/net/tls-connect.ts'
import type { Identity } from '../pki/identity.ts'
import type { ClusterState } from './cluster-state.ts'
import { type Candidates, NotTrusted, trust } from './pinning.ts'

/**
 * What this server gives a peer: for its TLS handshake, for a question, and for a connection without any, in
 * milliseconds.
 */
const HANDSHAKE_MS = 5000
const REQUEST_MS = 10_000
const IDLE_MS = 60_000
/** The others have 4 connections each; strangers are servers that an operator asks of in a dry run. */
const PLACES = { all: 200, each: 16, eachPerSecond: 30, strangersPerSecond: 20, questionsPerSecond: 1000 }
const NO_QUESTION = 'that is no question for this server'

/** What a peer may ask of this server. Handlers throw a sentence to refuse. */
export interface PeerHandlers {
  report(): Promise<ServerReport>
  clusterKey(ip: string): string
  vote(ip: string, epoch: number): boolean
  /** Has the Sentinel here replace `ip`, in an epoch above `epoch`. */
  failover(ip: string, epoch: number): Promise<void>
  /** `ip`: where it was asked to take this change back. */
  cancel(id: string, ip: string): void
  /** @param wanted whether `ip` still waits for the answer */
  takeOver(ip: string, offset: number, wanted: () => boolean): Promise<void>
  /** Looks again at once. */
  hurry(): void
  renewSentinel(master: string, epoch: number): Promise<void>
  /** The certificate of another member, as an operator named it on `ip`. */
  trust(server: string, fingerprint: string, ip: string): void
  /** Takes what is staged of a backup into the store of this server, the master (remote-staging.ts). */
  stage(question: StagePeerRequest): Promise<void>
  /** Reads or writes what the notifiers of all servers share, in the store of this server, the master. */
  notifier(question: NotifierPeerRequest): Promise<NotifierPeerResponse>
  /** Removes hosts that are gone from the store of this server, the master. */
  decommission(removal: DecommissionPeerRequest): Promise<DecommissionPeerResponse>
  /** Keeps or deletes a token of the REST API in the store of this server, the master. */
  token(edit: TokenEdit): Promise<TokenOutcome>
  /** Changes who is let in, in the store of this server, the master. */
  enrolment(edit: EnrollmentEdit): Promise<EnrollmentOutcome>
  /** Sets a limit in the store of this server, the master. */
  limit(edit: LimitEdit): Promise<void>
  /** Whether clear text is refused, in the store of this server, the master. */
  clearText(refused: boolean): Promise<void>
  /** What this server's InfluxDB has of the interface statistics; rejects with a sentence. */
  stats(question: z.infer<typeof peerRequestSchemas.stats>): Promise<object>
  /** What this server's netq-history has; rejects with a sentence. */
  past(question: HistoryPeerRequest): Promise<object>
  candidates: Candidates
}

/** The server's side; listen with `{ host: address, port: PEER_PORT }`. */
export function peerServer(
  identity: Identity,
  state: ClusterState,
  handlers: PeerHandlers,
): FastifyInstance<Server> {
  const server = fastify({
    ...FASTIFY_NO_SCHEMA_OPTIONS,
    https: {
      key: identity.key,
      cert: identity.certificate,
      requestCert: true,
      rejectUnauthorized: false,
      handshakeTimeout: HANDSHAKE_MS,
      connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS,
    },
    bodyLimit: 64 * 1024,
    requestTimeout: REQUEST_MS,
    connectionTimeout: IDLE_MS,
    forceCloseConnections: true,
  })
  const known = (ip: string) => state.desired?.order.includes(ip) || handlers.candidates().includes(ip)
  limitConnections(server.server, { ...PLACES, isTrusted: known })
  const mustBeMember = (ip: string) => {
    if (!state.desired?.order.includes(ip))
      throw new ApiError(apiErrors.create('no-other-server', { server: ip }))
  }
  server.addHook('onRequest', async (call, reply) => {
    const fingerprint256 = getPeerFingerprint(call.raw.socket)
    const lists = state.listsWithout(call.ip)
    if (lists.length > 0 && fingerprint256 === state.pin(call.ip))
      reply.header(MEMBERSHIPS_HEADER, JSON.stringify(lists))
    trust(state, call.ip, fingerprint256, handlers.candidates)
  })
  server.setErrorHandler(async (error, call, reply) => {
    const problem = error instanceof NotTrusted ? problemOfStranger(error) : errorToProblem(error)
    if (call.headers.accept === PROBLEM_CONTENT_TYPE)
      return reply.code(problem.status).type(PROBLEM_CONTENT_TYPE).send(problem)
    // A former version knows no other status, and the sentence alone.
    return reply
      .code(problem.status === 403 ? 403 : 409)
      .type('text/plain')
      .send(problem.detail)
  })
  server.get('/v1/report', async () => encodeServerReport(await handlers.report()))
  server.post('/v1/join', async (call) => ({ key: handlers.clusterKey(call.ip) }))
  server.post('/v1/vote', async (call) => {
    const { epoch } = validateRequest(peerRequestSchemas.vote, call.body, NO_QUESTION)
    return { granted: handlers.vote(call.ip, epoch) }
  })
  server.post('/v1/cancel', async (call) => {
    handlers.cancel(validateRequest(peerRequestSchemas.cancel, call.body, NO_QUESTION).id, call.ip)
    return {}
  })
  server.post('/v1/failover', async (call) => {
    const { epoch } = validateRequest(peerRequestSchemas.failover, call.body ?? {}, NO_QUESTION)
    await handlers.failover(call.ip, epoch)
    return {}
  })
  server.post('/v1/take-over', async (call) => {
    const { offset } = validateRequest(peerRequestSchemas.takeOver, call.body, NO_QUESTION)
    await handlers.takeOver(call.ip, offset, () => !call.raw.socket.destroyed)
    return {}
  })
  server.post('/v1/renew-sentinel', async (call) => {
    const { master, epoch } = validateRequest(peerRequestSchemas.renewSentinel, call.body, NO_QUESTION)
    mustBeMember(master)
    await handlers.renewSentinel(master, epoch)
    return {}
  })
  server.post('/v1/trust', async (call) => {
    const { server: named, fingerprint } = validateRequest(peerRequestSchemas.trust, call.body, NO_QUESTION)
    state.member()
    mustBeMember(named)
    handlers.trust(named, fingerprint, call.ip)
    return {}
  })
  server.post('/v1/stage', { bodyLimit: MAX_STAGE_BODY_BYTES }, async (call) => {
    await handlers.stage(validateRequest(peerRequestSchemas.stage, call.body, NO_QUESTION))
    return {}
  })
  server.post('/v1/notifier', { bodyLimit: MAX_NOTIFIER_BODY_BYTES }, async (call) =>
    handlers.notifier(validateRequest(peerRequestSchemas.notifier, call.body, NO_QUESTION)),
  )
  server.post('/v1/decommission', async (call) =>
    handlers.decommission(validateRequest(peerRequestSchemas.decommission, call.body, NO_QUESTION)),
  )
  server.post('/v1/token', { bodyLimit: 2 * MAX_CHECK_INPUT_CHARS }, async (call) => ({
    outcome: await handlers.token(validateRequest(peerRequestSchemas.token, call.body, NO_QUESTION)),
  }))
  server.post('/v1/clear-text', async (call) => {
    await handlers.clearText(validateRequest(peerRequestSchemas.clearText, call.body, NO_QUESTION).refused)
    return {}
  })
  server.post('/v1/enrolment', async (call) =>
    handlers.enrolment(validateRequest(peerRequestSchemas.enrolment, call.body, NO_QUESTION)),
  )
  server.post('/v1/limit', async (call) => {
    await handlers.limit(validateRequest(peerRequestSchemas.limit, call.body, NO_QUESTION))
    return {}
  })
  server.post('/v1/stats', async (call) =>
    handlers.stats(validateRequest(peerRequestSchemas.stats, call.body, NO_QUESTION)),
  )
  server.post('/v1/past', async (call) =>
    handlers.past(validateRequest(peerRequestSchemas.past, call.body, NO_QUESTION)),
  )
  server.post('/v1/hurry', async () => {
    handlers.hurry()
    return {}
  })
  return server as FastifyInstance<Server>
}

const problemOfStranger = ({ message, reason }: NotTrusted): ProblemDetails =>
  createProblem(403, reason.code, message, reason.facts)
