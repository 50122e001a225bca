import type { AuditRecorder } from '../access/audit/recorder.ts'
import { AclSynchronizer } from '../access/logins/acl-synchronizer.ts'
import { grantLogins } from '../access/logins/login-requests.ts'
import { ReplacedServerSilencer } from '../access/logins/replaced-server.ts'
import { tendServerAgents } from '../access/logins/server-agents.ts'
import { editLogins } from '../admin/access/agent-logins.ts'
import { openLocalStore } from '../admin/core/forward-to-master.ts'
import { untilAborted } from '../base/platform/daemon/background-loop.ts'
import { Daemon, startLoop } from '../base/platform/daemon/daemon.ts'
import { FileWatcher } from '../base/platform/daemon/file-watcher.ts'
import { VERSION } from '../base/version.ts'
import { encryptSafetyCopies, readBackupRecipients } from '../cluster/backup/encryption.ts'
import { BackupMonitor } from '../cluster/backup/monitor.ts'
import { removeOrphanedTempFiles } from '../cluster/backup/temp-redis.ts'
import { collectReports, findMasterReport } from '../cluster/control/decide/cluster-facts.ts'
import { SearchingAgentDetector } from '../cluster/health/searching-agents.ts'
import { grantRenames } from '../cluster/hosts/renames.ts'
import { HttpsCertificateManager } from '../cluster/pki/https-certificate-manager.ts'
import { DeviceAssigner } from '../cluster/pollers/assigner.ts'
import { wakePollerIfNeeded } from '../cluster/pollers/wake-up.ts'
import { ADDRESS_PUBLICATION_PAUSE_MS, AddressPublisher } from '../cluster/probes/address-publisher.ts'
import { PROBE_ASSIGNMENT_PAUSE_MS, ProbeAssigner } from '../cluster/probes/assigner.ts'
import { ssoSetting } from '../settings/sso/schema.ts'
import { buildStoreKeys } from '../store/client/keys.ts'
import type { StoreWatcher } from '../store/client/store-watcher.ts'
import { serveAdminApi } from './cts-auth/admin-api.ts'
import { createAuditRecorder, startAuditLoops } from './cts-auth/audit.ts'
import { type ControlLoop, createControlLoop, startControlLoop } from './cts-auth/control-loop.ts'
import { createHealthSources, serveHealth } from './cts-auth/health.ts'
import { type ClusterDaemonDeps, listCertificateNames, loadLocalServer } from './cts-auth/local-server.ts'
import { isolateMisplacedServer, startAddressChangeCheck } from './cts-auth/misplaced-server.ts'
import { createNotifierSettings, type NotifierSettings } from './cts-auth/notifier.ts'
import { servePeers } from './cts-auth/peer-server.ts'
import { createRateLimits, startRateLimits } from './cts-auth/rate-limits.ts'
import { startSecretLoops } from './cts-auth/secrets.ts'
import { createConsoleSessions } from './cts-auth/sessions.ts'
import { startStoreWatcher } from './store-watcher.ts'

/** The changes that arrive within this time of a step are handled together. */
const BATCH_PAUSE_MS = 500

