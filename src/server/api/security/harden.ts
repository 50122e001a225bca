import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { EXIT_STATUS } from '../../../contracts/messages/exit-status.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../contracts/messages/progress.ts'
import { EXIT_NEEDS_CONFIRMATION, type HardenRequest } from '../../../contracts/protocol/local-api.ts'
import type { ScalarSetting } from '../../../contracts/settings/scalar-setting.ts'
import {
  clearTextSetting,
  enrollmentSetting,
  readAccessSetting,
  type ScalarSettingName,
  storeAccessSetting,
} from '../../../contracts/settings/scalar-settings.ts'
import { errorMessage } from '../../../platform/log.ts'
import type { InstallPaths } from '../../../platform/paths.ts'
import type { StoreHandle } from '../../../store/client/local-connection.ts'
import { readHostIdentities } from '../../../store/read/host-identities.ts'
import { type ClusterPollResult, findWritableServer, pollCluster } from '../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { type MasterForwardDeps, openLocalStore, writeScalarSetting } from '../core/forward-to-master.ts'
import { emitFinalSteps } from '../core/progress.ts'
import { requireTlsReady } from '../settings/clear-text-setting.ts'
import { truncateHostList } from '../settings/decommission.ts'
import { requireReadAccessSupport } from '../settings/read-access.ts'
import { listHostsWithoutLogin, listServersWithoutLogins } from '../settings/store-access.ts'
import { fetchClusterView } from '../status/cluster-view.ts'
import { type AccessSettings, readAccessSettings } from './access-settings.ts'
import { findClearTextLockouts, findReaderLockouts } from './lockouts.ts'
import { fetchClusterClients } from './server-clients.ts'

interface HardeningChange {
  readonly key: keyof AccessSettings
  readonly setting: ScalarSetting<string, ScalarSettingName>
  readonly from: string
  readonly to: string
}

/**
 * Enrollment comes first, because anyone could otherwise enroll and then read. Clear text comes last, because
 * the switch briefly interrupts replication, and no further write would be acknowledged.
 */
const CHANGES: readonly HardeningChange[] = [
  { key: 'enrollment', setting: enrollmentSetting, from: 'open', to: 'token' },
  { key: 'readAccess', setting: readAccessSetting, from: 'open', to: 'enrolled' },
  { key: 'storeAccess', setting: storeAccessSetting, from: 'open', to: 'enrolled' },
  { key: 'clearText', setting: clearTextSetting, from: 'allowed', to: 'refused' },
]

/** Runs `netq config ts harden`. It changes only the settings that are still weak, so it can be repeated. */
export async function hardenCluster(
  commandDeps: AdminCommandDeps & { readonly paths: InstallPaths },
  { dryRun, yes }: HardenRequest,
  emit: EmitProgress,
): Promise<number> {
  const deps = { ...commandDeps, view: () => fetchClusterView(commandDeps) }
  const poll = await pollCluster(deps)
  if (!findWritableServer(poll)) throw new ApiError(apiErrors.create('nobody-to-keep-it'))
  const { redis } = poll.mine
  // A plan from outdated settings could weaken one, or leave one out.
  if (redis?.role !== 'master' && !redis?.linkUp) throw new ApiError(apiErrors.create('settings-outdated'))
  const store = await openLocalStore(deps)
  const settings = await readAccessSettings(store)
  const obstacles = settings.storeAccess === 'open' ? await findLoginObstacles(store, poll) : []
  const changes = CHANGES.filter(
    ({ key, from }) => settings[key] === from && (key !== 'storeAccess' || obstacles.length === 0),
  )
  for (const { setting, from, to } of changes)
    emit(progressSteps.create('harden-plan', { setting: setting.name, from, to }))
  if (settings.enrollment === 'open') emit(progressSteps.create('enrollment-lockout'))
  const members = await fetchClusterClients(deps, poll)
  const lockouts = [
    ...(settings.readAccess === 'open' ? [findReaderLockouts(members, Date.now())] : []),
    ...(settings.clearText === 'allowed'
      ? [findClearTextLockouts(await readHostIdentities(store), members)]
      : []),
  ]
  const found = lockouts.flatMap((part) => part.found)
  for (const step of found) emit(step)
  if (lockouts.length > 0 && found.length === 0) emit(progressSteps.create('no-lockouts-found'))
  for (const step of lockouts.flatMap((part) => part.unknown)) emit(step)
  requireReadAccessSupport(poll)
  for (const step of obstacles) emit(step)
  const finish = (code: 'hardened' | 'already-hardened') =>
    emitFinalSteps(
      emit,
      EXIT_STATUS.success,
      progressSteps.create(code),
      ...(obstacles.length > 0 ? [progressSteps.create('store-access-still-open')] : []),
    )
  if (changes.length === 0) return finish('already-hardened')
  if (settings.clearText === 'allowed') await requireTlsReady(deps)
  if (dryRun === true)
    return emitFinalSteps(emit, EXIT_STATUS.success, progressSteps.create('harden-dry-run'))
  if (yes !== true) return EXIT_NEEDS_CONFIRMATION
  if (await applyChanges(deps, changes, emit)) return finish('hardened')
  return emitFinalSteps(emit, EXIT_STATUS.indeterminate, progressSteps.create('harden-incomplete'))
}

/** Agents of release 0.2.0 keep reporting after `harden`, so store access stays open while there are any. */
async function findLoginObstacles(store: StoreHandle, poll: ClusterPollResult): Promise<ProgressStep[]> {
  const servers = listServersWithoutLogins(poll)
  if (servers.length > 0) return [progressSteps.create('servers-without-logins', { servers })]
  const hosts = await listHostsWithoutLogin(store)
  return hosts.length > 0 ? [progressSteps.create('hosts-without-login', truncateHostList(hosts))] : []
}

/** Returns false if a change failed. */
async function applyChanges(
  deps: MasterForwardDeps,
  changes: readonly HardeningChange[],
  emit: EmitProgress,
): Promise<boolean> {
  for (const { setting, to } of changes) {
    try {
      await writeScalarSetting(deps, setting, to)
    } catch (error) {
      // An ApiError says that nothing was changed, which is not true of the earlier steps.
      const problem = error instanceof ApiError ? 'the cluster has no master' : errorMessage(error)
      emit(progressSteps.create('failed', { problem: `Cannot set ${setting.name} ${to}: ${problem}` }))
      return false
    }
    emit(progressSteps.create('harden-applied', { setting: setting.name, to }))
  }
  return true
}
