import { type FastifyInstance, type FastifyReply, fastify } from 'fastify'
import { validateServerList } from '../../config/server-list-validation.ts'
import { type ClusterHealth, formatClusterHealth } from '../../contracts/cluster/health.ts'
import {
  errorToOperatorProblem,
  problemToExitStatus,
  validateRequest,
} from '../../contracts/messages/error-http.ts'
import { ApiError, apiErrors } from '../../contracts/messages/errors.ts'
import { PROBLEM_CONTENT_TYPE } from '../../contracts/messages/problem.ts'
import {
  type AcceptAgentRequest,
  type AddServersRequest,
  type CompletionNames,
  type ConfirmableRequest,
  type DecommissionRequest,
  EXIT_LINE_PREFIX,
  EXIT_STATUS_HEADER,
  type HardenRequest,
  type JsonFlagRequest,
  type RestoreRequest,
  type ShowServersRequest,
  type TrustServerRequest,
} from '../../contracts/protocol/local-api.ts'
import { peerRequestSchemas } from '../../contracts/protocol/peer.ts'
import { JOIN_LINE_PATH } from '../../contracts/protocol/server-join.ts'
import { FASTIFY_NO_SCHEMA_OPTIONS } from '../../http/fastify-options.ts'
import { isUnexpectedError, reportUnexpectedError } from '../../http/unexpected-error.ts'
import type { Logger } from '../../platform/log.ts'
import type { InstallPaths } from '../../platform/paths.ts'
import { listSettingNames } from '../../settings/framework/server/named-settings.ts'
import { fetchReadAccessStatus, formatReadAccessStatus } from '../../settings/read-access/section.ts'
import { findNewestHistoryBackup, listUnencryptedChains } from '../../store/history-backup-layout.ts'
import { toSafeJson } from '../../text/format/json.ts'
import { isListedBackup, listBackups, listPreRestoreCopies } from '../backup/files.ts'
import { formatBackupListing, toBackupListingJson } from '../backup/listing.ts'
import {
  formatFailoverHistory,
  readMasterChanges,
  toFailoverHistoryJson,
} from '../control/observe/failover-history.ts'
import { nameStandaloneServer } from '../peers/reachable-address.ts'
import { applyServerList, type ServerListChange, waitForPendingLeave } from './cluster/add-server.ts'
import { createBackupNow } from './cluster/backup.ts'
import { cancelPendingChanges } from './cluster/cancel-changes.ts'
import { disableHa } from './cluster/disable-ha.ts'
import { refuseContactDuringDrill } from './cluster/drill.ts'
import { enterListWithLines, parseJoinLineRequest, prepareSingleLine } from './cluster/join-lines.ts'
import { repairDamagedData } from './cluster/repair-data.ts'
import { resetClusterSentinels } from './cluster/reset-cluster.ts'
import { endDrill, restoreBackup } from './cluster/restore.ts'
import { rotateClusterKey } from './cluster/rotate-key.ts'
import { stepDownAsMaster } from './cluster/step-down.ts'
import { parseTrustRequest, trustServer } from './cluster/trust-server.ts'
import { pollCluster } from './core/cluster-poll.ts'
import { replyFromLocalStore } from './core/forward-to-master.ts'
import { formatPendingChanges, listPendingChanges, toPendingChangesJson } from './core/pending-changes.ts'
import { type StreamingCommand, streamSteps } from './core/stream-steps.ts'
import { hardenCluster } from './security/harden.ts'
import { registerSecurityReportRoute } from './security/report.ts'
import { decommissionHosts } from './settings/decommission.ts'
import { acceptAgents, parseAcceptRequest, readEnrollmentStatus } from './settings/enrollment.ts'
import { registerClusterViewRoutes } from './status/cluster-view.ts'
import { fetchConsoleOverview } from './status/console-overview.ts'
import { buildServerConfigRows, formatServerConfigTable } from './status/server-config-table.ts'
import { renderServerStatus, type ServerStatusDeps } from './status/show-servers.ts'

