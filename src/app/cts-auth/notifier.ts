import type { FastifyInstance } from 'fastify'
import { type DutyStatus, selectReportedDuties } from '../../contracts/alerts/duties.ts'
import type { ClusterView } from '../../contracts/protocol/local-api.ts'
import { PROTOCOL_VERSIONS } from '../../contracts/protocol/version.ts'
import { registerNotifierRoutes } from '../../notifier/api.ts'
import { ChangeWindowEditor } from '../../notifier/change-windows.ts'
import { registerSilenceRoutes, type SilenceApiDeps } from '../../notifier/silence-api.ts'
import { readNotifierSilenceSeconds, readNotifierStatus } from '../../notifier/status-file.ts'
import { createLocalMasterStore, createRemoteMasterStore } from '../../notifier/store/master-proxy.ts'
import { type MasterStoreOperations, NotifierRedisConnections } from '../../notifier/store/notifier-store.ts'
import { guardSettingsProtocol } from '../../notifier/store/protocol-guard.ts'
import { NotifierSettingsSync } from '../../notifier/store/settings-sync.ts'
import { pollCluster } from '../../server/api/core/cluster-poll.ts'
import { listOlderServers, requireProtocol } from '../../server/api/core/require-protocol.ts'
import { runTokenChange } from '../../server/api/core/token-change.ts'
import { fetchClusterView } from '../../server/api/status/cluster-view.ts'
import type { AuditRecorder } from '../../server/audit/recorder.ts'
import { requireMasterAddress } from '../notifier.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

/** Interval at which netq.yml is compared with the cluster-wide notifier settings. */
const SETTINGS_SYNC_INTERVAL_MS = 1000

/** Access to the cluster-wide notifier settings, which cts-auth keeps in sync with netq.yml. */
export interface NotifierSettings {
  /** Opens the settings of this server, which must be the master. */
  openLocalStore(): Promise<MasterStoreOperations>
  readonly changeWindows: ChangeWindowEditor
  registerRoutes(api: FastifyInstance, resolvePerson: SilenceApiDeps['resolvePerson']): void
  /** @returns the delay until the next sync, in milliseconds */
  sync(): Promise<number>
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
  const notifierStore = new NotifierRedisConnections(paths)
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
    const masterStore =
      ip === self || !peers
        ? await openLocalStore()
        : createRemoteMasterStore((request) => peers.notifier(ip, request))
    return guardSettingsProtocol(masterStore, (version) => requireProtocol({ controller }, version))
  }
  const deps = { paths, local: notifierStore, services, log, settingsSync, view, master }
  return {
    openLocalStore,
    changeWindows: new ChangeWindowEditor(deps),
    registerRoutes(api, resolvePerson) {
      registerNotifierRoutes(api, deps)
      registerSilenceRoutes(api, {
        ...deps,
        resolvePerson,
        async canStoreAuthor() {
          const [{ reports }, { servers }] = await Promise.all([pollCluster({ controller }), view()])
          return (
            reports.length >= servers.length &&
            listOlderServers(reports, PROTOCOL_VERSIONS.maintenance).length === 0
          )
        },
        runWithToken: (call, change) => runTokenChange({ controller, local, audit }, 'silence', call, change),
      })
    },
    async sync() {
      // While Redis is down there is nothing to compare, and the control loop reports the outage.
      const store = await notifierStore.store().catch(() => undefined)
      duties = await store?.readDuties().then(selectReportedDuties, () => undefined)
      if (store) await settingsSync.sync(store, async () => master(await view()))
      return SETTINGS_SYNC_INTERVAL_MS
    },
  }
}
