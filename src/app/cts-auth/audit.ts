import { AuditRecorder } from '../../access/audit/recorder.ts'
import { AUDIT_RETENTION_INTERVAL_MS, expireAuditEntries } from '../../access/audit/retention.ts'
import { AuditForwarder } from '../../access/audit/syslog-forwarder.ts'
import { writeSettingOnMaster } from '../../admin/core/forward-to-master.ts'
import { untilAborted } from '../../base/platform/daemon/background-loop.ts'
import { startLoop } from '../../base/platform/daemon/daemon.ts'
import { collectReports, findMasterReport } from '../../cluster/control/decide/cluster-facts.ts'
import type { ControlDecisionInput } from '../../cluster/control/decide/types.ts'
import type { SpooledAuditEntry } from '../../protocol/access/audit.ts'
import { AUDIT_CATEGORIES } from '../../protocol/access/audit-events.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import type { StoreWatcher } from '../../store/client/store-watcher.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps, LocalServer } from './local-server.ts'

/** Each delivery syncs the disks of all servers. */
const BATCH_PAUSE_MS = 1000

/** @param getControl is first called once an entry has been recorded */
export function createAuditRecorder(
  { paths, log, shutdownHooks }: ClusterDaemonDeps,
  { self }: LocalServer,
  getControl: () => ControlLoop,
): AuditRecorder {
  const write = async (entries: readonly SpooledAuditEntry[]) => {
    const master = findMaster(getControl())
    if (!master) throw new Error('there is no master')
    await writeSettingOnMaster(getControl(), master.ip, 'audit', { do: 'append', entries })
  }
  const audit = new AuditRecorder({ self, log, spoolPath: paths.auditSpool, write })
  shutdownHooks.add('audit log', () => audit.close())
  return audit
}

/**
 * Finds the master in the control loop's last reports; polling would wait for any peer that is down.
 * @param hasServerList if true, this server's standalone store does not count: joining may replace it
 */
export function findAuditMaster(
  observed: ControlDecisionInput | undefined,
  hasServerList: boolean,
): ServerReport | undefined {
  if (!observed) return undefined
  if (hasServerList) return findMasterReport([...collectReports(observed).values()])
  return observed.mine.redis?.role === 'master' ? observed.mine : undefined
}

const findMaster = ({ observer, state }: ControlLoop): ServerReport | undefined =>
  findAuditMaster(observer.last?.view, state.desired !== undefined)

/** Starts the delivery of this server's entries and, while it is the master, retention and forwarding. */
export function startAuditLoops(
  daemon: ClusterDaemonDeps,
  control: ControlLoop,
  audit: AuditRecorder,
  store: StoreWatcher,
): void {
  const { self, local, controller } = control
  const openMasterStore = async () => {
    if (findMaster(control)?.ip !== self) return undefined
    // The control loop reports an unreachable Redis.
    const redis = await local.redisWithLongTimeout().catch(() => undefined)
    return redis && { redis, keys: buildStoreKeys(controller.secrets.prefix) }
  }
  const forwarder = new AuditForwarder(openMasterStore, daemon.log)
  startLoop(daemon, 'audit delivery', () => audit.poll(), {
    triggers: [audit.recorded],
    minPauseMs: BATCH_PAUSE_MS,
  })
  const entries = store.watch((keys) => [keys.auditState, ...AUDIT_CATEGORIES.map(keys.audit)])
  // A frozen Redis must not delay a shutdown.
  startLoop(
    daemon,
    'audit forwarding',
    async (signal) => (await untilAborted(forwarder.poll(signal), signal)) ?? 0,
    { triggers: [entries, controller.changed], minPauseMs: BATCH_PAUSE_MS },
  )
  startLoop(daemon, 'audit retention', async (signal) => {
    const expire = openMasterStore().then((store) => store && expireAuditEntries(store, Date.now()))
    await untilAborted(expire, signal)
    return AUDIT_RETENTION_INTERVAL_MS
  })
}
