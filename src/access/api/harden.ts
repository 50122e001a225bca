import { ApiError, apiErrors } from '../../base/messages/errors.ts'
import { EXIT_STATUS } from '../../base/messages/exit-status.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../base/messages/progress.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../base/protocol/local-api.ts'
import type { RequestFlags } from '../../base/protocol/route.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { truncateHostList } from '../../cluster/api/commands/decommission.ts'
import { findWritableServer, pollForMaster } from '../../cluster/api/core/cluster-poll.ts'
import type { AdminCommandDeps } from '../../cluster/api/core/deps.ts'
import { type MasterForwardDeps, openLocalStore } from '../../cluster/api/core/forward-to-master.ts'
import { emitFinalSteps } from '../../cluster/api/core/progress.ts'
import { fetchClusterView } from '../../cluster/api/status/cluster-view.ts'
import { clearTextSetting } from '../../settings/clear-text/schema.ts'
import { requireTlsReady } from '../../settings/clear-text/section.ts'
import { enrollmentSetting } from '../../settings/enrollment/schema.ts'
import type { ScalarSetting } from '../../settings/framework/scalar-setting.ts'
import type { ScalarSettingName } from '../../settings/framework/scalar-settings.ts'
import { writeScalarSetting } from '../../settings/framework/server/scalar-settings.ts'
import { readAccessSetting } from '../../settings/read-access/schema.ts'
import { storeAccessSetting } from '../../settings/store-access/schema.ts'
import { listHostsWithoutLogin } from '../../settings/store-access/section.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { ANONYMOUS_READER_TTL_MS, type ServerClients } from '../definitions/read-access.ts'
import { type AccessSettings, readAccessSettings } from './access-settings.ts'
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

type MemberClients = readonly (ServerClients & { readonly server: string })[]

/** The clients that a change cuts off, and the gaps in what the servers know about them. */
interface Lockouts {
  readonly found: readonly ProgressStep[]
  readonly unknown: readonly ProgressStep[]
}

/** Operators have to act on every name, so long lists continue on further lines and are never cut. */
const NAMES_PER_LINE = 50

/** Runs `netq config ts harden`. It changes only the settings that are still weak, so it can be repeated. */
export async function hardenCluster(
  commandDeps: AdminCommandDeps & { readonly paths: InstallPaths },
  { dryRun, yes }: RequestFlags,
  emit: EmitProgress,
): Promise<number> {
  const deps = { ...commandDeps, view: () => fetchClusterView(commandDeps) }
  const poll = await pollForMaster(deps)
  if (!findWritableServer(poll)) throw new ApiError(apiErrors.create('nobody-to-keep-it'))
  const { redis } = poll.mine
  // A plan from outdated settings could weaken one, or leave one out.
  if (redis?.role !== 'master' && !redis?.linkUp) throw new ApiError(apiErrors.create('settings-outdated'))
  const store = await openLocalStore(deps)
  const settings = await readAccessSettings(store)
  const obstacles = settings.storeAccess === 'open' ? await findLoginObstacles(store) : []
  const changes = CHANGES.filter(
    ({ key, from }) => settings[key] === from && (key !== 'storeAccess' || obstacles.length === 0),
  )
  for (const { setting, from, to } of changes)
    emit(progressSteps.create('harden-plan', { setting: setting.name, from, to }))
  if (settings.enrollment === 'open') emit(progressSteps.create('enrollment-lockout'))
  const members = await fetchClusterClients(deps, poll)
  const lockouts = [
    ...(settings.readAccess === 'open' ? [findReaderLockouts(members, Date.now())] : []),
    ...(settings.clearText === 'allowed' ? [findClearTextLockouts(members)] : []),
  ]
  const found = lockouts.flatMap((part) => part.found)
  for (const step of found) emit(step)
  if (lockouts.length > 0 && found.length === 0) emit(progressSteps.create('no-lockouts-found'))
  for (const step of lockouts.flatMap((part) => part.unknown)) emit(step)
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

/** Every agent keeps reporting after `harden`, so store access stays open while one cannot log in. */
async function findLoginObstacles(store: StoreHandle): Promise<ProgressStep[]> {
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

/** Lists who is affected by refusing clear text. */
export function findClearTextLockouts(members: MemberClients): Lockouts {
  const clients = [...new Set(members.flatMap(({ clearText = [] }) => clearText))].sort(naturalCompare)
  const found: ProgressStep[] = []
  while (clients.length > 0)
    found.push(
      progressSteps.create('clear-text-clients', { hosts: clients.splice(0, NAMES_PER_LINE), more: 0 }),
    )
  return {
    found,
    unknown: members.flatMap(({ server, clearText, clearTextProblem: problem = 'no reason given' }) =>
      clearText ? [] : progressSteps.create('clear-text-clients-unknown', { server, problem }),
    ),
  }
}

/** Lists who is affected by closing open read access. */
export function findReaderLockouts(members: MemberClients, now: number): Lockouts {
  const toSeconds = (ageMs: number) => Math.floor((now - ageMs) / 1000)
  const byAddress = Map.groupBy(
    members.flatMap(({ anonymous }) => anonymous?.readers ?? []),
    ({ address }) => address,
  )
  const readers = [...byAddress]
    .sort(([a], [b]) => naturalCompare(a, b))
    .map(([address, entries]) =>
      progressSteps.create('anonymous-reader', {
        address,
        queries: entries.reduce((sum, { queries }) => sum + queries, 0),
        lastRead: toSeconds(Math.min(...entries.map(({ idleMs }) => idleMs))),
      }),
    )
  const unknown = members.flatMap(({ server, anonymous, anonymousProblem: problem = 'no reason given' }) => {
    if (!anonymous) return progressSteps.create('readers-unknown', { server, problem })
    const { observedMs, isTruncated: truncated } = anonymous
    if (observedMs >= ANONYMOUS_READER_TTL_MS) return []
    return progressSteps.create('readers-observed-since', { server, since: toSeconds(observedMs), truncated })
  })
  return {
    found: readers.length > 0 ? [...readers, progressSteps.create('readers-need-token')] : [],
    unknown,
  }
}
