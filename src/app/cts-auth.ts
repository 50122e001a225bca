import { createServer } from 'node:http'
import { hostname } from 'node:os'
import type { FastifyInstance } from 'fastify'
import {
  type ClusterSecrets,
  generateAdminPassword,
  readAdminPassword,
  readSecrets,
  repairSecrets,
} from '../config/secrets.ts'
import { limitConnectionsPerUser, logThrottledClients } from '../http/connection-limiter.ts'
import { controllerReasons } from '../model/messages/controller-reasons.ts'
import { HISTORY_STATS_PATH, historyStatsSchema } from '../model/protocol/history-stats.ts'
import { type ClusterView, HEALTH_PORT } from '../model/protocol/local-api.ts'
import { MAX_HISTORY_BODY_BYTES, PEER_PORT } from '../model/protocol/peer.ts'
import { QUERY_LATENCY_PATH, queryLatenciesSchema } from '../model/protocol/query-latency.ts'
import { registerNotifierRoutes } from '../notifier/api.ts'
import { requireMasterAddress } from '../notifier/notifier.ts'
import { readNotifierSilenceSeconds } from '../notifier/status-file.ts'
import {
  createLocalMasterStore,
  createRemoteMasterStore,
  handleNotifierRequest,
} from '../notifier/store/master-proxy.ts'
import { NotifierRedisConnections } from '../notifier/store/notifier-store.ts'
import { guardSettingsProtocol } from '../notifier/store/protocol-guard.ts'
import { NotifierSettingsSync } from '../notifier/store/settings-sync.ts'
import { readAdminGroupId } from '../platform/accounts.ts'
import { BackgroundLoop } from '../platform/daemon/background-loop.ts'
import { Daemon, type DaemonDeps, startLoop } from '../platform/daemon/daemon.ts'
import { takeActivationSockets } from '../platform/daemon/sd-notify.ts'
import { createSupervisor, type ServiceSupervisor } from '../platform/daemon/supervisor.ts'
import { DamagedFileError, quarantineFile } from '../platform/files.ts'
import { errorMessage, type Logger } from '../platform/log.ts'
import { loadPeerCredentialsReader } from '../platform/native/ffi.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import { listenOnServerAddress, type ServerAddresses } from '../platform/net/server-addresses.ts'
import { listenOnGroupSocket, listenOnPublicSocket } from '../platform/net/unix-listen.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { requireSupportedFileFormats } from '../platform/versioned-files.ts'
import { CustomCheckLoader } from '../query/checks/custom/loader.ts'
import { evaluateLiveness } from '../query/core/agent-liveness.ts'
import { handleRestoreStagingRequest } from '../server/api/cluster/remote-restore-staging.ts'
import { writeSetting, writeSettingLocally } from '../server/api/core/forward-to-master.ts'
import { requireProtocol } from '../server/api/core/require-protocol.ts'
import { createAdminApi } from '../server/api/routes.ts'
import { listLocalClients } from '../server/api/security/server-clients.ts'
import { registerAcknowledgmentRoutes } from '../server/api/settings/alert-acknowledgment.ts'
import { registerAlertNotificationRoute } from '../server/api/settings/alert-notifications.ts'
import { registerAuditSyslogRoutes } from '../server/api/settings/audit-syslog.ts'
import {
  CustomCheckPublisher,
  registerCheckInputRoutes,
} from '../server/api/settings/blueprint-and-custom-checks.ts'
import { registerCertificateRoutes } from '../server/api/settings/certificate.ts'
import { registerClearTextSettingRoutes } from '../server/api/settings/clear-text-setting.ts'
import { removeHostsLocally } from '../server/api/settings/decommission.ts'
import { registerEnrollmentRoutes } from '../server/api/settings/enrollment.ts'
import { registerLimitRoutes } from '../server/api/settings/limits.ts'
import { registerNamedSettingRoutes } from '../server/api/settings/named-settings.ts'
import { registerProbeSettingRoutes } from '../server/api/settings/probes.ts'
import { registerReadAccessRoutes } from '../server/api/settings/read-access.ts'
import { registerThresholdRoutes } from '../server/api/settings/thresholds.ts'
import { TokenUseTracker } from '../server/api/settings/token-use.ts'
import { fetchClusterView } from '../server/api/status/cluster-view.ts'
import type { AgentHealthSummary } from '../server/api/status/show-servers.ts'
import { AuditRecorder } from '../server/audit/recorder.ts'
import { requireAdminForWrites } from '../server/auth/authorize.ts'
import { CallerResolver } from '../server/auth/caller-resolver.ts'
import { registerLoginRoutes } from '../server/auth/login.ts'
import { SessionMonitor } from '../server/auth/session-monitor.ts'
import { SessionManager } from '../server/auth/sessions.ts'
import { encryptSafetyCopies, readBackupRecipients } from '../server/backup/encryption.ts'
import { removeOrphanedTempFiles } from '../server/backup/temp-redis.ts'
import { BackupMonitor } from '../server/backup/trigger-and-monitor.ts'
import { ClusterKeyStore } from '../server/control/act/cluster-key-store.ts'
import { ActionExecutor } from '../server/control/act/executor.ts'
import { KeyRotator } from '../server/control/act/key-rotator.ts'
import { ClusterController, withWatchdog } from '../server/control/controller.ts'
import { collectReports } from '../server/control/decide/cluster-facts.ts'
import type { ControlDecisionInput } from '../server/control/decide/types.ts'
import { checkClusterHealth } from '../server/health/cluster-check.ts'
import { createHealthServer } from '../server/health/http.ts'
import { ControlLoopObserver } from '../server/health/loop-observer.ts'
import { StoreStatsReader } from '../server/health/store-stats.ts'
import type { HealthSnapshot } from '../server/health/types.ts'
import { PeerClient } from '../server/peers/client.ts'
import { ClusterState } from '../server/peers/cluster-state.ts'
import { listLocalAddresses, waitForLocalAddress } from '../server/peers/local-address.ts'
import { PeerSources } from '../server/peers/peer-sources.ts'
import { createPeerServer } from '../server/peers/server.ts'
import { HttpsCertificateManager } from '../server/pki/https-certificate-manager.ts'
import { loadOrCreateTlsIdentity } from '../server/pki/identity.ts'
import { listServerNames } from '../server/pki/server-names.ts'
import { ensureHttpsCertificate, ensureRedisCertificate } from '../server/pki/service-certificates.ts'
import { ProbeAssigner } from '../server/probes/assigner.ts'
import { ConnectionLimiter } from '../server/ratelimit/connection-limiter.ts'
import { EnrolledAgentCounter } from '../server/ratelimit/enrolled-agent-counter.ts'
import { HairpinRedirect } from '../server/ratelimit/hairpin-redirect.ts'
import { NftablesRateLimiter } from '../server/ratelimit/nftables-rate-limiter.ts'
import { ThrottledClients } from '../server/ratelimit/throttled-clients.ts'
import { AdminConnections } from '../server/redis/admin-connections.ts'
import { findOutdatedServices, MAX_REDIS_CONNECTIONS } from '../server/redis/config.ts'
import { DiskFlusher } from '../server/redis/disk-flusher.ts'
import { openStatsStore } from '../stats/backend.ts'
import { handleStatsPeerRequest } from '../stats/peer-client.ts'
import { hasAdminSocket } from '../store/client/admin-connection.ts'
import { buildStoreKeys } from '../store/client/keys.ts'
import { pluralize } from '../text/format/plurals-and-periods.ts'
import { shortenFingerprint } from '../text/net/fingerprint.ts'
import { VERSION } from '../version.ts'
import { findAuditMaster, startAuditLoops, writeAuditEntries } from './audit-wiring.ts'
import { buildHealthSnapshot } from './health-snapshot.ts'

