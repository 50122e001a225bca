import type { FastifyInstance, FastifyReply } from 'fastify'
import { validateServerList } from '../../base/config/server-list-validation.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { findListRefusal } from '../../cluster/control/decide/server-in-use.ts'
import { PeerClient } from '../../cluster/peers/client.ts'
import { toInvitations } from '../../cluster/peers/cluster-state.ts'
import { loadOrCreateTlsIdentity } from '../../cluster/pki/identity.ts'
import { countMonitored } from '../../cluster/redis/store-use.ts'
import {
  addServersRoute,
  cancelChangesRoute,
  deleteServersRoute,
  joinLineRoute,
  repairDataRoute,
  resetClusterRoute,
  rotateKeyRoute,
  stepDownRoute,
  trustServerRoute,
} from '../../protocol/cluster/routes.ts'
import { JOIN_SCRIPT, MAX_JOIN_LINE_MS } from '../../protocol/cluster/server-join.ts'
import type { PeerPollResult } from '../../protocol/cluster/server-report.ts'
import type { ControllerReason } from '../../protocol/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { progressSteps } from '../../protocol/messages/progress.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { openLocalStore } from '../core/forward-to-master.ts'
import { findServedScript } from '../core/pasted-line.ts'
import { isConfirmed, serveCommand } from '../core/stream-steps.ts'
import { applyServerList, type ServerListChange, waitForPendingLeave } from './add-server.ts'
import { cancelPendingChanges } from './cancel-changes.ts'
import { disableHa } from './disable-ha.ts'
import { enterListWithLines, prepareSingleLine } from './join-lines.ts'
import { repairDamagedData } from './repair-data.ts'
import { resetClusterSentinels } from './reset-cluster.ts'
import { rotateClusterKey } from './rotate-key.ts'
import { stepDownAsMaster } from './step-down.ts'
import { parseTrustRequest, trustServer } from './trust-server.ts'

export interface MembershipDeps extends AdminCommandDeps {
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
}

/** Registers the commands that form, change and repair the cluster. */
export function registerMembershipRoutes(server: FastifyInstance, deps: MembershipDeps): void {
  const { log } = deps
  serveCommand(server, log, addServersRoute, async ({ input, body }, reply) => {
    const change = await enterServerList(deps, { ...input, dryRun: Boolean(body.dryRun) }, reply)
    return async (emit, isConnected) => {
      const exitStatus = await applyServerList(deps, change, emit, isConnected)
      if (change.kind === 'formation' && exitStatus === EXIT_STATUS.success)
        emit(progressSteps.create('keep-secrets-key', { path: deps.paths.secretsKey }))
      return exitStatus
    }
  })
  serveCommand(server, log, joinLineRoute, async ({ input: { addresses, forMs } }, reply) => {
    if (forMs > MAX_JOIN_LINE_MS) throw new ApiError(apiErrors.create('join-line-too-long'))
    if (addresses.length === 1) return prepareSingleLine(deps, addresses[0]!, forMs)
    const linesUntil = findServedScript(deps.paths, JOIN_SCRIPT) && Date.now() + forMs
    return enterListWithLines(deps, await enterServerList(deps, { addresses, linesUntil }, reply), forMs)
  })
  serveCommand(server, log, trustServerRoute, ({ input }) => {
    const target = parseTrustRequest(deps, input)
    return (emit) => trustServer(deps, target, emit)
  })
  serveCommand(
    server,
    log,
    deleteServersRoute,
    (request) => (emit, isConnected) => disableHa(deps, isConfirmed(request), emit, isConnected),
  )
  serveCommand(
    server,
    log,
    resetClusterRoute,
    (request) => (emit) => resetClusterSentinels(deps, isConfirmed(request), emit),
  )
  serveCommand(
    server,
    log,
    repairDataRoute,
    (request) => (emit) => repairDamagedData(deps, isConfirmed(request), emit),
  )
  serveCommand(server, log, cancelChangesRoute, () => (emit) => cancelPendingChanges(deps, emit))
  serveCommand(server, log, rotateKeyRoute, () => (emit) => rotateClusterKey(deps, emit))
  serveCommand(server, log, stepDownRoute, () => (emit) => stepDownAsMaster(deps, emit))
}

