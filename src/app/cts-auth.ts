import { createServer } from 'node:http'
import type { FastifyInstance } from 'fastify'
import {
  type ClusterSecrets,
  ensureSecrets,
  generateAdminPassword,
  readAdminPassword,
  readSecrets,
  repairSecrets,
} from '../config/secrets.ts'
import { limitConnectionsPerUser, logThrottledClients } from '../http/connection-limiter.ts'
import type { ServerReport } from '../model/cluster/report.ts'
import { controllerReasons } from '../model/messages/controller-reasons.ts'
import { HISTORY_STATS_PATH, historyStatsSchema } from '../model/protocol/history-stats.ts'
import { type ClusterView, HEALTH_PORT } from '../model/protocol/local-api.ts'
import { MAX_HISTORY_BODY_BYTES, PEER_PORT } from '../model/protocol/peer.ts'
import { registerNotifierRoutes } from '../notifier/api.ts'
import { requireMasterAddress } from '../notifier/notifier.ts'
import { readNotifierSilenceSeconds } from '../notifier/status.ts'
import { NotifierConnections } from '../notifier/store/connection.ts'
import {
  createLocalMasterStore,
  createRemoteMasterStore,
  handleNotifierRequest,
} from '../notifier/store/master-proxy.ts'
import { NotifierSettingsSync } from '../notifier/store/settings-sync.ts'
import { readAdminGroupId, readServiceAccount } from '../platform/accounts.ts'
import { Daemon, type DaemonDeps } from '../platform/daemon/daemon.ts'
import { BackgroundLoop } from '../platform/daemon/loop.ts'
import { takeActivationSockets } from '../platform/daemon/sd-notify.ts'
import { createSupervisor, type ServiceSupervisor } from '../platform/daemon/supervisor.ts'
import { DamagedFileError, quarantineFile } from '../platform/files.ts'
import { errorMessage, type Log } from '../platform/log.ts'
import { loadPeerCredentialsReader } from '../platform/native/ffi.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import { listenOnGroupSocket, listenOnPublicSocket } from '../platform/net/unix-listen.ts'
import type { Paths } from '../platform/paths.ts'
import { requireSupportedFiles } from '../platform/versioned-files.ts'
import { ChecksFolder } from '../query/checks/custom/loader.ts'
import { evaluateLiveness } from '../query/core/agent-liveness.ts'
import { handleStageRequest } from '../server/api/cluster/remote-staging.ts'
import { createAdminApi } from '../server/api/routes.ts'
import { applySettingEditLocally, registerApiTokenRoutes } from '../server/api/settings/api-tokens.ts'
import { CustomCheckPublisher, registerCheckInputRoutes } from '../server/api/settings/check-inputs.ts'
import { removeHostsLocally } from '../server/api/settings/decommission.ts'
import { applyEnrollmentEditLocally, registerEnrollmentRoutes } from '../server/api/settings/enrollment.ts'
import { registerLimitRoutes, writeLimitLocally } from '../server/api/settings/limits.ts'
import { registerSnapshotRoutes } from '../server/api/settings/named-snapshots.ts'
import { registerSuppressionRoutes } from '../server/api/settings/suppressions.ts'
import { registerClearTextRoutes, writeClearTextModeLocally } from '../server/api/settings/tls-mode.ts'
import { registerValidationRoutes } from '../server/api/settings/validations.ts'
import { fetchClusterView } from '../server/api/status/cluster-view.ts'
import type { AgentSummary } from '../server/api/status/show-servers.ts'
import { onlyAdministratorsChange } from '../server/auth/authorize.ts'
import { Callers } from '../server/auth/callers.ts'
import { logInApi } from '../server/auth/login.ts'
import { Sessions } from '../server/auth/sessions.ts'
import { BackupWatch } from '../server/backup/monitor.ts'
import { Actor } from '../server/control/act/executor.ts'
import { Controller } from '../server/control/controller.ts'
import { reportsOf } from '../server/control/decide/cluster-facts.ts'
import type { View } from '../server/control/decide/types.ts'
import { feeding } from '../server/control/watchdog.ts'
import { checkOf } from '../server/health/cluster-check.ts'
import { healthServer } from '../server/health/http.ts'
import { Watch } from '../server/health/loop-observer.ts'
import { HealthStore } from '../server/health/store-stats.ts'
import type { Situation } from '../server/health/types.ts'
import { PeerClient } from '../server/peers/client.ts'
import { ClusterState } from '../server/peers/cluster-state.ts'
import { localAddresses, ownAddress } from '../server/peers/local-address.ts'
import { peerServer } from '../server/peers/server.ts'
import { ensureDoorCertificate } from '../server/pki/https-certificate.ts'
import { loadIdentity } from '../server/pki/identity.ts'
import { ensureStoreCertificate } from '../server/pki/redis-certificate.ts'
import { CrowdWatch } from '../server/ratelimit/connection-limiter.ts'
import { StorePolicing } from '../server/ratelimit/nft-policer.ts'
import { RefusedAddresses } from '../server/ratelimit/throttled-clients.ts'
import { LocalConnections } from '../server/redis/admin-connections.ts'
import { outdatedIn } from '../server/redis/config-drift.ts'
import { toInfluxEndpoint } from '../stats/influx/credentials.ts'
import { InfluxStore } from '../stats/influx/store.ts'
import { handleStatsPeerRequest } from '../stats/peer-client.ts'
import { hasAdminSocket } from '../store/client/admin-connection.ts'
import { pluralize } from '../text/format/plural.ts'
import { shortenFingerprint } from '../text/net/fingerprint.ts'
import { VERSION } from '../version.ts'
import { situationOf } from './health-snapshot.ts'