/** Interval at which netq.yml is compared with the cluster-wide notifier settings. */
const SETTINGS_SYNC_INTERVAL_MS = 1000
/** Longest time that a metrics request waits for netq-history. */
const HISTORY_STATS_TIMEOUT_MS = 900
const QUERY_LATENCY_TIMEOUT_MS = 1000

/** Per local user. Low, because some requests poll every server. */
const MAX_USER_REQUESTS_PER_SECOND = 50

/** Services that keep presenting their old certificate until they are restarted. */
const TLS_SERVICES = ['redis', 'sentinel'] as const

interface ClusterDaemonDeps extends Omit<DaemonDeps, 'address'> {
  /** Address to use. If undefined, the local address that appears in the server list is used. */
  readonly configuredAddress: string | undefined
  /** Shuts down cleanly, so that the next process starts with the new configuration. */
  readonly restart: () => void
}

/** cts-auth: runs this server's control loop and its admin, peer and health APIs. Redis outlives it. */
export class ClusterDaemon extends Daemon<ClusterDaemonDeps> {
  start(): Promise<void> {
    return start(this.deps)
  }
}

async function start(deps: ClusterDaemonDeps): Promise<void> {
  const { paths, configuredAddress, bindAddress, log, systemd, shutdownHooks } = deps
  requireSupportedFileFormats(paths, 'cts-auth')
  const identity = loadOrCreateTlsIdentity(paths, log.warning)
  const listNames = (announced: string | undefined) =>
    listServerNames(hostname(), [...(announced === undefined ? [] : [announced]), ...listLocalAddresses()])
  ensureHttpsCertificate(paths, identity, log.warning, listNames(configuredAddress))
  const state = new ClusterState(paths)
  state.load(log.warning)
  const address = configuredAddress ?? (await waitForLocalAddress(state, log))
  const addresses = { address, bindAddress }
  const self = address ?? '127.0.0.1'
  const findMaster = () => findAuditMaster(observer.last?.view, state.desired !== undefined)
  const audit: AuditRecorder = new AuditRecorder({
    self,
    log,
    spoolPath: paths.auditSpool,
    write: async (entries) => writeAuditEntries(settingsDeps, findMaster(), entries),
  })
  shutdownHooks.add('audit log', () => audit.close())
  if (identity.isNew && state.desired)
    log.warning(
      `this server's certificate was lost, and its peers do not trust the new one. On one of the peers, run: netq config ts trust server ${self} fingerprint ${shortenFingerprint(identity.fingerprint)}`,
    )
  repairSecrets(paths, log.warning)
  if (state.desired?.formed && !readMemberSecrets(paths, log)) {
    log.warning(
      'the cluster secrets are missing on this server; it will rejoin the cluster and resync its data',
    )
    state.setDesired({ ...state.desired, formed: false })
  }
  const keys = new ClusterKeyStore(paths, log.warning)
  const services = createSupervisor(paths)
  const admin = readAdminPassword(paths) ?? (await resetAdminPassword(paths, services, log))
  const wakeController = () => controller.wakeUp()
  const local = new AdminConnections(paths, address, () => executor.secrets, wakeController, bindAddress)
  shutdownHooks.add('Redis admin connections', () => local.close())
  const candidates = () => controller.candidates()
  const peers = address
    ? new PeerClient(identity, state, address, candidates, wakeController, bindAddress)
    : undefined
  if (peers) shutdownHooks.add('peer connections', () => peers.close())
  const outdated = ensureRedisCertificate(paths, identity, log.warning)
    ? TLS_SERVICES
    : findOutdatedServices(paths)
  const shared = { services, local, state, peers, log }
  const executor = new ActionExecutor({ ...shared, paths, ...addresses, keys, admin, outdated })
  const rotator = new KeyRotator({
    ...shared,
    keys,
    evict: (removedServers) => executor.membership.evictRemovedServers(removedServers),
    audit: (event) => audit.record(event),
  })
  // Each start of Redis or Sentinel tries again.
  await executor.handover.update().catch((error: unknown) => log.warning(errorMessage(error)))
  const { fingerprint, certificate } = identity
  const httpsCertificates = new HttpsCertificateManager(paths, identity, log, () => listNames(address))
  startLoop(deps, 'HTTPS certificates', async () => httpsCertificates.poll(Date.now()))
  const observer = new ControlLoopObserver<ControlDecisionInput>()
  const peerSources = new PeerSources()
  const members = () => [
    ...peerSources.expand([self, ...(state.desired?.order ?? [])]),
    // Behind NAT, this server's own connections come from an address that is not in the server list.
    ...(bindAddress === undefined ? [] : listLocalAddresses()),
  ]
  const connectionLimiter = new ConnectionLimiter(
    local,
    log,
    MAX_REDIS_CONNECTIONS,
    () => agentCounter.counts,
  )
  const agentCounter: EnrolledAgentCounter = new EnrolledAgentCounter({
    openStore: async () => ({ redis: await local.redisWithLongTimeout(), prefix: executor.secrets.prefix }),
    isThrottling: () => policer.policed.held.length > 0,
  })
  const policer = new NftablesRateLimiter({
    paths,
    ...addresses,
    servesQueriesEverywhere: configuredAddress === undefined && bindAddress === undefined,
    log,
    members,
    slowPrograms: () => connectionLimiter.slowPrograms,
    countAgents: () => agentCounter.counts,
    hasSeparateRedisUser: () => executor.handover.isComplete,
  })
  const throttled = new ThrottledClients()
  const backups = new BackupMonitor(paths)
  const sessions = new SessionManager(() => controller.secrets.key)
  const sessionMonitor = new SessionMonitor({ paths, sessions, audit, log })
  const controller = new ClusterController({
    ...shared,
    self,
    version: VERSION,
    certificates: { fingerprint, certificate },
    executor,
    rotator,
    extraFields: () => {
      const silentSeconds = readNotifierSilenceSeconds(paths)
      return {
        ...(connectionLimiter.refusingProgram ? { refuses: connectionLimiter.refusingProgram } : {}),
        ...(silentSeconds === undefined ? {} : { notifierSilentSeconds: silentSeconds }),
        ...httpsCertificates.reportFields,
        ...(backups.status ? { backups: backups.status } : {}),
        ...sessionMonitor.exchangeReports(observer.last ? collectReports(observer.last.view).values() : []),
        auditBacklog: audit.backlog,
        policed: throttled.mergeInto(policer.policed),
      }
    },
    listener: withWatchdog(observer, () =>
      systemd.alive(controllerReasons.format(controller.decision.reason)),
    ),
  })

  const flusher = new DiskFlusher({
    local,
    prefix: () => controller.secrets.prefix,
    listPeers: () => (state.desired?.formed ? state.desired.order.filter((ip) => ip !== self) : []),
    findReport: (ip) => observer.last && collectReports(observer.last.view).get(ip),
    flushPeer: (ip, position) => peers!.flush(ip, position),
  })
  const store = new StoreStatsReader({ paths, secrets: () => controller.secrets }, evaluateLiveness)
  shutdownHooks.add('Redis health connection', () => store.close())
  const api = createAdminApi({
    // The monitor's own loop logs errors.
    refreshBackupStatus: () => backups.poll().catch(() => {}),
    self,
    log,
    address,
    paths,
    ownAddresses: () => (configuredAddress === undefined ? listLocalAddresses() : [configuredAddress]),
    restart(reason) {
      log.info(`restarting: ${reason}`)
      deps.restart()
    },
    controller,
    local,
    flusher,
    state,
    peers,
    renewSentinel: (master, epoch) => executor.restartSentinel(master, epoch),
    agents: () => readAgentSummary(store),
    check: () => checkClusterHealth(snapshot()),
  })
  const snapshot = () => buildHealthSnapshot(observer, controller, connectionLimiter.stats)
  const notifierStore = new NotifierRedisConnections(paths)
  shutdownHooks.add('Redis notifier connections', () => notifierStore.close())
  const view = () => fetchClusterView({ self, controller, local })
  const settingsSync = new NotifierSettingsSync(paths, log, (version) => {
    const change = { action: 'notifier settings edit', arguments: { file: paths.netqConfig, version } }
    audit.record({ user: '(unknown)', source: 'file', ...change, result: 'succeeded' })
  })
  const localStore = async () => createLocalMasterStore(await notifierStore.store(), () => flusher.commit())
  const master = async (clusterView: ClusterView) => {
    const ip = requireMasterAddress(clusterView)
    const masterStore =
      ip === self || !peers
        ? await localStore()
        : createRemoteMasterStore((request) => peers.notifier(ip, request))
    return guardSettingsProtocol(masterStore, (version) => requireProtocol({ controller }, version))
  }
  registerNotifierRoutes(api, { paths, local: notifierStore, services, log, settingsSync, view, master })
  const callers = new CallerResolver({ paths, sessions, log, peerOf: await loadPeerCredentialsReader() })
  const resolveAddress = callers.resolveClientAddress.bind(callers)
  registerLoginRoutes(api, { paths, sessions, monitor: sessionMonitor, resolveAddress, audit })
  const resolveUser = callers.resolveUser.bind(callers)
  const settingsDeps = { self, controller, local, flusher, peers, view, resolveUser }
  registerNamedSettingRoutes(api, settingsDeps)
  registerThresholdRoutes(api, settingsDeps)
  const tokenUse = new TokenUseTracker(audit, (edit) => writeSetting(settingsDeps, 'tokenUse', edit))
  tokenUse.registerRoute(api)
  shutdownHooks.add('token use', () => tokenUse.flush())
  const checkLoader = new CustomCheckLoader(paths.checks)
  const customChecks = new CustomCheckPublisher(settingsDeps, () => checkLoader.load(), log)
  registerCheckInputRoutes(api, settingsDeps, customChecks)
  registerEnrollmentRoutes(api, settingsDeps)
  registerLimitRoutes(api, settingsDeps)
  registerClearTextSettingRoutes(api, settingsDeps)
  registerProbeSettingRoutes(api, settingsDeps)
  registerAlertNotificationRoute(api, settingsDeps)
  const resolvePerson = callers.resolvePerson.bind(callers)
  registerAcknowledgmentRoutes(api, { ...settingsDeps, audit, resolvePerson })
  registerCertificateRoutes(api, { paths, httpsCertificates })
  registerReadAccessRoutes(api, settingsDeps)
  registerAuditSyslogRoutes(api, settingsDeps)
  throttled.registerRoute(api)
  await openSockets(api, callers, audit, deps)
  const statsStore = openStatsStore(paths)
  const server = createPeerServer(identity, state, {
    log,
    report: () => controller.report(),
    clusterKey: (ip, protocol) => {
      state.requireMember()
      const sharedKeys = keys.share(ip, protocol)
      log.info(`sent the cluster secrets to ${ip}`)
      return sharedKeys
    },
    vote: (ip, epoch) => state.voteFor(epoch, ip),
    failover: (ip, epoch) => executor.failover(ip, epoch),
    cancel: (id, ip) => controller.cancel(id, ip),
    promote: (ip, offset, isAwaited) => executor.switchover.promote(ip, offset, isAwaited),
    wakeUp: wakeController,
    restartSentinel: (master, epoch) => executor.restartSentinel(master, epoch),
    trust: (server, fingerprint, ip) => {
      if (server === self || state.pin(server) === fingerprint) return
      state.setPin(server, fingerprint)
      log.info(`trusting certificate ${fingerprint} of ${server}, as requested by an operator on ${ip}`)
      controller.wakeUp()
    },
    candidates,
    sources: peerSources,
    flush: (position) => flusher.flushLocal(position),
    stage: async (request) => {
      state.requireMember()
      await handleRestoreStagingRequest(request, local, controller.secrets.prefix)
    },
    notifier: async (request) => {
      state.requireMember()
      return handleNotifierRequest(request, await localStore())
    },
    decommission: async (removal) => {
      state.requireMember()
      return removeHostsLocally({ local, controller, flusher }, removal)
    },
    writeSetting: async (kind, edit) => {
      state.requireMember()
      return writeSettingLocally({ local, controller, flusher }, kind, edit)
    },
    listClients: () => {
      state.requireMember()
      return listLocalClients({ self, paths, local, controller })
    },
    stats: (request) => handleStatsPeerRequest(statsStore, request),
    readHistory: (request) =>
      callDaemon(paths.historySocket, '/v1/past', request, undefined, { maxBytes: MAX_HISTORY_BODY_BYTES }),
  })
  logThrottledClients(server.server, `port ${PEER_PORT}`, log, throttled.add)
  // Listen even without an address, so that a peer learns that this server has no server list yet.
  await listenOnServerAddress(addresses, (host) => server.listen({ host, port: PEER_PORT }))
  shutdownHooks.add('peer server', () => server.close())
  await serveHealth(store, snapshot, addresses, throttled, deps)
  startLoop(deps, 'notifier settings sync', async () => {
    // While Redis is down there is nothing to compare, and the control loop reports the outage.
    const store = await notifierStore.store().catch(() => undefined)
    if (store) await settingsSync.sync(store, async () => master(await view()))
    return SETTINGS_SYNC_INTERVAL_MS
  })
  startAuditLoops(deps, audit, settingsDeps, findMaster)
  startLoop(deps, 'connection limiter', () => connectionLimiter.poll())
  startLoop(deps, 'disk flush', (signal) => flusher.step(self, signal))
  startLoop(deps, 'agent counter', () => agentCounter.poll())
  startLoop(deps, 'token use', () => tokenUse.poll())
  startLoop(deps, 'console session check', (signal) => sessionMonitor.poll(signal))
  startLoop(deps, 'backup monitor', () => backups.poll())
  removeOrphanedTempFiles(paths)
  startLoop(deps, 'safety copy encryption', () =>
    encryptSafetyCopies(
      paths,
      async () => readBackupRecipients(await local.redis(), controller.secrets.prefix),
      log,
    ),
  )
  startLoop(deps, 'custom check sync', () => customChecks.poll())
  const probeAssigner = new ProbeAssigner(async () => ({
    redis: await local.redisWithLongTimeout(),
    keys: buildStoreKeys(controller.secrets.prefix),
  }))
  startLoop(deps, 'probe assignment', () => probeAssigner.poll())
  const policingLoop = new BackgroundLoop('policing', log, () => policer.poll())
  shutdownHooks.add('nftables rules', async () => {
    await policingLoop.stop()
    policer.stop()
  })
  const hairpin = new HairpinRedirect(addresses, log)
  shutdownHooks.add('hairpin redirect', () => hairpin.stop())
  // Before the control loop, so that the first connections of a new Sentinel are redirected.
  await hairpin.poll()
  startLoop(deps, 'hairpin redirect check', () => hairpin.poll())
  controller.start()
  shutdownHooks.add('control loop', () => controller.stop())
  await systemd.ready()
  log.info(`started, version ${VERSION}`)
}

