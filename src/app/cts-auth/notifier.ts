import type { FastifyInstance } from 'fastify'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { runTokenChange } from '../../admin/core/token-change.ts'
import { editNotifierSettings, publishNotifierSettings } from '../../admin/settings/notifier/editor.ts'
import { registerNotifierEditRoute } from '../../admin/settings/notifier/handlers.ts'
import { fetchClusterView } from '../../admin/status/cluster-view.ts'
import { startLoop } from '../../base/platform/daemon/daemon.ts'
import { FileWatcher } from '../../base/platform/daemon/file-watcher.ts'
import { type NotifierApiDeps, registerNotifierRoutes } from '../../notifier/api.ts'
import { ChangeWindowEditor } from '../../notifier/change-windows.ts'
import { registerSilenceRoutes, type SilenceApiDeps } from '../../notifier/silence-api.ts'
import { readNotifierSilenceSeconds, readNotifierStatus } from '../../notifier/status-file.ts'
import { createLocalMasterStore, createRemoteMasterStore } from '../../notifier/store/master-proxy.ts'
import { type MasterStoreOperations, NotifierRedisConnections } from '../../notifier/store/notifier-store.ts'
import { NotifierSettingsSync } from '../../notifier/store/settings-sync.ts'
import { type DutyStatus, selectReportedDuties } from '../../protocol/alerts/duties.ts'
import type { ClusterView } from '../../protocol/cluster/local-api.ts'
import type { StoreWatcher } from '../../store/client/store-watcher.ts'
import { requireMasterAddress } from '../notifier.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

/** After a sync has failed, as it does without a master or on a full disk. */
const SYNC_RETRY_MS = 1000
/** The duty to evaluate alerts shares its key with the pulses, so it is not watched. */
const DUTIES_INTERVAL_MS = 5000

/** Access to the cluster-wide notifier settings, which cts-auth keeps in sync with netq.yml. */
export interface NotifierSettings {
  /** Opens the settings of this server, which must be the master. */
  openLocalStore(): Promise<MasterStoreOperations>
  readonly changeWindows: ChangeWindowEditor
  registerRoutes(api: FastifyInstance, resolvePerson: SilenceApiDeps['resolvePerson']): void
  /** Starts to sync the settings, and to report the notifiers' duties. */
  startLoops(store: StoreWatcher): void
}

export function createNotifierSettings(
  { paths, log, shutdownHooks }: ClusterDaemonDeps,
  control: ControlLoop,
  audit: AuditRecorder,
): NotifierSettings {
  const { self, controller, local, peers, flusher, services } = control
  control.addReportFields(() => {
    const silentSeconds = readNotifierSilenceSeconds(paths)
    if (silentSeconds !== undefined) return { notifierSilentSeconds: silentSeconds }
    const checksColdSeconds = readNotifierStatus(paths)?.coldSeconds
    return checksColdSeconds === undefined ? {} : { checksColdSeconds }
  })
  let duties: readonly DutyStatus[] | undefined
  control.addReportFields(() => (duties ? { duties } : {}))
  const notifierStore = new NotifierRedisConnections(paths, () => controller.secrets.secretsKey)
  shutdownHooks.add('Redis notifier connections', () => notifierStore.close())
  const view = () => fetchClusterView({ self, controller, local })
  const settingsSync = new NotifierSettingsSync(paths, log, (version) => {
    const change = { action: 'notifier settings edit', arguments: { file: paths.netqConfig, version } }
    audit.record({ user: '(unknown)', source: 'file', ...change, result: 'succeeded' })
  })
  const openLocalStore = async () =>
    createLocalMasterStore(await notifierStore.store(), () => flusher.commit())
  const master = async (clusterView: ClusterView) => {
    const ip = requireMasterAddress(clusterView)
    if (ip === self || !peers) return openLocalStore()
    return createRemoteMasterStore((request) => peers.notifier(ip, request))
  }
  const cluster = { self, controller, local, flusher, peers, view }
  const editorDeps = { local: notifierStore, settingsSync, view, master, cluster }
  const deps: NotifierApiDeps = {
    paths,
    local: notifierStore,
    services,
    log,
    settingsSync,
    view,
    master,
    editSettings: (edit) => editNotifierSettings(editorDeps, edit),
  }
  // While Redis is down there is nothing to read, and the control loop reports the outage.
  const openIfUp = () => notifierStore.store().catch(() => undefined)
  const syncSettings = async () => {
    const store = await openIfUp()
    if (!store) return Infinity
    await settingsSync.sync(store, (version, text) => publishNotifierSettings(editorDeps, version, text))
    return settingsSync.needsRetry ? SYNC_RETRY_MS : Infinity
  }
  const readDuties = async () => {
    const store = await openIfUp()
    duties = await store?.readDuties().then(selectReportedDuties, () => undefined)
    return DUTIES_INTERVAL_MS
  }
  return {
    openLocalStore,
    changeWindows: new ChangeWindowEditor(deps),
    registerRoutes(api, resolvePerson) {
      registerNotifierRoutes(api, deps)
      registerNotifierEditRoute(api, deps)
      registerSilenceRoutes(api, {
        ...deps,
        resolvePerson,
        runWithToken: (call, change) => runTokenChange({ controller, local, audit }, 'silence', call, change),
      })
    },
    startLoops(store) {
      const daemon = { log, shutdownHooks }
      startLoop(daemon, 'notifier settings sync', syncSettings, {
        triggers: [
          new FileWatcher(paths.netqConfig),
          store.watch((keys) => [keys.settings, keys.scalarsChanged]),
        ],
      })
      startLoop(daemon, 'notifier duties', readDuties, {
        triggers: [store.watch((keys) => [keys.cursors])],
        minPauseMs: SYNC_RETRY_MS,
      })
    },
  }
}
