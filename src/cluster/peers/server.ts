import type { IncomingMessage } from 'node:http'
import type { Server } from 'node:https'
import { isIP, type Socket } from 'node:net'
import { type FastifyInstance, type FastifyRequest, fastify } from 'fastify'
import type { z } from 'zod'
import type { Logger } from '../../base/platform/log.ts'
import { getPeerFingerprint } from '../../base/platform/net/tls-connect.ts'
import { normalizeIp } from '../../base/text/net/ip.ts'
import {
  getRemoteAddress,
  limitConnections,
  SLOW_REQUEST_CHECK_INTERVAL_MS,
} from '../../http/connection-limiter.ts'
import { FASTIFY_NO_SCHEMA_OPTIONS } from '../../http/fastify-options.ts'
import { parseRouteBody } from '../../http/serve-route.ts'
import { isUnexpectedError, reportUnexpectedError } from '../../http/unexpected-error.ts'
import type { BaselineCommand, BaselineOutcome } from '../../protocol/checks/baseline-commands.ts'
import {
  type DecommissionPeerRequest,
  type DecommissionPeerResponse,
  type HistoryPeerRequest,
  MEMBERSHIPS_HEADER,
  type MemberHealth,
  type NotifierPeerRequest,
  type NotifierPeerResponse,
  type peerRequestSchemas,
  type ReplicationPosition,
  type RestoreStagingPeerRequest,
  SENDER_HEADER,
  type SharedKeys,
} from '../../protocol/cluster/peer.ts'
import { encodeServerReport } from '../../protocol/cluster/peer-report.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import type { Route, RouteInput } from '../../protocol/core/route.ts'
import { errorToProblem } from '../../protocol/messages/error-http.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { createProblem, PROBLEM_CONTENT_TYPE, type ProblemDetails } from '../../protocol/messages/problem.ts'
import {
  SETTING_WRITE_RPCS,
  type SettingEdit,
  type SettingKind,
  type SettingWriteResult,
} from '../../settings/setting-writes.ts'
import type { ServerTlsIdentity } from '../pki/identity.ts'
import {
  type ProposedServerSource,
  UntrustedPeerError,
  verifyPeerCertificate,
} from './certificate-pinning.ts'
import type { ClusterState } from './cluster-state.ts'
import { PeerSources } from './peer-sources.ts'
import { spliceSockets } from './replication-relay.ts'
import type { PeerRoute } from './routes.ts'
import { peerRoutes, redisRelayRoute } from './routes.ts'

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
const PROPOSED_SERVER_PATHS: readonly string[] = Object.values<PeerRoute>(peerRoutes)
  .filter((route) => route.isOpenToProposed)
  .map((route) => route.path)

/** Operations that peers can request. A handler throws to reject the request. */
export interface PeerHandlers {
  report(): Promise<ServerReport>
  readHealth(): Promise<MemberHealth>
  clusterKey(ip: string): SharedKeys
  vote(ip: string, epoch: number): boolean
  /** Makes the local Redis follow `ip`, if this server has elected it in `epoch`. */
  follow(ip: string, epoch: number): Promise<void>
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
  /** Resolves once the store is on this server's disk up to the position. */
  flush(position: ReplicationPosition): Promise<void>
  /** Keeps only what precedes the damage in this server's data. @returns the original's path, if any */
  acceptDataLoss(): Promise<string | undefined>
  /** Master only: stages part of a backup in the store. */
  stage(request: RestoreStagingPeerRequest): Promise<void>
  /** Master only: reads or writes the notifiers' shared state. */
  notifier(request: NotifierPeerRequest): Promise<NotifierPeerResponse>
  /** Master only: removes decommissioned hosts. */
  decommission(removal: DecommissionPeerRequest): Promise<DecommissionPeerResponse>
  /** Master only: changes a replicated setting. */
  writeSetting(kind: SettingKind, edit: SettingEdit<SettingKind>): Promise<SettingWriteResult<SettingKind>>
  /** Master only: accepts losses, or learns the baseline. */
  editBaseline(command: BaselineCommand): Promise<BaselineOutcome>
  /** Reads interface statistics from the local InfluxDB. */
  stats(request: z.infer<typeof peerRequestSchemas.stats>): Promise<object>
  /** Reads from the local netq-history. */
  readHistory(request: HistoryPeerRequest): Promise<object>
  /** Connects to the local Redis, for a member that cannot. */
  connectToRedis(): Socket
  candidates: ProposedServerSource
  readonly sources?: PeerSources
  readonly log: Pick<Logger, 'error'>
}