/** How often netq.yml and the settings of all servers are compared, in milliseconds. */
const KEEP_SETTINGS_MS = 1000
/** How long who asks for the metrics waits for netq-history, in milliseconds. */
const PAST_MS = 900

/** What a user of this server may ask in a second: for some of it all servers look how they are. */
const USERS_QUESTIONS = 50

/** What shows a certificate, and goes on with that one until it is restarted. */
const RUNNING = ['redis', 'sentinel'] as const

interface CtsAuthParts extends Omit<DaemonDeps, 'address'> {
  /** The address to work with; undefined: the one of this machine that an operator's list names. */
  readonly given: string | undefined
  /** Ends this process in order, so that the next one works with what this one was told. */
  readonly end: () => void
}

/** The cts-auth of one server: its configuration, its control loop, what it answers. Redis outlives it. */
export class CtsAuth extends Daemon<CtsAuthParts> {
  start(): Promise<void> {
    return start(this.deps)
  }
}

async function start(parts: CtsAuthParts): Promise<void> {
  const { paths, given, log, systemd, shutdownHooks } = parts
  requireSupportedFiles(paths, 'cts-auth')
  const identity = loadIdentity(paths, log.warning)
  const doorFingerprint = ensureDoorCertificate(paths, identity, log.warning)
  const state = new ClusterState(paths)
  state.load(log.warning)
  const address = given ?? (await ownAddress(state, log))
  const self = address ?? '127.0.0.1'
  if (identity.isNew && state.desired)
    log.warning(
      `the certificate of this server was lost: it has another one, which the other servers do not believe. To have them believe it, type on one of them: netq config ts trust server ${self} fingerprint ${shortenFingerprint(identity.fingerprint)}`,
    )
  repairSecrets(paths, log.warning)
  if (state.desired?.formed && !secretsOfMember(paths, log)) {
    log.warning(
      'the secrets of the cluster are lost here; this server joins it again, and its copy is made again',
    )
    state.setDesired({ ...state.desired, formed: false })
  }
  const secrets = ensureSecrets(paths, log.warning)
  const services = createSupervisor(paths)
  const admin = readAdminPassword(paths) ?? (await logInAnew(paths, services, log))
  const lookAgain = () => controller.hurry()
  const local = new LocalConnections(paths, address, () => actor.secrets, lookAgain)
  shutdownHooks.add('connections to Redis', () => local.close())
  const candidates = () => controller.candidates()
  const peers = address ? new PeerClient(identity, state, address, candidates, lookAgain) : undefined
  if (peers) shutdownHooks.add('connections to the other servers', () => peers.close())
  const outdated = ensureStoreCertificate(paths, identity, log.warning) ? RUNNING : outdatedIn(paths)
  const actor = new Actor({ paths, address, services, local, state, peers, secrets, admin, outdated, log })
  const { fingerprint, certificate } = identity
  const watch = new Watch<View>()
  const members = () => [self, ...(state.desired?.order ?? [])]
  const crowd = new CrowdWatch(local, log)
  const policing = new StorePolicing(paths, address, members, () => crowd.late, log)
  const refused = new RefusedAddresses()
  const backups = new BackupWatch(paths)
  const sessions = new Sessions(() => controller.secrets.key)
  const controller = new Controller({
    self,
    version: VERSION,
    shown: { fingerprint, certificate, ...(doorFingerprint ? { doorFingerprint } : {}) },
    services,
    local,
    state,
    peers,
    actor,
    log,
    besides: () => {
      const silent = readNotifierSilenceSeconds(paths)
      return {
        ...(crowd.refuses ? { refuses: crowd.refuses } : {}),
        ...(silent === undefined ? {} : { notifierSilentSeconds: silent }),
        ...(backups.told ? { backups: backups.told } : {}),
        ...(watch.last ? loggedOutAmong(sessions, reportsOf(watch.last.view).values()) : {}),
        policed: refused.besides(policing.policed),
      }
    },
    watch: feeding(watch, () => systemd.alive(controllerReasons.format(controller.decision.why))),
  })

  const store = new HealthStore({ paths, secrets: () => controller.secrets }, evaluateLiveness)
  shutdownHooks.add("the health endpoints' connections to Redis", () => store.close())
  const api = createAdminApi({
    self,
    address,
    paths,
    ownAddresses: () => (given === undefined ? localAddresses() : [given]),
    restart(why) {
      log.info(`restarting: ${why}`)
      parts.end()
    },
    controller,
    local,
    state,
    peers,
    renewSentinel: (master, epoch) => actor.renewSentinel(master, epoch),
    agents: () => agentsOf(store),
    check: () => checkOf(situation()),
  })
  const situation = () => situationOf(watch, controller, crowd.figures)
  const notifierStore = new NotifierConnections(paths)
  shutdownHooks.add("the notifier's connections to Redis", () => notifierStore.close())
  const view = () => fetchClusterView({ self, controller, local })
  const keeper = new NotifierSettingsSync(paths, log)
  const own = async () => createLocalMasterStore(await notifierStore.store())
  const master = async (seen: ClusterView) => {
    const ip = requireMasterAddress(seen)
    return ip === self || !peers ? own() : createRemoteMasterStore((question) => peers.notifier(ip, question))
  }
  registerNotifierRoutes(api, {
    paths,
    local: notifierStore,
    services,
    log,
    settingsSync: keeper,
    view,
    master,
  })
  logInApi(api, paths, sessions)
  const callers = new Callers({ paths, sessions, log, peerOf: await loadPeerCredentialsReader() })
  const userOf = callers.userOf.bind(callers)
  const tokens = { self, controller, local, peers, view, userOf }
  registerApiTokenRoutes(api, tokens)
  registerSnapshotRoutes(api, tokens)
  registerSuppressionRoutes(api, tokens)
  registerValidationRoutes(api, tokens)
  const folder = new ChecksFolder(paths.checks)
  const ownChecks = new CustomCheckPublisher(tokens, () => folder.checks(), log)
  registerCheckInputRoutes(api, tokens, ownChecks)
  registerEnrollmentRoutes(api, tokens)
  registerLimitRoutes(api, tokens)
  registerClearTextRoutes(api, tokens)
  refused.hearOn(api)
  await openSockets(api, callers, parts)
  const statistics = new InfluxStore(toInfluxEndpoint(paths))
  const server = peerServer(identity, state, {
    report: () => controller.report(),
    clusterKey: (ip) => {
      state.member()
      log.info(`gave ${ip} the secrets of the cluster`)
      return controller.secrets.key
    },
    vote: (ip, epoch) => state.voteFor(epoch, ip),
    failover: (ip, epoch) => actor.failover(ip, epoch),
    cancel: (id, ip) => controller.cancel(id, ip),
    takeOver: (ip, offset, wanted) => actor.takeOver(ip, offset, wanted),
    hurry: () => controller.hurry(),
    renewSentinel: (master, epoch) => actor.renewSentinel(master, epoch),
    trust: (server, fingerprint, ip) => {
      if (server === self || state.pin(server) === fingerprint) return
      state.setPin(server, fingerprint)
      log.info(`the certificate ${fingerprint} of ${server} is believed: an operator named it on ${ip}`)
      controller.hurry()
    },
    candidates: () => controller.candidates(),
    stage: async (question) => {
      state.member()
      await handleStageRequest(question, local, controller.secrets.prefix)
    },
    notifier: async (question) => {
      state.member()
      return handleNotifierRequest(question, await own())
    },
    decommission: async (removal) => {
      state.member()
      return removeHostsLocally({ local, controller }, removal)
    },
    token: async (edit) => {
      state.member()
      return applySettingEditLocally({ local, controller }, edit)
    },
    clearText: async (isRefused) => {
      state.member()
      await writeClearTextModeLocally({ local, controller }, isRefused)
    },
    enrolment: async (edit) => {
      state.member()
      return applyEnrollmentEditLocally({ local, controller }, edit)
    },
    limit: async (edit) => {
      state.member()
      await writeLimitLocally({ local, controller }, edit)
    },
    stats: (question) => handleStatsPeerRequest(statistics, question),
    past: (question) =>
      callDaemon(paths.historySocket, '/v1/past', question, undefined, { maxBytes: MAX_HISTORY_BODY_BYTES }),
  })
  logThrottledClients(server.server, `port ${PEER_PORT}`, log, refused.add)
  // Without an address too: whoever asks a server that was told of no cluster yet learns just that.
  await server.listen({ host: address ?? '0.0.0.0', port: PEER_PORT })
  shutdownHooks.add('the port for the other servers', () => server.close())
  await serveHealth(store, situation, address, refused, parts)
  const keeping = new BackgroundLoop('the settings of the notifier', log, async () => {
    // While Redis does not answer there is nothing to compare, and the control loop says so.
    const store = await notifierStore.store().catch(() => undefined)
    if (store) await keeper.sync(store, async () => master(await view()))
    return KEEP_SETTINGS_MS
  })
  shutdownHooks.add('the look at the settings of the notifier', () => keeping.stop())
  const keepingRoom = new BackgroundLoop('room for connections', log, () => crowd.look())
  shutdownHooks.add('the look at the connections', () => keepingRoom.stop())
  const backupsLoop = new BackgroundLoop('the look at the backups', log, () => backups.look())
  shutdownHooks.add('the look at the backups', () => backupsLoop.stop())
  const ownChecksLoop = new BackgroundLoop('the look at the checks of the operators', log, () =>
    ownChecks.poll(),
  )
  shutdownHooks.add('the look at the checks of the operators', () => ownChecksLoop.stop())
  const policingLoop = new BackgroundLoop('policing', log, () => policing.look())
  shutdownHooks.add('the rules of the kernel', async () => {
    await policingLoop.stop()
    policing.stop()
  })
  controller.start()
  shutdownHooks.add('the control loop', () => controller.stop())
  await systemd.ready()
  log.info(`started, version ${VERSION}`)
}