/** Opens the two admin API sockets: a read-only one for all users, and one for administrators. */
async function openSockets(
  api: FastifyInstance,
  callers: CallerResolver,
  audit: AuditRecorder,
  { paths, log, shutdownHooks }: ClusterDaemonDeps,
): Promise<void> {
  const adminServer = createServer((request, reply) => api.routing(request, reply))
  const { serviceUid } = callers
  requireAdminForWrites(api, adminServer, callers, log, audit)
  limitConnectionsPerUser(api.server, callers.peerOf, serviceUid, MAX_USER_REQUESTS_PER_SECOND)
  logThrottledClients(api.server, 'Unix socket', log)
  await api.ready()
  // api.listen() cannot use socket activation, so this function also has to close the connections itself.
  const passed = takeActivationSockets()
  const group = readAdminGroupId(paths)
  await listenOnGroupSocket(adminServer, paths.ctsAdminSocket, group, passed.get('cts-auth-admin'))
  await listenOnPublicSocket(api.server, paths.ctsAuthSocket, passed.get('cts-auth'))
  shutdownHooks.add('admin API sockets', () => {
    adminServer.close()
    for (const server of [adminServer, api.server]) server.closeAllConnections()
    return api.close()
  })
}

/** Returns undefined if the secrets are missing or corrupt: a member can fetch them from its peers again. */
function readMemberSecrets(paths: InstallPaths, log: Logger): ClusterSecrets | undefined {
  try {
    return readSecrets(paths)
  } catch (error) {
    if (!(error instanceof DamagedFileError)) throw error
    log.warning(`${paths.secrets} is corrupt and was moved to ${quarantineFile(paths.secrets)}`)
    return undefined
  }
}

