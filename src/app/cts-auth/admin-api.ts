import { createServer } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { authorizeRoutes } from '../../access/auth/authorize.ts'
import { CallerResolver } from '../../access/auth/caller-resolver.ts'
import { registerLoginRoutes } from '../../access/auth/login.ts'
import { registerSsoLoginRoutes } from '../../access/auth/sso/login.ts'
import { registerAgentLoginRoutes } from '../../admin/access/agent-logins.ts'
import { registerCertificateRoutes } from '../../admin/access/certificate.ts'
import { registerNodeSetupRoutes } from '../../admin/access/node-setup.ts'
import { TokenUseTracker } from '../../admin/access/token-use.ts'
import { createAdminApi } from '../../admin/admin-server.ts'
import { registerAcknowledgmentRoutes } from '../../admin/alerts/alert-acknowledgment.ts'
import { registerBaselineRoutes } from '../../admin/alerts/baseline.ts'
import { registerUnacceptRoutes } from '../../admin/alerts/unaccept.ts'
import { registerChangeGateRoutes } from '../../admin/change-gate/routes.ts'
import { registerJoinRoutes } from '../../admin/cluster/join-server.ts'
import { registerRenewIdentityRoute } from '../../admin/cluster/renew-identity.ts'
import { openLocalStore, writeSetting } from '../../admin/core/forward-to-master.ts'
import { registerConfigurationRoutes } from '../../admin/settings/apply.ts'
import { CustomCheckPublisher, registerCustomCheckRoute } from '../../admin/settings/custom-checks/section.ts'
import { registerNamedSettingRoutes } from '../../admin/settings/framework/named-settings.ts'
import { settingHandlers } from '../../admin/settings/handlers.generated.ts'
import { registerScalarSettingRoutes } from '../../admin/settings/scalar-settings.ts'
import { fetchClusterView } from '../../admin/status/cluster-view.ts'
import { answerAsMisplaced } from '../../admin/status/misplaced-status.ts'
import { readAdminGroupId } from '../../base/platform/accounts.ts'
import { takeActivationSockets } from '../../base/platform/daemon/sd-notify.ts'
import { loadPeerAccountReader, loadPeerCredentialsReader } from '../../base/platform/native/ffi.ts'
import { listenOnGroupSocket, listenOnPublicSocket } from '../../base/platform/net/unix-listen.ts'
import type { BackupMonitor } from '../../cluster/backup/monitor.ts'
import { addLostSecrets, checkClusterHealth } from '../../cluster/health/cluster-check.ts'
import { listLocalAddresses } from '../../cluster/peers/local-address.ts'
import type { HttpsCertificateManager } from '../../cluster/pki/https-certificate-manager.ts'
import { limitConnectionsPerUser, logThrottledClients } from '../../http/connection-limiter.ts'
import { readCheckCoverage } from '../../query/checks/custom/coverage.ts'
import { CustomCheckLoader } from '../../query/checks/custom/loader.ts'
import { readLostSecrets } from '../../store/secrets/read.ts'
import type { ControlLoop } from './control-loop.ts'
import { type HealthSources, readAgentSummary } from './health.ts'
import type { ClusterDaemonDeps } from './local-server.ts'
import type { NotifierSettings } from './notifier.ts'
import type { RateLimits } from './rate-limits.ts'
import type { ConsoleSessions } from './sessions.ts'

/** Per local user. Low, because some requests poll every server. */
const MAX_USER_REQUESTS_PER_SECOND = 50

interface AdminApiSubsystems {
  readonly control: ControlLoop
  readonly audit: AuditRecorder
  readonly httpsCertificates: HttpsCertificateManager
  readonly limits: RateLimits
  readonly backups: BackupMonitor
  readonly consoleSessions: ConsoleSessions
  readonly health: HealthSources
  readonly notifier: NotifierSettings
}

/** The parts of the settings routes that also work in the background. The caller polls them. */
interface SettingsWorkers {
  readonly tokenUse: TokenUseTracker
  readonly customChecks: CustomCheckPublisher
}