/** cts-auth: runs this server's control loop and its admin, peer and health APIs. Redis outlives it. */
export class ClusterDaemon extends Daemon<ClusterDaemonDeps> {
  /** Shutdown runs in the reverse order of these steps. */
  async start(): Promise<void> {
    const { deps } = this
    const server = await loadLocalServer(deps)
    // The loop records key rotations in the audit log, which needs the loop to find the master.
    const audit = createAuditRecorder(deps, server, () => control)
    const control: ControlLoop = await createControlLoop(deps, server, audit)
    const httpsCertificates = startHttpsCertificates(deps, control)
    const limits = createRateLimits(deps, control)
    const backups = createBackupMonitor(deps, control)
    const consoleSessions = createConsoleSessions(deps, control, audit)
    const health = createHealthSources(deps, control, limits)
    const notifier = createNotifierSettings(deps, control, audit)

    const subsystems = {
      control,
      audit,
      httpsCertificates,
      limits,
      backups,
      consoleSessions,
      health,
      notifier,
    }
    const { tokenUse, customChecks } = await serveAdminApi(deps, subsystems)
    const misplacement = server.state.findMisplacement(server.self)
    if (misplacement) {
      await isolateMisplacedServer(deps, control, misplacement)
      await serveHealth(deps, server, health, limits)
      return deps.systemd.ready()
    }
    await servePeers(deps, control, limits, notifier, health)
    await serveHealth(deps, server, health, limits)

    startAddressChangeCheck(deps, control)
    const store = startStoreWatcher(deps)
    notifier.startLoops(store)
    startAuditLoops(deps, control, audit, store)
    startLoop(deps, 'disk flush', (signal) => {
      control.dataGuard.restoreOwedRecord()
      return control.flusher.step(server.self, signal)
    })
    startLoop(deps, 'token use', () => tokenUse.poll(), {
      triggers: [tokenUse.added],
      minPauseMs: BATCH_PAUSE_MS,
    })
    startLoop(deps, 'console session check', (signal) => consoleSessions.monitor.poll(signal))
    startLoop(deps, 'single sign-on setting', () => consoleSessions.ssoSetting.poll(), {
      triggers: [store.watch((keys) => [keys.control(ssoSetting.key)])],
    })
    startBackupLoops(deps, control, backups)
    startSecretLoops(deps, control, store)
    startLoop(deps, 'custom check sync', () => customChecks.poll(), {
      triggers: [new FileWatcher(deps.paths.checks), store.watch((keys) => [keys.checks])],
      minPauseMs: BATCH_PAUSE_MS,
    })
    startAgentLoops(deps, control, store)
    startLoginLoops(deps, control, audit, notifier, store)
    startRateLimits(deps, control, limits)
    await startControlLoop(deps, control)
    await deps.systemd.ready()
    deps.log.info(`started, version ${VERSION}`)
  }
}

function startAgentLoops(
  deps: ClusterDaemonDeps,
  { local, controller, observer, addReportFields }: ControlLoop,
  store: StoreWatcher,
): void {
  const openStore = async () => ({
    redis: await local.redisWithLongTimeout(),
    keys: buildStoreKeys(controller.secrets.prefix),
    prefix: controller.secrets.prefix,
  })
  startLoop(deps, 'host renames', async () => grantRenames(await openStore().catch(() => undefined)), {
    triggers: [store.watch((keys) => [keys.renames])],
    minPauseMs: BATCH_PAUSE_MS,
  })
  const searching = new SearchingAgentDetector(async () => {
    const redis = observer.last?.view.mine.redis
    return redis?.linkUp && !redis.lost ? local.redisWithLongTimeout() : undefined
  })
  addReportFields(() => searching.reportFields)
  startLoop(deps, 'searching agents', () => searching.poll())
  const probeAssigner = new ProbeAssigner(openStore)
  const assignProbes = async () => {
    const cooldownMs = probeAssigner.getCooldownMs()
    return cooldownMs > 0 ? cooldownMs : probeAssigner.poll()
  }
  startLoop(deps, 'probe assignment', assignProbes, {
    triggers: [
      store.watch((keys) => [
        keys.scalarsChanged,
        keys.log,
        keys.hosts,
        keys.unaccepted,
        keys.intent,
        keys.labels,
        keys.devices,
      ]),
    ],
    minPauseMs: PROBE_ASSIGNMENT_PAUSE_MS,
  })
  const addressPublisher = new AddressPublisher(openStore)
  startLoop(deps, 'monitored addresses', () => addressPublisher.poll(), {
    triggers: [store.watch((keys) => [keys.scalarsChanged, keys.log, keys.hosts, keys.unaccepted])],
    minPauseMs: ADDRESS_PUBLICATION_PAUSE_MS,
  })
  const deviceAssigner = new DeviceAssigner(openStore, deps.log)
  startLoop(deps, 'device assignment', () => deviceAssigner.poll(), {
    triggers: [store.watch((keys) => [keys.devices, keys.assignments])],
    minPauseMs: BATCH_PAUSE_MS,
  })
  startLoop(deps, 'poller wake-up', () => wakePollerIfNeeded(deps.paths, openStore), {
    triggers: [store.watch((keys) => [keys.devices]), new FileWatcher(deps.paths.pollerIdleMarker)],
  })
}

