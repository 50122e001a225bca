import { PROTOCOL_VERSIONS } from '../contracts/protocol/version.ts'
import { Daemon, startLoop } from '../platform/daemon/daemon.ts'
import { openLocalStore } from '../server/api/core/forward-to-master.ts'
import { editLogins } from '../server/api/security/agent-logins.ts'
import type { AuditRecorder } from '../server/audit/recorder.ts'
import { encryptSafetyCopies, readBackupRecipients } from '../server/backup/encryption.ts'
import { removeOrphanedTempFiles } from '../server/backup/temp-redis.ts'
import { BackupMonitor } from '../server/backup/trigger-and-monitor.ts'
import { collectReports, findMasterReport } from '../server/control/decide/cluster-facts.ts'
import { SearchingAgentDetector } from '../server/health/searching-agents.ts'
import { grantRenames } from '../server/hosts/renames.ts'
import { AclSynchronizer } from '../server/logins/acl-synchronizer.ts'
import { ReplacedServerSilencer } from '../server/logins/replaced-server.ts'
import { tendServerAgents } from '../server/logins/server-agents.ts'
import { HttpsCertificateManager } from '../server/pki/https-certificate-manager.ts'
import { DeviceAssigner } from '../server/pollers/assigner.ts'
import { ProbeAssigner } from '../server/probes/assigner.ts'
import { buildStoreKeys } from '../store/client/keys.ts'
import { VERSION } from '../version.ts'
import { serveAdminApi } from './cts-auth/admin-api.ts'
import { createAuditRecorder, startAuditLoops } from './cts-auth/audit.ts'
import { type ControlLoop, createControlLoop, startControlLoop } from './cts-auth/control-loop.ts'
import { createHealthSources, serveHealth } from './cts-auth/health.ts'
import { type ClusterDaemonDeps, listCertificateNames, loadLocalServer } from './cts-auth/local-server.ts'
import { isolateMisplacedServer, startAddressChangeCheck } from './cts-auth/misplaced-server.ts'
import { createNotifierSettings, type NotifierSettings } from './cts-auth/notifier.ts'
import { servePeers } from './cts-auth/peer-server.ts'
import { createRateLimits, startPolicing } from './cts-auth/rate-limits.ts'
import { createConsoleSessions } from './cts-auth/sessions.ts'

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
    await servePeers(deps, control, limits, notifier)
    await serveHealth(deps, server, health, limits)

    startAddressChangeCheck(deps, control)
    startLoop(deps, 'notifier settings sync', () => notifier.sync())
    startAuditLoops(deps, control, audit)
    startLoop(deps, 'connection limiter', () => limits.connectionLimiter.poll())
    startLoop(deps, 'disk flush', (signal) => {
      control.dataGuard.restoreOwedRecord()
      return control.flusher.step(server.self, signal)
    })
    startLoop(deps, 'agent counter', () => limits.agentCounter.poll())
    startLoop(deps, 'token use', () => tokenUse.poll())
    startLoop(deps, 'console session check', (signal) => consoleSessions.monitor.poll(signal))
    startLoop(deps, 'single sign-on setting', () => consoleSessions.ssoSetting.poll())
    startBackupLoops(deps, control, backups)
    startLoop(deps, 'custom check sync', () => customChecks.poll())
    startAgentLoops(deps, control)
    startLoginLoops(deps, control, audit, notifier)
    startPolicing(deps, limits)
    await startControlLoop(deps, control)
    await deps.systemd.ready()
    deps.log.info(`started, version ${VERSION}`)
  }
}

function startAgentLoops(
  deps: ClusterDaemonDeps,
  { local, controller, observer, addReportFields }: ControlLoop,
): void {
  const openStore = async () => ({
    redis: await local.redisWithLongTimeout(),
    keys: buildStoreKeys(controller.secrets.prefix),
    prefix: controller.secrets.prefix,
  })
  startLoop(deps, 'host renames', async () => grantRenames(await openStore().catch(() => undefined)))
  const searching = new SearchingAgentDetector(async () => {
    const redis = observer.last?.view.mine.redis
    return redis?.linkUp && !redis.lost ? local.redisWithLongTimeout() : undefined
  })
  addReportFields(() => searching.reportFields)
  startLoop(deps, 'searching agents', () => searching.poll())
  const probeAssigner = new ProbeAssigner(openStore)
  startLoop(deps, 'probe assignment', () => probeAssigner.poll())
  const deviceAssigner = new DeviceAssigner(openStore, deps.log)
  startLoop(deps, 'device assignment', () => deviceAssigner.poll())
}

/** Starts watching and renewing this server's HTTPS certificate. */
function startHttpsCertificates(
  deps: ClusterDaemonDeps,
  { identity, addresses, addReportFields }: ControlLoop,
): HttpsCertificateManager {
  const certificates = new HttpsCertificateManager(deps.paths, identity, deps.log, () =>
    listCertificateNames(addresses.address),
  )
  startLoop(deps, 'HTTPS certificates', async () => certificates.poll(Date.now()))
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
  startLoop(deps, 'backup monitor', () => backups.poll())
  removeOrphanedTempFiles(paths)
  startLoop(deps, 'safety copy encryption', () =>
    encryptSafetyCopies(
      paths,
      async () => readBackupRecipients(await local.redis(), controller.secrets.prefix),
      log,
    ),
  )
}

/** Starts the loops that enforce the store-access setting, and enroll this server's agent. */
function startLoginLoops(
  deps: ClusterDaemonDeps,
  control: ControlLoop,
  audit: AuditRecorder,
  notifier: NotifierSettings,
): void {
  const { self, identity, local, controller, observer } = control
  const synchronizer = new AclSynchronizer({
    openAdmin: () => local.redisWithLongTimeout(),
    secrets: () => controller.secrets,
  })
  startLoop(deps, 'Redis users', () => synchronizer.poll())
  const silencer = new ReplacedServerSilencer((host, server) =>
    notifier.changeWindows.openForReplacedServer(host, server),
  )
  const canMasterEnroll = () => {
    const master = observer.last && findMasterReport([...collectReports(observer.last.view).values()])
    return (master?.protocol ?? 0) >= PROTOCOL_VERSIONS.serverJoin
  }
  startLoop(deps, "servers' agents", () =>
    tendServerAgents({
      paths: deps.paths,
      self,
      fingerprint: identity.fingerprint,
      silencer,
      canMasterEnroll,
      openStore: () => openLocalStore(control),
      write: (edit) => editLogins(control, edit),
      audit: (event) => audit.record(event),
    }),
  )
}