/** Registers the routes of the admin API and opens its sockets. */
export async function serveAdminApi(
  deps: ClusterDaemonDeps,
  subsystems: AdminApiSubsystems,
): Promise<SettingsWorkers> {
  const { paths, log } = deps
  const { control, audit, httpsCertificates, limits, notifier } = subsystems
  const { sessions, monitor, ssoSetting } = subsystems.consoleSessions
  const api = createClusterApi(deps, subsystems)
  const [peerOf, accountOf] = await Promise.all([loadPeerCredentialsReader(), loadPeerAccountReader()])
  const callers = new CallerResolver({
    paths,
    sessions,
    log,
    peerOf,
    groupsOf: (socket) => accountOf(socket)?.groups,
  })
  notifier.registerRoutes(api, callers.resolvePerson.bind(callers))
  const resolveAddress = callers.resolveClientAddress.bind(callers)
  registerLoginRoutes(api, { paths, sessions, monitor, resolveAddress, audit })
  registerSsoLoginRoutes(api, {
    sessions,
    audit,
    resolveAddress,
    fetchSetting: () => ssoSetting.fetch(),
    getClusterKey: () => control.controller.secrets.key,
    listServers: () => listServers(control),
  })
  const workers = registerSettingsRoutes(api, deps, subsystems, callers)
  registerCertificateRoutes(api, { paths, httpsCertificates })
  limits.throttled.registerRoute(api)
  registerJoinRoutes(api, { ...control, paths, audit })
  registerRenewIdentityRoute(api, { ...control, paths, log, restart: deps.restart })
  const misplacement = control.state.findMisplacement(control.self)
  if (misplacement) answerAsMisplaced(api, misplacement, control)
  await openSockets(api, callers, audit, deps)
  return workers
}

const listServers = ({ state, self }: ControlLoop) => (state.desired?.formed ? state.desired.order : [self])

function createClusterApi(
  deps: ClusterDaemonDeps,
  { control, backups, health }: AdminApiSubsystems,
): FastifyInstance {
  const { paths, log, configuredAddress } = deps
  const { self, addresses, controller, executor, local, flusher, state, peers } = control
  return createAdminApi({
    backups,
    self,
    log,
    address: addresses.address,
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
    acceptDataLoss: () => control.dataGuard.acceptLoss(),
    agents: () => readAgentSummary(health.store),
    async check() {
      const lost = openLocalStore({ controller, local }).then(readLostSecrets)
      // The check itself reports a Redis that is down.
      const [snapshot, owners] = await Promise.all([health.snapshot(), lost.catch(() => [])])
      return addLostSecrets(checkClusterHealth(snapshot), owners)
    },
  })
}

function registerSettingsRoutes(
  api: FastifyInstance,
  { paths, log, shutdownHooks }: ClusterDaemonDeps,
  { control, audit, notifier }: AdminApiSubsystems,
  callers: CallerResolver,
): SettingsWorkers {
  const { self, controller, local, flusher, peers } = control
  const view = () => fetchClusterView(control)
  const resolveUser = callers.resolveUser.bind(callers)
  const settingsDeps = { self, controller, local, flusher, peers, view, resolveUser }
  registerNamedSettingRoutes(api, settingsDeps)
  const handlerDeps = { ...settingsDeps, paths, log, listServers: () => listServers(control) }
  for (const registerRoutes of settingHandlers) registerRoutes(api, handlerDeps)
  const tokenUse = new TokenUseTracker(audit, (edit) => writeSetting(settingsDeps, 'tokenUse', edit))
  tokenUse.registerRoute(api)
  shutdownHooks.add('token use', () => tokenUse.flush())
  const checkLoader = new CustomCheckLoader(paths.checks)
  const customChecks = new CustomCheckPublisher(settingsDeps, checkLoader, readCheckCoverage, log)
  registerCustomCheckRoute(api, settingsDeps, customChecks)
  registerConfigurationRoutes(api, { ...settingsDeps, paths, audit, log })
  registerNodeSetupRoutes(api, { ...settingsDeps, paths, address: control.addresses.address })
  registerAgentLoginRoutes(api, settingsDeps)
  registerScalarSettingRoutes(api, settingsDeps)
  const resolvePerson = callers.resolvePerson.bind(callers)
  registerAcknowledgmentRoutes(api, { ...settingsDeps, paths, log, audit, resolvePerson })
  registerUnacceptRoutes(api, { ...settingsDeps, paths, log, audit, resolvePerson })
  registerChangeGateRoutes(api, {
    ...settingsDeps,
    paths,
    log,
    audit,
    resolvePerson,
    windows: notifier.changeWindows,
  })
  registerBaselineRoutes(api, { ...settingsDeps, paths, log, resolvePerson })
  return { tokenUse, customChecks }
}

/** Opens the two admin API sockets: one on which each route checks its caller, and one for administrators. */
async function openSockets(
  api: FastifyInstance,
  callers: CallerResolver,
  audit: AuditRecorder,
  { paths, log, shutdownHooks }: ClusterDaemonDeps,
): Promise<void> {
  const adminServer = createServer((request, reply) => api.routing(request, reply))
  const { serviceUid } = callers
  authorizeRoutes(api, adminServer, callers, log, audit)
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