/**
 * Opens the sockets of the configuration: one on which everybody may look, and one for those who may change
 * something.
 */
async function openSockets(
  api: FastifyInstance,
  callers: Callers,
  { paths, log, shutdownHooks }: CtsAuthParts,
): Promise<void> {
  const changes = createServer((request, reply) => api.routing(request, reply))
  const services = readServiceAccount(paths)?.uid ?? process.getuid?.()
  onlyAdministratorsChange(api, changes, callers, log, services)
  limitConnectionsPerUser(api.server, callers.peerOf.bind(callers), services, USERS_QUESTIONS)
  logThrottledClients(api.server, 'the socket', log)
  await api.ready()
  // Not api.listen(), which cannot take a socket that is passed; and so the connections are closed here.
  const passed = takeActivationSockets()
  const group = readAdminGroupId(paths)
  await listenOnGroupSocket(changes, paths.ctsAdminSocket, group, passed.get('cts-auth-admin'))
  await listenOnPublicSocket(api.server, paths.ctsAuthSocket, passed.get('cts-auth'))
  shutdownHooks.add('the configuration sockets', () => {
    changes.close()
    for (const server of [changes, api.server]) server.closeAllConnections()
    return api.close()
  })
}

/** Which sessions nobody has any more, by this server and by what the others have told. */
function loggedOutAmong(
  sessions: Sessions,
  reports: Iterable<ServerReport>,
): Pick<ServerReport, 'loggedOut'> {
  const now = Date.now()
  for (const { loggedOut = [] } of reports) sessions.hear(loggedOut, now)
  const ended = sessions.ended(now)
  return ended.length > 0 ? { loggedOut: ended } : {}
}

