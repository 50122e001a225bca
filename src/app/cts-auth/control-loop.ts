import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { pollCluster } from '../../admin/core/cluster-poll.ts'
import {
  type ClusterSecrets,
  generateAdminPassword,
  readAdminPassword,
  readSecrets,
  repairSecrets,
} from '../../base/config/secrets.ts'
import { startLoop } from '../../base/platform/daemon/daemon.ts'
import { createSupervisor, type ServiceSupervisor } from '../../base/platform/daemon/supervisor.ts'
import { DamagedFileError, quarantineFile } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { shortenFingerprint } from '../../base/text/net/fingerprint.ts'
import { VERSION } from '../../base/version.ts'
import { ClusterKeyStore, openKeyFiles } from '../../cluster/control/act/cluster-key-store.ts'
import { ActionExecutor } from '../../cluster/control/act/executor.ts'
import { KeyRotator } from '../../cluster/control/act/key-rotator.ts'
import { ClusterController, withWatchdog } from '../../cluster/control/controller.ts'
import { collectReports } from '../../cluster/control/decide/cluster-facts.ts'
import { listRequiredCopies } from '../../cluster/control/decide/required-copies.ts'
import type { ControlDecisionInput } from '../../cluster/control/decide/types.ts'
import { createHostEnvironment } from '../../cluster/control/host-environment.ts'
import type { InfoListener } from '../../cluster/control/observe/local-probe.ts'
import { ControlLoopObserver } from '../../cluster/health/loop-observer.ts'
import { PeerClient } from '../../cluster/peers/client.ts'
import { ensureRedisCertificate } from '../../cluster/pki/service-certificates.ts'
import { HairpinRedirect } from '../../cluster/ratelimit/hairpin-redirect.ts'
import { AdminConnections } from '../../cluster/redis/admin-connections.ts'
import { findOutdatedServices } from '../../cluster/redis/config.ts'
import { RedisDataGuard } from '../../cluster/redis/data-guard.ts'
import { DiskFlusher } from '../../cluster/redis/disk-flusher.ts'
import { RedisFileHandover } from '../../cluster/redis/file-handover.ts'
import { UnsavedDataTracker } from '../../cluster/redis/unsaved-data.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { controllerReasons } from '../../protocol/messages/controller-reasons.ts'
import type { ClusterDaemonDeps, LocalServer } from './local-server.ts'

/** Services that keep presenting their old certificate until they are restarted. */
const TLS_SERVICES = ['redis', 'sentinel'] as const

/** The control loop, and its connections to the local Redis and to the peers. */
export interface ControlLoop extends LocalServer {
  readonly controller: ClusterController
  readonly executor: ActionExecutor
  readonly observer: ControlLoopObserver<ControlDecisionInput>
  readonly handover: RedisFileHandover
  readonly dataGuard: RedisDataGuard
  readonly keys: ClusterKeyStore
  readonly services: ServiceSupervisor
  readonly local: AdminConnections
  /** Undefined until this server has an address. */
  readonly peers: PeerClient | undefined
  readonly flusher: DiskFlusher
  /** Adds a subsystem's fields to every report of this server. */
  addReportFields(read: () => Partial<ServerReport>): void
  /** Shares the replies to INFO from which the reports are built. */
  onInfo(listener: InfoListener): void
}