/** Starts watching and renewing this server's HTTPS certificate. */
function startHttpsCertificates(
  deps: ClusterDaemonDeps,
  { identity, addresses, addReportFields }: ControlLoop,
): HttpsCertificateManager {
  const certificates = new HttpsCertificateManager(deps.paths, identity, deps.log, () =>
    listCertificateNames(addresses.address),
  )
  const { operatorCertificate, operatorKey, installedCertificate } = deps.paths
  startLoop(deps, 'HTTPS certificates', async () => certificates.poll(Date.now()), {
    triggers: [new FileWatcher(operatorCertificate, operatorKey, installedCertificate)],
    // A chain counts as complete once two polls have found the same files.
    minPauseMs: 2 * BATCH_PAUSE_MS,
  })
  addReportFields(() => certificates.reportFields)
  return certificates
}

/** Creates the monitor that reports the age of this server's backups. */
function createBackupMonitor({ paths }: ClusterDaemonDeps, control: ControlLoop): BackupMonitor {
  const backups = new BackupMonitor(paths)
  control.addReportFields(() => (backups.status ? { backups: backups.status } : {}))
  return backups
}

/** Starts the monitor, and the cleanup of what backups and restores leave behind. */
function startBackupLoops(
  deps: ClusterDaemonDeps,
  { local, controller }: ControlLoop,
  backups: BackupMonitor,
): void {
  const { paths, log } = deps
  startLoop(deps, 'backup monitor', async (signal) => (await untilAborted(backups.poll(), signal)) ?? 0)
  removeOrphanedTempFiles(paths)
  startLoop(deps, 'safety copy encryption', () =>
    encryptSafetyCopies(
      paths,
      async () => readBackupRecipients(await local.redis(), controller.secrets.prefix),
      log,
    ),
  )
}

/** Starts the loops that grant and enforce the agents' logins, and enroll this server's agent. */
function startLoginLoops(
  deps: ClusterDaemonDeps,
  control: ControlLoop,
  audit: AuditRecorder,
  notifier: NotifierSettings,
  store: StoreWatcher,
): void {
  const { self, identity, local, controller, observer } = control
  const synchronizer = new AclSynchronizer({
    openAdmin: () => local.redisWithLongTimeout(),
    secrets: () => controller.secrets,
  })
  startLoop(deps, 'Redis users', () => synchronizer.poll(), {
    // The server's report shows the keys in use, and a restart of Redis.
    triggers: [store.watch((keys) => [keys.logins]), controller.changed],
    minPauseMs: BATCH_PAUSE_MS,
  })
  startLoop(
    deps,
    'login requests',
    () => grantLogins(observer.last?.view.mine.redis, () => local.redisWithLongTimeout()),
    { triggers: [controller.changed] },
  )
  const silencer = new ReplacedServerSilencer((host, server) =>
    notifier.changeWindows.openForReplacedServer(host, server),
  )
  const hasMaster = () =>
    observer.last !== undefined &&
    findMasterReport([...collectReports(observer.last.view).values()]) !== undefined
  const { agentSecret, agentToken, agentStatus, nodeIdentity } = deps.paths
  startLoop(
    deps,
    "servers' agents",
    () =>
      tendServerAgents({
        paths: deps.paths,
        self,
        fingerprint: identity.fingerprint,
        silencer,
        hasMaster,
        openStore: () => openLocalStore(control),
        write: (edit) => editLogins(control, edit),
        audit: (event) => audit.record(event),
      }),
    {
      triggers: [
        new FileWatcher(agentSecret, agentToken, agentStatus, nodeIdentity),
        store.watch((keys) => [keys.serverAgents, keys.serverHosts, keys.owners, keys.hosts, keys.departed]),
        controller.changed,
      ],
      minPauseMs: BATCH_PAUSE_MS,
    },
  )
}