/** What a member can get from the others it does not have to have. */
function secretsOfMember(paths: Paths, log: Log): ClusterSecrets | undefined {
  try {
    return readSecrets(paths)
  } catch (error) {
    if (!(error instanceof DamagedFileError)) throw error
    log.warning(`${paths.secrets} was damaged, and is kept as ${quarantineFile(paths.secrets)}`)
    return undefined
  }
}

/**
 * With the log-in of their administrator lost, those that run with it can be reached no more: they are
 * restarted.
 */
async function logInAnew(paths: Paths, services: ServiceSupervisor, log: Log): Promise<string> {
  const password = generateAdminPassword(paths, log.warning)
  for (const service of ['sentinel', 'redis'] as const) {
    if (!hasAdminSocket(paths, service) || !(await services.running(service))) continue
    log.warning(`the log-in to ${service} is lost here (${paths.adminPassword}): it restarts with another`)
    await services.stop(service)
  }
  return password
}

async function agentsOf(store: HealthStore): Promise<AgentSummary | undefined> {
  const figures = await store.figures().catch(() => undefined)
  if (!figures) return undefined
  const { fresh, waiting, rotten } = figures.agents
  return {
    description: `${fresh} fresh, ${waiting} waiting, ${rotten} rotten; ${pluralize(figures.spooledSum, 'batch', 'batches')} in their spools`,
    reporting: figures.reporting,
  }
}

/**
 * Health over HTTP. Without it the server does its work all the same: a port that is taken does not keep it
 * from that.
 */
async function serveHealth(
  store: HealthStore,
  situation: () => Situation,
  address: string | undefined,
  refused: RefusedAddresses,
  { paths, log, shutdownHooks }: CtsAuthParts,
): Promise<void> {
  const past = () =>
    callDaemon(paths.historySocket, HISTORY_STATS_PATH, {}, PAST_MS, { schema: historyStatsSchema })
  const server = healthServer({ version: VERSION, store, situation, past })
  logThrottledClients(server.server, `port ${HEALTH_PORT}`, log, refused.add)
  shutdownHooks.add('the port for health', () => server.close())
  try {
    await server.listen({ host: address ?? '0.0.0.0', port: HEALTH_PORT })
  } catch (error) {
    log.warning(`health is not served over HTTP, and all else is: ${errorMessage(error)}`)
  }
}