/** Repairs this server's secrets and builds the control loop, without starting it. */
export async function createControlLoop(
  deps: ClusterDaemonDeps,
  server: LocalServer,
  audit: AuditRecorder,
): Promise<ControlLoop> {
  const { paths, log, systemd, shutdownHooks } = deps
  const { identity, state, addresses, self } = server
  const { address, bindAddress } = addresses
  state.ownPin = { [self]: identity.fingerprint }
  if (!state.findMisplacement(self)) recoverLostCredentials(deps, server)
  const keys = new ClusterKeyStore(openKeyFiles(paths, log.warning))
  const services = createSupervisor(paths)
  const admin = readAdminPassword(paths) ?? (await resetAdminPassword(paths, services, log))
  const wakeController = () => controller.wakeUp()
  const local = new AdminConnections(paths, address, () => keys.secrets, wakeController, bindAddress)
  shutdownHooks.add('Redis admin connections', () => local.close())
  const candidates = () => controller.candidates()
  const peers = address
    ? new PeerClient(identity, state, address, candidates, wakeController, bindAddress)
    : undefined
  if (peers) shutdownHooks.add('peer connections', () => peers.close())
  const outdated = ensureRedisCertificate(paths, identity, log.warning)
    ? TLS_SERVICES
    : findOutdatedServices(paths)
  const handover = new RedisFileHandover(paths, services)
  const dataGuard: RedisDataGuard = new RedisDataGuard(paths, log, {
    readHeartbeatMs: async () => (await controller.report()).redis?.markerTime ?? 0,
    stop: () => services.stop('redis'),
  })
  const unsaved = new UnsavedDataTracker(log, () => performance.now())
  const infoListeners: InfoListener[] = []
  const environment = createHostEnvironment({
    identity,
    paths,
    services,
    local,
    state,
    peers,
    handover,
    dataGuard,
    unsaved,
    onInfo(...reply) {
      for (const listener of infoListeners) listener(...reply)
    },
    admin,
    log,
  })
  const shared = { ...environment, state, log }
  const executor = new ActionExecutor({ ...shared, paths, ...addresses, keys, outdated })
  const rotator = new KeyRotator({
    ...shared,
    keys,
    evict: (removedServers) => executor.membership.evictRemovedServers(removedServers),
    audit: (event) => audit.record(event),
  })
  // Each start of Redis or Sentinel tries again.
  await handover.update().catch((error: unknown) => log.warning(errorMessage(error)))
  const { fingerprint, certificate } = identity
  const observer = new ControlLoopObserver<ControlDecisionInput>()
  const reportSources: (() => Partial<ServerReport>)[] = [
    () => ({ auditBacklog: audit.backlog, ...dataGuard.reportFields }),
  ]
  const controller = new ClusterController({
    ...shared,
    self,
    version: VERSION,
    certificates: { fingerprint, certificate },
    executor,
    rotator,
    extraFields: () => Object.assign({}, ...reportSources.map((read) => read())),
    listener: withWatchdog(observer, () =>
      systemd.alive(controllerReasons.format(controller.decision.reason)),
    ),
  })

  const flusher = new DiskFlusher({
    local,
    unsaved,
    prefix: () => controller.secrets.prefix,
    listPeers: () => (state.desired?.formed ? state.desired.order.filter((ip) => ip !== self) : []),
    findReport: (ip) => observer.last && collectReports(observer.last.view).get(ip),
    listRequiredCopies: async () => {
      const poll = await pollCluster({ controller })
      return listRequiredCopies(poll.mine, collectReports(poll))
    },
    flushPeer: (ip, position) => peers!.flush(ip, position),
    isDamaged: () => dataGuard.reportFields.damage !== undefined,
    onUnconfirmed: () => controller.restingView && controller.wakeUp(),
    onFlushed: () => dataGuard.recordFlush(),
  })
  const addReportFields = (read: () => Partial<ServerReport>) => void reportSources.push(read)
  return {
    ...server,
    controller,
    executor,
    observer,
    handover,
    dataGuard,
    keys,
    services,
    local,
    peers,
    flusher,
    addReportFields,
    onInfo: (listener) => void infoListeners.push(listener),
  }
}

/** Starts the loop, which starts Redis and Sentinel. */
export async function startControlLoop(
  deps: ClusterDaemonDeps,
  { addresses, controller }: ControlLoop,
): Promise<void> {
  const { log, shutdownHooks } = deps
  const hairpin = new HairpinRedirect(addresses, log)
  shutdownHooks.add('hairpin redirect', () => hairpin.stop())
  // Before the control loop, so that the first connections of a new Sentinel are redirected.
  await hairpin.poll()
  startLoop(deps, 'hairpin redirect check', () => hairpin.poll())
  controller.start()
  shutdownHooks.add('control loop', () => controller.stop())
}

/** Reports a lost certificate, and makes a member that lost the cluster secrets join again. */
function recoverLostCredentials(
  { paths, log }: ClusterDaemonDeps,
  { identity, state, self }: LocalServer,
): void {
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
    if (!(await services.running(service))) continue
    log.warning(`the admin password (${paths.adminPassword}) is lost; restarting ${service} with a new one`)
    await services.stop(service)
  }
  return password
}