/** Creates the peer API server. Listen with `{ host: address, port: PEER_PORT }`. */
export function createPeerServer(
  identity: ServerTlsIdentity,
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
  const { sources = new PeerSources() } = handlers
  const isTrusted = (ip: string) =>
    sources.expand([...(state.desired?.order ?? []), ...handlers.candidates()]).includes(ip)
  limitConnections(server.server, { ...CONNECTION_LIMITS, isTrusted })
  const requireMember = (ip: string) => {
    if (!state.desired?.order.includes(ip))
      throw new ApiError(apiErrors.create('no-other-server', { server: ip }))
  }
  const authenticate = (raw: IncomingMessage, route: string) => {
    if (route === peerRoutes.health.path && state.knowsCertificate(getPeerFingerprint(raw.socket) ?? ''))
      return
    const ip = getSender({ raw })
    const source = getRemoteAddress(raw.socket)
    verifyPeerCertificate(state, ip, getPeerFingerprint(raw.socket), handlers.candidates, ip === source)
    sources.record(ip, source)
    if (!PROPOSED_SERVER_PATHS.includes(route)) requireMember(ip)
  }
  server.addHook('onRequest', async (request, reply) => {
    const ip = getSender(request)
    const lists = state.listsWithout(ip)
    if (lists.length > 0 && getPeerFingerprint(request.raw.socket) === state.pin(ip))
      reply.header(MEMBERSHIPS_HEADER, JSON.stringify(lists))
    authenticate(request.raw, request.routeOptions.url ?? '')
  })
  const relayed = new Set<Socket>()
  server.server.on('upgrade', (raw: IncomingMessage, socket: Socket) => {
    try {
      if (raw.url !== redisRelayRoute.path) throw new Error('no such route')
      authenticate(raw, redisRelayRoute.path)
    } catch {
      socket.destroy()
      return
    }
    socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: redis\r\n\r\n')
    relayed.add(socket.once('close', () => relayed.delete(socket)))
    spliceSockets(socket, handlers.connectToRedis())
  })
  server.addHook('preClose', async () => {
    for (const socket of relayed) socket.destroy()
  })
  server.setErrorHandler(async (error, _, reply) => {
    const known = error instanceof UntrustedPeerError ? toUntrustedProblem(error) : errorToProblem(error)
    const problem =
      known.status >= 500 && isUnexpectedError(error) ? reportUnexpectedError(error, handlers.log) : known
    return reply.code(problem.status).type(PROBLEM_CONTENT_TYPE).send(problem)
  })
  // The previous release sends settings and restores, in its own format, to paths that this one lacks.
  server.setNotFoundHandler((request) => {
    throw new ApiError(apiErrors.create('upgrade-required', { servers: [getSender(request)] }))
  })
  /** Registers a route. A handler without a result responds with an empty object. */
  const serve = <R extends Route & Pick<PeerRoute, 'method'>>(
    route: R,
    handle: (input: RouteInput<R>, sender: { ip: string; raw: FastifyRequest['raw'] }) => unknown,
  ) => {
    const { path, method = 'POST', maxBodyBytes } = route
    server.route({
      method,
      url: path,
      ...(maxBodyBytes && { bodyLimit: maxBodyBytes }),
      async handler(request) {
        const input = parseRouteBody(route, request.body, INVALID_REQUEST)
        return (await handle(input, { ip: getSender(request), raw: request.raw })) ?? {}
      },
    })
  }
  serve(peerRoutes.report, async () => encodeServerReport(await handlers.report()))
  serve(peerRoutes.health, () => handlers.readHealth())
  serve(peerRoutes.join, (_, { ip }) => handlers.clusterKey(ip))
  serve(peerRoutes.vote, ({ epoch }, { ip }) => ({ granted: handlers.vote(ip, epoch) }))
  serve(peerRoutes.follow, ({ epoch }, { ip }) => handlers.follow(ip, epoch))
  serve(peerRoutes.cancel, ({ id }, { ip }) => handlers.cancel(id, ip))
  serve(peerRoutes.failover, async ({ epoch }, { ip }) => {
    await handlers.failover(ip, epoch)
  })
  serve(peerRoutes.takeOver, ({ offset }, { ip, raw }) =>
    handlers.promote(ip, offset, () => !raw.socket.destroyed),
  )
  serve(peerRoutes.renewSentinel, ({ master, epoch }) => {
    requireMember(master)
    return handlers.restartSentinel(master, epoch)
  })
  serve(peerRoutes.trust, ({ server: member, fingerprint }, { ip }) => {
    state.requireMember()
    if (!handlers.candidates().includes(member)) requireMember(member)
    handlers.trust(member, fingerprint, ip)
  })
  serve(peerRoutes.flush, (position) => handlers.flush(position))
  serve(peerRoutes.acceptLoss, async () => ({ archive: await handlers.acceptDataLoss() }))
  serve(peerRoutes.stage, (request) => handlers.stage(request))
  serve(peerRoutes.notifier, (request) => handlers.notifier(request))
  serve(peerRoutes.decommission, (removal) => handlers.decommission(removal))
  for (const kind of Object.keys(SETTING_WRITE_RPCS) as SettingKind[]) {
    const { path, request, bodyLimit } = SETTING_WRITE_RPCS[kind]
    const schema: z.ZodType<SettingEdit<SettingKind>> = request
    serve({ path, schema: () => schema, ...(bodyLimit && { maxBodyBytes: bodyLimit }) }, (edit) =>
      handlers.writeSetting(kind, edit),
    )
  }
  serve(peerRoutes.baseline, (command) => handlers.editBaseline(command))
  serve(peerRoutes.stats, (request) => handlers.stats(request))
  serve(peerRoutes.history, (request) => handlers.readHistory(request))
  serve(peerRoutes.wakeUp, () => void handlers.wakeUp())
  return server as FastifyInstance<Server>
}

/** Returns the announced address of the requesting server. `authenticate` verifies it. */
function getSender({ raw }: Pick<FastifyRequest, 'raw'>): string {
  const claimed = raw.headers[SENDER_HEADER]
  return typeof claimed === 'string' && isIP(claimed) ? normalizeIp(claimed) : getRemoteAddress(raw.socket)
}

const toUntrustedProblem = ({ message, reason }: UntrustedPeerError): ProblemDetails =>
  createProblem(403, reason.code, message, reason.facts)