export interface AdminApiDeps extends ServerStatusDeps {
  /** The address that this server is using. Undefined until it has one. */
  readonly address: string | undefined
  readonly paths: InstallPaths
  readonly log: Logger
  /** Returns the local addresses by which a server list may refer to this server. */
  ownAddresses(): readonly string[]
  /** Exits, so that cts-auth is restarted with a different address. */
  restart(reason: string): void
  renewSentinel(master: string, epoch: number): Promise<void>
  acceptDataLoss(): Promise<string | undefined>
  /** Evaluates the overall health of the cluster. */
  check(): Promise<ClusterHealth>
  /** Rereads the backup directories, so that `netq check cluster` sees a new backup at once. */
  refreshBackupStatus(): Promise<unknown>
}

const RESTORE_MODE_BY_ROUTE = {
  '/v1/restore': 'data',
  '/v1/restore/settings': 'settings',
  '/v1/restore/drill': 'drill',
} as const

/** Creates the HTTP API behind `netq config ts ...`, which cts-auth serves on its unix socket. */
export function createAdminApi(deps: AdminApiDeps): FastifyInstance {
  const server = fastify({ ...FASTIFY_NO_SCHEMA_OPTIONS, bodyLimit: 64 * 1024, forceCloseConnections: true })
  const replyWithError = (reply: FastifyReply, error: unknown) => {
    const known = errorToOperatorProblem(error)
    // Fastify rejects a malformed request with a SyntaxError or RangeError, which is not a bug.
    const problem =
      known.status >= 500 && isUnexpectedError(error) ? reportUnexpectedError(error, deps.log) : known
    const exitStatus = problemToExitStatus(problem)
    if (exitStatus !== undefined) reply.header(EXIT_STATUS_HEADER, exitStatus)
    return reply.code(problem.status).type(PROBLEM_CONTENT_TYPE).send(problem)
  }
  server.setReplySerializer((payload) => toSafeJson(payload))
  server.setErrorHandler(async (error, _request, reply) => replyWithError(reply, error))
  server.setNotFoundHandler(async ({ method, url }, reply) =>
    replyWithError(reply, new ApiError(apiErrors.create('no-question', { method, path: url }))),
  )
  // Polling peers can take seconds; 102 Processing keeps the client waiting (cli/core/http-client.ts).
  server.addHook('preHandler', async (_request, reply) => reply.raw.writeProcessing())
  refuseContactDuringDrill(server, deps)
  /** Registers a streaming command. `prepare` runs first, so that its errors still get an HTTP status. */
  const postCommand = <Body extends JsonFlagRequest>(
    path: string,
    prepare: (body: Body, reply: FastifyReply) => StreamingCommand | Promise<StreamingCommand>,
  ) =>
    server.post(path, async (request, reply) => {
      const body = (request.body ?? {}) as Body
      return streamSteps(deps.log, reply, await prepare(body, reply), body)
    })
  const enterServerList = async (body: AddServersRequest, reply: FastifyReply) => {
    await waitForPendingLeave(deps)
    const change = acceptServerList(deps, body)
    if (change.kind === 'formation' && change.self !== deps.address) {
      const reason = `this server is changing its address to ${change.self}`
      reply.raw.once('close', () => deps.restart(reason))
      throw new ApiError(apiErrors.create('starting-anew', { why: reason }))
    }
    return change
  }
  postCommand<AddServersRequest>('/v1/servers', async (body, reply) => {
    const change = await enterServerList(body, reply)
    return (emit, isConnected) => applyServerList(deps, change, emit, isConnected)
  })
  postCommand(JOIN_LINE_PATH, async (body, reply) => {
    const { addresses, forMs } = parseJoinLineRequest(body)
    if (addresses.length === 1) return prepareSingleLine(deps, addresses[0]!, forMs)
    return enterListWithLines(deps, await enterServerList({ addresses }, reply), forMs)
  })
  postCommand<TrustServerRequest>('/v1/servers/trust', (body) => {
    const target = parseTrustRequest(deps, body)
    return (emit) => trustServer(deps, target, emit)
  })
  postCommand<DecommissionRequest>('/v1/decommission', ({ hostname, yes }) => {
    if (typeof hostname !== 'string' || hostname === '') throw new ApiError(apiErrors.create('host-missing'))
    return (emit) => decommissionHosts(deps, { hostname, yes: yes === true }, emit)
  })
  postCommand<AcceptAgentRequest>('/v1/enrolment/accept', (body) => {
    const approval = parseAcceptRequest(body)
    return (emit) => acceptAgents(deps, approval, emit)
  })
  postCommand<ConfirmableRequest>('/v1/servers/delete', ({ yes }) => {
    return (emit, isConnected) => disableHa(deps, yes === true, emit, isConnected)
  })
  postCommand<ConfirmableRequest>(
    '/v1/reset',
    (body) => (emit) => resetClusterSentinels(deps, body.yes === true, emit),
  )
  postCommand<ConfirmableRequest>(
    '/v1/repair',
    (body) => (emit) => repairDamagedData(deps, body.yes === true, emit),
  )
  postCommand<HardenRequest>('/v1/harden', (body) => (emit) => hardenCluster(deps, body, emit))
  postCommand('/v1/cancel', () => (emit) => cancelPendingChanges(deps, emit))
  postCommand('/v1/key/rotate', () => (emit) => rotateClusterKey(deps, emit))
  postCommand('/v1/step-down', () => (emit) => stepDownAsMaster(deps, emit))
  postCommand(
    '/v1/backup',
    () => (emit) => createBackupNow(deps.paths, emit).finally(() => deps.refreshBackupStatus()),
  )
  postCommand<ConfirmableRequest>(
    '/v1/drill/delete',
    (body) => (emit) => endDrill(deps, body.yes === true, emit),
  )
  for (const [path, mode] of Object.entries(RESTORE_MODE_BY_ROUTE))
    postCommand<RestoreRequest>(path, ({ file, yes, privateKey }, { request }) => {
      if (typeof file !== 'string' || file === '') throw new ApiError(apiErrors.create('file-missing'))
      // This process is root, so console users may only restore listed backups, not arbitrary paths.
      if (request.headers.authorization !== undefined && !isListedBackup(deps.paths, file))
        throw new ApiError(apiErrors.create('not-listed'))
      const restore = { file, mode, yes: yes === true, ...(typeof privateKey === 'string' && { privateKey }) }
      return (emit, isConnected) => restoreBackup(deps, restore, emit, isConnected)
    })
  server.post<{ Body: JsonFlagRequest }>('/v1/backups/show', async (request, reply) => {
    const restored = (await deps.controller.report()).redis?.restored
    const { paths } = deps
    const history = findNewestHistoryBackup(paths.historyBackups)
    const view = {
      backups: listBackups(paths),
      safetyCopies: listPreRestoreCopies(paths),
      history,
      unencryptedHistory: listUnencryptedChains(paths.historyBackups).map(({ directory }) => directory),
      restored,
    }
    return request.body?.json
      ? toBackupListingJson(view)
      : reply.type('text/plain').send(formatBackupListing(view, Date.now()))
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/history', async (request, reply) => {
    const changes = await readMasterChanges(await deps.local.redis(), deps.controller.secrets.prefix)
    const view = { json: () => toFailoverHistoryJson(changes), text: () => formatFailoverHistory(changes) }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/servers/config', async (request, reply) => {
    const { mine: localReport, peers, reports } = await pollCluster(deps)
    const rows = buildServerConfigRows(localReport, peers)
    const pending = listPendingChanges(reports)
    const access = await fetchReadAccessStatus(deps, reports)
    if (request.body?.json) return { servers: rows, pending: toPendingChangesJson(pending), ...access }
    const text = formatServerConfigTable(rows) + formatReadAccessStatus(access)
    return reply.type('text/plain').send(text + formatPendingChanges(pending, Date.now()))
  })
  registerSecurityReportRoute(server, deps)
  server.post<{ Body: JsonFlagRequest }>('/v1/check', async (request, reply) => {
    const checked = await deps.check()
    const health = deps.address === undefined ? nameStandaloneServer(checked, deps.paths) : checked
    const output = formatClusterHealth(health, request.body?.json === true)
    return reply.type('text/plain').send(`${output}${EXIT_LINE_PREFIX}${health.exit}\n`)
  })
  server.post('/v1/names', async (): Promise<CompletionNames> => {
    const { desired } = deps.state
    const enrollment = await readEnrollmentStatus(deps, Date.now()).catch(() => undefined)
    return {
      servers: desired?.order ?? [deps.self],
      backups: listBackups(deps.paths).map(({ name }) => name),
      enrolmentTokens: (enrollment?.tokens ?? []).map(({ name }) => name),
      asking: (enrollment?.pending ?? []).map(({ hostname }) => hostname),
      ...(await listSettingNames(deps)),
    }
  })
  server.post('/v1/console', async () => fetchConsoleOverview(deps))
  registerClusterViewRoutes(server, deps)
  server.post('/v1/notifier/flush', () => deps.flusher.flushMajority().then(() => ({})))
  server.post('/v1/others', async () => ({ servers: listPeers(deps) }))
  server.post<{ Body: RelayRequest }>('/v1/stats/ask', async (request) => {
    const query = validateRequest(peerRequestSchemas.stats, request.body, 'invalid statistics query')
    const { peers, ip } = requirePeer(deps, request.body)
    return peers.stats(ip, query)
  })
  server.post<{ Body: RelayRequest }>('/v1/past/ask', async (request) => {
    const query = validateRequest(peerRequestSchemas.past, request.body, 'invalid history query')
    const { peers, ip } = requirePeer(deps, request.body)
    return peers.fetchHistory(ip, query)
  })
  server.post<{ Body: ShowServersRequest }>('/v1/servers/show', async (request, reply) => {
    const status = await renderServerStatus(deps, request.body ?? {})
    return typeof status === 'string' ? reply.type('text/plain').send(status) : status
  })
  return server
}