interface ServerListRequest {
  /** As typed. */
  readonly addresses: readonly string[]
  readonly dryRun?: boolean
  /** The expiry of the join lines that the new servers will get, if any. */
  readonly linesUntil?: number | undefined
}

/** Accepts a server list. If it gives this server another address, cts-auth restarts and the CLI retries. */
async function enterServerList(
  deps: MembershipDeps,
  request: ServerListRequest,
  reply: FastifyReply,
): Promise<ServerListChange> {
  await waitForPendingLeave(deps)
  const change = await acceptServerList(deps, request)
  if (change.kind === 'formation' && change.self !== deps.address) {
    const reason = `this server is changing its address to ${change.self}`
    reply.raw.once('close', () => deps.restart(reason))
    throw new ApiError(apiErrors.create('starting-anew', { why: reason }))
  }
  return change
}

/** Validates a server list and, if no cluster is formed yet, saves it. If it throws, nothing was changed. */
async function acceptServerList(deps: MembershipDeps, request: ServerListRequest): Promise<ServerListChange> {
  const { address, ownAddresses, state, controller } = deps
  const valid = validateServerList(request.addresses)
  if ('problem' in valid) throw new ApiError(apiErrors.create('bad-addresses', valid))
  const order = valid.addresses
  const desired = state.desired
  const localAddresses = desired?.formed && address !== undefined ? [address] : ownAddresses()
  const localAddress = order.find((ip) => localAddresses.includes(ip))
  if (localAddress === undefined)
    throw new ApiError(apiErrors.create('not-this-server', { order, own: localAddresses }))
  if (!desired?.formed) {
    const reason = await findRefusalBeforeSaving(deps, order, localAddress)
    // An earlier list may have taken effect meanwhile.
    if (state.desired?.formed) return acceptServerList(deps, request)
    if (reason) return { kind: 'refusal', reason }
    if (request.dryRun) return { kind: 'plan', order }
    const isInviting = request.linesUntil !== undefined && order[0] === localAddress
    const unknown = isInviting ? order.slice(1).filter((ip) => state.pin(ip) === undefined) : []
    const invited = toInvitations(unknown, request.linesUntil)
    state.setDesired({ order, clusterId: '', generation: 0, formed: false }, invited)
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

/** Returns why the list would cost a server its store, as far as the others already respond to this one. */
async function findRefusalBeforeSaving(
  deps: MembershipDeps,
  order: readonly string[],
  self: string,
): Promise<ControllerReason | undefined> {
  const others = order.filter((ip) => ip !== self)
  const [report, probes, monitored] = await Promise.all([
    deps.controller.report(),
    probeAs(deps, self, others),
    // The control loop does not let this server join until it has read the store.
    openLocalStore(deps)
      .then((store) => countMonitored(store, deps.paths))
      .catch(() => undefined),
  ])
  const { redis } = report
  const mine = { ...report, ip: self, ...(redis && monitored && { redis: { ...redis, monitored } }) }
  const peers = probes.flatMap((probe) => ('report' in probe ? probe.report : []))
  return findListRefusal(order, mine, [mine, ...peers])
}

/**
 * Probes the servers as `self`. A standalone server has no client for that address until it has restarted.
 */
async function probeAs(
  { address, peers, paths, state }: MembershipDeps,
  self: string,
  servers: readonly string[],
): Promise<PeerPollResult[]> {
  if (peers && address === self) return Promise.all(servers.map((ip) => peers.probe(ip)))
  const client = new PeerClient(loadOrCreateTlsIdentity(paths), state, self, () => [])
  return Promise.all(servers.map((ip) => client.probe(ip))).finally(() => client.close())
}
