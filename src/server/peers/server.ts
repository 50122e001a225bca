import type { Server } from 'node:https'
import { type FastifyInstance, fastify } from 'fastify'
import type { z } from 'zod'
import { limitConnections, SLOW_REQUEST_CHECK_INTERVAL_MS } from '../../http/connection-limiter.ts'
import { FASTIFY_NO_SCHEMA_OPTIONS } from '../../http/fastify-options.ts'
import { isUnexpectedError, reportUnexpectedError } from '../../http/unexpected-error.ts'
import type { ServerReport } from '../../model/cluster/report.ts'
import { errorToProblem, validateRequest } from '../../model/messages/error-http.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { createProblem, PROBLEM_CONTENT_TYPE, type ProblemDetails } from '../../model/messages/problem.ts'
import {
  type DecommissionPeerRequest,
  type DecommissionPeerResponse,
  type HistoryPeerRequest,
  MAX_NOTIFIER_BODY_BYTES,
  MAX_STAGE_BODY_BYTES,
  MEMBERSHIPS_HEADER,
  type NotifierPeerRequest,
  type NotifierPeerResponse,
  peerRequestSchemas,
  type StagePeerRequest,
} from '../../model/protocol/peer.ts'
import { encodeServerReport } from '../../model/protocol/peer-report.ts'
import {
  SETTING_WRITES,
  type SettingEdit,
  type SettingKind,
  type SettingWriteResult,
} from '../../model/protocol/setting-writes.ts'
import type { Log } from '../../platform/log.ts'
import { getPeerFingerprint } from '../../platform/net/tls-connect.ts'
import type { ServerIdentity } from '../pki/identity.ts'
import type { ClusterState } from './cluster-state.ts'
import { type CandidateSource, UntrustedPeerError, verifyPeerCertificate } from './pinning.ts'

const HANDSHAKE_TIMEOUT_MS = 5000
const REQUEST_TIMEOUT_MS = 10_000
const IDLE_TIMEOUT_MS = 60_000
/** Each peer keeps 4 connections. Unknown clients are typically servers probing for a dry run. */
const CONNECTION_LIMITS = {
  maxConnections: 200,
  maxConnectionsPerClient: 16,
  connectsPerClientPerSecond: 30,
  anonymousConnectsPerSecond: 20,
  requestsPerSecond: 1000,
}
const INVALID_REQUEST = 'invalid peer request'

/** Operations that peers can request. A handler throws to reject the request. */
export interface PeerHandlers {
  report(): Promise<ServerReport>
  clusterKey(ip: string): string
  vote(ip: string, epoch: number): boolean
  /** Makes the local Sentinel replace the master `ip`, in an epoch above `epoch`. */
  failover(ip: string, epoch: number): Promise<void>
  /** Cancels a proposal. `ip` is the server on which the operator ran the command. */
  cancel(id: string, ip: string): void
  /** @param isAwaited returns whether `ip` is still waiting for the response */
  promote(ip: string, offset: number, isAwaited: () => boolean): Promise<void>
  /** Triggers a control loop round immediately. */
  wakeUp(): void
  restartSentinel(master: string, epoch: number): Promise<void>
  /** Pins another member's certificate, as requested by an operator on `ip`. */
  trust(server: string, fingerprint: string, ip: string): void
  /** Master only: stages part of a backup in the store. */
  stage(request: StagePeerRequest): Promise<void>
  /** Master only: reads or writes the notifiers' shared state. */
  notifier(request: NotifierPeerRequest): Promise<NotifierPeerResponse>
  /** Master only: removes decommissioned hosts. */
  decommission(removal: DecommissionPeerRequest): Promise<DecommissionPeerResponse>
  /** Master only: changes a replicated setting. */
  writeSetting(kind: SettingKind, edit: SettingEdit<SettingKind>): Promise<SettingWriteResult<SettingKind>>
  /** Reads interface statistics from the local InfluxDB. */
  stats(request: z.infer<typeof peerRequestSchemas.stats>): Promise<object>
  /** Reads from the local netq-history. */
  past(request: HistoryPeerRequest): Promise<object>
  candidates: CandidateSource
  readonly log: Pick<Log, 'error'>
}