/** Validates a server list and, if no cluster is formed yet, saves it. If it throws, nothing was changed. */
function acceptServerList(
  { address, ownAddresses, state, controller }: AdminApiDeps,
  request: AddServersRequest,
): ServerListChange {
  const addresses: unknown = request.addresses
  if (!Array.isArray(addresses) || !addresses.every((entry) => typeof entry === 'string'))
    throw new ApiError(apiErrors.create('addresses-missing'))
  const valid = validateServerList(addresses)
  if ('problem' in valid) throw new ApiError(apiErrors.create('bad-addresses', valid))
  const order = valid.addresses
  const desired = state.desired
  const localAddresses = desired?.formed && address !== undefined ? [address] : ownAddresses()
  const localAddress = order.find((ip) => localAddresses.includes(ip))
  if (localAddress === undefined)
    throw new ApiError(apiErrors.create('not-this-server', { order, own: localAddresses }))
  if (!desired?.formed) {
    if (request.dryRun) return { kind: 'plan', order }
    state.setDesired({ order, clusterId: '', generation: 0, formed: false })
    controller.wakeUp()
    return { kind: 'formation', order, self: localAddress }
  }
  if (desired.order.join(' ') === order.join(' ')) return { kind: 'same', order }
  const added = order.filter((ip) => !desired.order.includes(ip))
  if (added.length > 1) throw new ApiError(apiErrors.create('several-new', { added, order: desired.order }))
  if (added[0] !== undefined && order[0] === added[0])
    throw new ApiError(apiErrors.create('new-first', { server: added[0] }))
  if (request.dryRun) return { kind: 'plan', order }
  return { kind: 'change', request: { order, base: desired.generation }, from: desired.order }
}

/** A query that a local service asks cts-auth to relay to another server. */
interface RelayRequest {
  readonly server?: unknown
}

function requirePeer(deps: AdminApiDeps, { server }: RelayRequest) {
  const ip = String(server)
  if (!deps.peers || !listPeers(deps).includes(ip))
    throw new ApiError(apiErrors.create('no-other-server', { server: ip }))
  return { peers: deps.peers, ip }
}

/** Lists the other members of this server's cluster. */
function listPeers({ state, self }: AdminApiDeps): string[] {
  return state.desired?.formed ? state.desired.order.filter((ip) => ip !== self) : []
}