/** Generates a new admin password and stops the services that use the lost one; the loop restarts them. */
async function resetAdminPassword(
  paths: InstallPaths,
  services: ServiceSupervisor,
  log: Logger,
): Promise<string> {
  const password = generateAdminPassword(paths, log.warning)
  for (const service of ['sentinel', 'redis'] as const) {
    if (!hasAdminSocket(paths, service) || !(await services.running(service))) continue
    log.warning(`the admin password (${paths.adminPassword}) is lost; restarting ${service} with a new one`)
    await services.stop(service)
  }
  return password
}

async function readAgentSummary(store: StoreStatsReader): Promise<AgentHealthSummary | undefined> {
  const stats = await store.readStats().catch(() => undefined)
  if (!stats) return undefined
  const { fresh, waiting, rotten } = stats.agents
  return {
    description: `${fresh} fresh, ${waiting} waiting, ${rotten} rotten; ${pluralize(stats.spooledSum, 'batch', 'batches')} spooled`,
    reporting: stats.reporting,
  }
}

/** Starts the health and metrics server. It is optional, so a port in use only causes a warning. */
async function serveHealth(
  store: StoreStatsReader,
  snapshot: () => HealthSnapshot,
  addresses: ServerAddresses,
  throttled: ThrottledClients,
  { paths, log, shutdownHooks }: ClusterDaemonDeps,
): Promise<void> {
  const readHistoryStats = () =>
    callDaemon(paths.historySocket, HISTORY_STATS_PATH, {}, HISTORY_STATS_TIMEOUT_MS, {
      schema: historyStatsSchema,
    })
  const readQueryLatencies = () =>
    callDaemon(paths.netqdSocket, QUERY_LATENCY_PATH, {}, QUERY_LATENCY_TIMEOUT_MS, {
      schema: queryLatenciesSchema,
    })
  const server = createHealthServer({
    version: VERSION,
    log,
    store,
    snapshot,
    readHistoryStats,
    readQueryLatencies,
  })
  logThrottledClients(server.server, `port ${HEALTH_PORT}`, log, throttled.add)
  shutdownHooks.add('health server', () => server.close())
  try {
    await listenOnServerAddress(addresses, (host) => server.listen({ host, port: HEALTH_PORT }))
  } catch (error) {
    log.warning(
      `cannot open the health and metrics port (other functions are not affected): ${errorMessage(error)}`,
    )
  }
}