/** Creates the peer API server. Listen with `{ host: address, port: PEER_PORT }`. */
export function createPeerServer(
  identity: ServerIdentity,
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
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS,
    },
    bodyLimit: 64 * 1024,
    requestTimeout: REQUEST_TIMEOUT_MS,
    connectionTimeout: IDLE_TIMEOUT_MS,
    forceCloseConnections: true,
  })
  const known = (ip: string) => state.desired?.order.includes(ip) || handlers.candidates().includes(ip)
  limitConnections(server.server, { ...CONNECTION_LIMITS, isTrusted: known })
  const requireMember = (ip: string) => {
    if (!state.desired?.order.includes(ip))
      throw new ApiError(apiErrors.create('no-other-server', { server: ip }))
  }
  server.addHook('onRequest', async (request, reply) => {
    const fingerprint256 = getPeerFingerprint(request.raw.socket)
    const lists = state.listsWithout(request.ip)
    if (lists.length > 0 && fingerprint256 === state.pin(request.ip))
      reply.header(MEMBERSHIPS_HEADER, JSON.stringify(lists))
    verifyPeerCertificate(state, request.ip, fingerprint256, handlers.candidates)
  })
  server.setErrorHandler(async (error, request, reply) => {
    const known = error instanceof UntrustedPeerError ? toUntrustedProblem(error) : errorToProblem(error)
    const problem =
      known.status >= 500 && isUnexpectedError(error) ? reportUnexpectedError(error, handlers.log) : known
    if (request.headers.accept === PROBLEM_CONTENT_TYPE)
      return reply.code(problem.status).type(PROBLEM_CONTENT_TYPE).send(problem)
    // Older releases understand only these two statuses and a plain-text message.
    return reply
      .code(problem.status === 403 ? 403 : 409)
      .type('text/plain')
      .send(problem.detail)
  })
  server.get('/v1/report', async () => encodeServerReport(await handlers.report()))
  server.post('/v1/join', async (request) => ({ key: handlers.clusterKey(request.ip) }))
  server.post('/v1/vote', async (request) => {
    const { epoch } = validateRequest(peerRequestSchemas.vote, request.body, INVALID_REQUEST)
    return { granted: handlers.vote(request.ip, epoch) }
  })
  server.post('/v1/cancel', async (request) => {
    handlers.cancel(validateRequest(peerRequestSchemas.cancel, request.body, INVALID_REQUEST).id, request.ip)
    return {}
  })
  server.post('/v1/failover', async (request) => {
    const { epoch } = validateRequest(peerRequestSchemas.failover, request.body ?? {}, INVALID_REQUEST)
    await handlers.failover(request.ip, epoch)
    return {}
  })
  server.post('/v1/take-over', async (request) => {
    const { offset } = validateRequest(peerRequestSchemas.takeOver, request.body, INVALID_REQUEST)
    await handlers.promote(request.ip, offset, () => !request.raw.socket.destroyed)
    return {}
  })
  server.post('/v1/renew-sentinel', async (request) => {
    const { master, epoch } = validateRequest(peerRequestSchemas.renewSentinel, request.body, INVALID_REQUEST)
    requireMember(master)
    await handlers.restartSentinel(master, epoch)
    return {}
  })
  server.post('/v1/trust', async (request) => {
    const { server: member, fingerprint } = validateRequest(
      peerRequestSchemas.trust,
      request.body,
      INVALID_REQUEST,
    )
    state.requireMember()
    requireMember(member)
    handlers.trust(member, fingerprint, request.ip)
    return {}
  })
  server.post('/v1/stage', { bodyLimit: MAX_STAGE_BODY_BYTES }, async (request) => {
    await handlers.stage(validateRequest(peerRequestSchemas.stage, request.body, INVALID_REQUEST))
    return {}
  })
  server.post('/v1/notifier', { bodyLimit: MAX_NOTIFIER_BODY_BYTES }, async (request) =>
    handlers.notifier(validateRequest(peerRequestSchemas.notifier, request.body, INVALID_REQUEST)),
  )
  server.post('/v1/decommission', async (request) =>
    handlers.decommission(validateRequest(peerRequestSchemas.decommission, request.body, INVALID_REQUEST)),
  )
  for (const kind of Object.keys(SETTING_WRITES) as SettingKind[]) {
    const { path, request: schema, bodyLimit } = SETTING_WRITES[kind]
    server.post(path, bodyLimit === undefined ? {} : { bodyLimit }, async (request) =>
      handlers.writeSetting(
        kind,
        validateRequest<SettingEdit<SettingKind>>(schema, request.body, INVALID_REQUEST),
      ),
    )
  }
  server.post('/v1/stats', async (request) =>
    handlers.stats(validateRequest(peerRequestSchemas.stats, request.body, INVALID_REQUEST)),
  )
  server.post('/v1/past', async (request) =>
    handlers.past(validateRequest(peerRequestSchemas.past, request.body, INVALID_REQUEST)),
  )
  server.post('/v1/hurry', async () => {
    handlers.wakeUp()
    return {}
  })
  return server as FastifyInstance<Server>
}

const toUntrustedProblem = ({ message, reason }: UntrustedPeerError): ProblemDetails =>
  createProblem(403, reason.code, message, reason.facts)
