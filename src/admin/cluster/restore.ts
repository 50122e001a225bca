import { randomUUID } from 'node:crypto'
import { freemem } from 'node:os'
import { basename } from 'node:path'
import type { Redis } from 'ioredis'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { parseIdentityFile } from '../../cluster/backup/encryption.ts'
import type { BackupMonitor } from '../../cluster/backup/monitor.ts'
import { BackupReader } from '../../cluster/backup/reader.ts'
import { planRestore } from '../../cluster/backup/restore-plan.ts'
import { reencryptBackup } from '../../cluster/backup/restore-secrets.ts'
import {
  LocalRestoreStaging,
  stageBackupForRestore,
  stageDrillEnd,
} from '../../cluster/backup/restore-staging.ts'
import { readBackupSummary, type StoreSummary } from '../../cluster/backup/store-summary.ts'
import { TempRedis } from '../../cluster/backup/temp-redis.ts'
import type { restoreDataRoute } from '../../protocol/cluster/backup-routes.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../protocol/cluster/local-api.ts'
import type { RestoreMode, RestoreStagingTarget } from '../../protocol/cluster/restore-staging.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import type { RequestFlags, RouteInput } from '../../protocol/core/route.ts'
import { changeBlockers } from '../../protocol/messages/change-blockers.ts'
import { RESTORE_REASON_CODES } from '../../protocol/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { SecretOwner } from '../../protocol/messages/lost-secrets.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'
import { RESTORE_ACTIONS, type RestoreAction } from '../../protocol/messages/restore-steps.ts'
import { READ_ACCESS_MODES } from '../../protocol/values/read-access-modes.ts'
import { backupRecipientSetting } from '../../settings/backup-recipients/schema.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import { migrateStore } from '../../store/migrate-store.ts'
import { readLostSecrets } from '../../store/secrets/read.ts'
import { readEnrollmentSettings, readNamedRecords } from '../../store/settings/read.ts'
import { readReadAccess } from '../../store/settings/scalar.ts'
import {
  type ClusterPollResult,
  createDeadlineCheck,
  findWritableServer,
  pollClusterFor,
  pollThroughFailover,
} from '../core/cluster-poll.ts'
import type { AdminCommandDeps, ClientConnectedCheck } from '../core/deps.ts'
import { openLocalStore } from '../core/forward-to-master.ts'
import { awaitChangeOutcome, ProgressReporter } from '../core/progress.ts'
import { requireMigratedStore } from '../core/require-migrated-store.ts'
import { findListedBackup } from './backup-inventory.ts'
import { requireDrillState } from './drill.ts'
import { RemoteRestoreStaging } from './remote-restore-staging.ts'
import { HistoryRestore } from './restore-history.ts'

/** How long the command reports progress. The restore continues in the background. */
const RESTORE_TIMEOUT_MS = 10 * 60_000
/** How long to wait for the restored data to reach the replicas. */
const REPLICATION_TIMEOUT_MS = 10_000
/** A restore in progress refreshes its staging timestamp well within this interval. */
const STAGING_ACTIVE_MS = 3000
/** Worst-case memory use of a loaded backup, which is reached with short rows. */
const MEMORY_PER_UNPACKED_BYTE = 3
/** The fraction of maxmemory that the current and the staged data may use together. */
const MAX_MEMORY_FRACTION = 0.95
/** The settings that make a cluster contact other systems. */
const CONTACTING_SETTINGS = ['notifier', 'devices', 'probes']
/** The plan's names of the settings that have secrets and can be restored. */
const SETTING_BY_SECRET: Readonly<Record<string, string>> = {
  channel: 'notifier',
  proxy: 'notifier',
  credential: 'credentials',
}
const TAKING_ACTIONS: readonly RestoreAction[] = ['adopted', 'replaced', 'merged']

interface RestoreDeps extends AdminCommandDeps {
  readonly paths: InstallPaths
  readonly backups: BackupMonitor
}

/**
 * Runs `netq config ts restore <file> [yes]`: verifies the backup, prints the plan, stages the data on the
 * master, and proposes the swap like any other cluster change. If it throws ApiError, nothing was changed.
 */
export async function restoreBackup(
  deps: RestoreDeps,
  request: RouteInput<typeof restoreDataRoute> & RequestFlags & { readonly mode: RestoreMode },
  emit: EmitProgress,
  isClientConnected: ClientConnectedCheck,
): Promise<number> {
  const { mode } = request
  const path = request.file.startsWith('/')
    ? request.file
    : await findListedBackup(deps.backups, request.file)
  if (path === undefined) throw new ApiError(apiErrors.create('no-backup', { file: request.file }))
  const identities = request.privateKey === undefined ? [] : await parseIdentityFile(request.privateKey)
  const name = basename(path)
  emit(progressSteps.create('reading', { path }))
  const master = await requireIdleMaster(deps)
  await requireDrillState(deps, mode)
  const tempRedis = TempRedis.create(deps.paths)
  const id = `${deps.self}-${randomUUID()}`
  const history = new HistoryRestore(deps.paths, id, emit)
  try {
    const backup = await loadBackup(tempRedis, path, identities)
    const contents = await readBackupSummary(backup, path)
    const { secretsKey } = deps.controller.secrets
    await migrateStore(backup, contents.prefix, secretsKey)
    const lost = await reencryptBackup(
      deps.paths,
      { redis: backup, keys: buildStoreKeys(contents.prefix) },
      { current: secretsKey, embedded: tempRedis.embeddedKey, givenFile: request.secretsKey },
    )
    for (const step of buildPlan(deps, contents, master)) emit(step)
    for (const step of await describeItems(deps, backup, contents, mode, lost)) emit(step)
    for (const step of await compareSecuritySettings(deps, backup, contents)) emit(step)
    await history.plan(path, contents.prefix, identities)
    if (!request.yes) return EXIT_NEEDS_CONFIRMATION
    await history.stage(identities)
    const job = { backup, prefix: contents.prefix, master, id, name, mode }
    await stageAndPropose(deps, job, emit, isClientConnected)
  } catch (error) {
    history.discard()
    const problem = errorMessage(error)
    throw new ApiError(apiErrors.create('not-restored', { problem }), { cause: error })
  } finally {
    await tempRedis.close()
  }
  const exitStatus = await trackRestore(deps, id, emit)
  if (exitStatus === EXIT_STATUS.negative) history.discard()
  if (exitStatus !== EXIT_STATUS.success) return exitStatus
  const importExit = await history.awaitImport(deps.self)
  await awaitReplication(deps, id, name, emit)
  // The restore has succeeded even if this read fails, and `netq status` has the same list.
  const lostSecrets = openLocalStore(deps).then(readLostSecrets)
  for (const owner of await lostSecrets.catch(() => [])) emit(progressSteps.create('secret-lost', owner))
  return importExit
}

/** Runs `netq config ts del drill [yes]`. If it throws ApiError, nothing was changed. */
export async function endDrill(deps: RestoreDeps, isConfirmed: boolean, emit: EmitProgress): Promise<number> {
  await requireDrillState(deps, 'end-drill')
  const master = await requireIdleMaster(deps)
  emit(progressSteps.create('drill-end-plan'))
  if (!isConfirmed) return EXIT_NEEDS_CONFIRMATION
  const id = `${deps.self}-${randomUUID()}`
  await stageDrillEnd(await openStage(deps, master), id)
  proposeRestore(deps, master, id, 'an empty store, to end a drill')
  const exitStatus = await trackRestore(deps, id, emit)
  if (exitStatus !== EXIT_STATUS.success) return exitStatus
  await deps.flusher.flushMajority()
  emit(progressSteps.create('drill-ended'))
  return exitStatus
}

/** Returns the master's report. Throws ApiError if there is none, or a change or restore is in progress. */
async function requireIdleMaster(deps: RestoreDeps): Promise<ServerReport> {
  await requireMigratedStore(deps)
  const poll = await pollThroughFailover(deps)
  if (deps.state.proposal) throw new ApiError(apiErrors.create('change-under-way'))
  const master = findWritableServer(poll)
  if (master?.redis?.role !== 'master') throw new ApiError(apiErrors.create('no-master'))
  const { staged } = master.redis
  const isProposed = poll.reports.some(({ proposal }) => proposal !== undefined && proposal.id === staged?.id)
  if (staged && (isProposed || master.clock - staged.at < STAGING_ACTIVE_MS))
    throw new ApiError(apiErrors.create('restore-under-way'))
  return master
}

async function loadBackup(tempRedis: TempRedis, path: string, identities: readonly string[]): Promise<Redis> {
  using reader = new BackupReader()
  const bytes = await tempRedis.unpack(path, identities, reader)
  const needed = MEMORY_PER_UNPACKED_BYTE * bytes
  const available = freemem()
  if (available < needed) {
    throw new Error(
      `This server has ${formatSiUnits(available, 'B')} of memory available, but loading ${path} to verify it may need ${formatSiUnits(needed, 'B')}`,
    )
  }
  return tempRedis.load(path)
}

/** A restore keeps the cluster's security settings, so it warns if the backup's were stricter. */
async function compareSecuritySettings(
  deps: RestoreDeps,
  backup: Redis,
  { prefix }: StoreSummary,
): Promise<ProgressStep[]> {
  const read = async (store: StoreHandle) => ({
    access: await readReadAccess(store),
    enrollment: (await readEnrollmentSettings(store)).choice,
    isEncrypted: (await readNamedRecords(store, backupRecipientSetting)).length > 0,
  })
  const saved = await read({ redis: backup, keys: buildStoreKeys(prefix) })
  const current = await openLocalStore(deps)
    .then(read)
    .catch(() => undefined)
  if (!saved.access || !current?.access) return []
  const steps: ProgressStep[] = []
  if (READ_ACCESS_MODES.indexOf(current.access) < READ_ACCESS_MODES.indexOf(saved.access))
    steps.push(progressSteps.create('read-access-weaker', { saved: saved.access, current: current.access }))
  if (current.enrollment === 'open' && saved.enrollment !== 'open')
    steps.push(progressSteps.create('enrollment-weaker', { saved: saved.enrollment }))
  if (saved.isEncrypted && !current.isEncrypted) steps.push(progressSteps.create('backups-unencrypted'))
  return steps
}

function buildPlan(
  { state }: RestoreDeps,
  { clusterId, appliedByHost, markerTime, applied }: StoreSummary,
  { ip, redis }: ServerReport,
): ProgressStep[] {
  const { desired } = state
  const localClusterId = desired?.formed ? desired.clusterId : redis!.clusterId
  const servers = desired?.formed ? desired.order : [ip]
  const origin = clusterId === '' ? 'a single server' : 'another cluster'
  return [
    progressSteps.create('whole', {
      ageSeconds: Math.floor((Date.now() - markerTime) / 1000),
      agents: appliedByHost.size,
      batches: applied,
      ...(clusterId === localClusterId ? {} : { of: origin }),
    }),
    progressSteps.create('replaces', { batches: redis!.applied, servers }),
    progressSteps.create('agents-wait'),
    progressSteps.create('rest-stays'),
  ]
}

/** Lists what the restore does with each part of the store, and what follows from that. */
async function describeItems(
  deps: RestoreDeps,
  backup: Redis,
  { prefix }: StoreSummary,
  mode: RestoreMode,
  lost: readonly SecretOwner[],
): Promise<ProgressStep[]> {
  const current = { redis: await deps.local.redis(), prefix: deps.controller.secrets.prefix }
  const plan = await planRestore({ current, backup: { redis: backup, prefix }, mode })
  const steps: ProgressStep[] = RESTORE_ACTIONS.flatMap((action) => {
    const items = plan
      .filter((entry) => entry.action === action)
      .map(({ name, detail }) => ({ name, ...(detail !== '' && { detail }) }))
    return items.length > 0 ? progressSteps.create('restore-plan', { action, items }) : []
  })
  if (plan.some(({ isPassedOver }) => isPassedOver)) steps.push(progressSteps.create('settings-passed-over'))
  const taken = lost.filter(({ kind }) =>
    plan.some(({ name, action }) => name === SETTING_BY_SECRET[kind] && TAKING_ACTIONS.includes(action)),
  )
  if (taken.length > 0) steps.push(progressSteps.create('secrets-key-missing', { owners: taken }))
  const goesLive = plan.some(
    ({ name, action }) =>
      CONTACTING_SETTINGS.includes(name) && (action === 'adopted' || action === 'replaced'),
  )
  if (mode === 'drill') steps.push(progressSteps.create('drill-plan'))
  else if (goesLive) steps.push(progressSteps.create('restore-goes-live'))
  return steps
}

interface StagingJob {
  readonly backup: Redis
  readonly prefix: string
  readonly master: ServerReport
  readonly id: string
  readonly name: string
  readonly mode: RestoreMode
}

async function stageAndPropose(
  deps: RestoreDeps,
  { backup, prefix, master, id, name, mode }: StagingJob,
  emit: EmitProgress,
  isClientConnected: ClientConnectedCheck,
): Promise<void> {
  requireMemory(new RedisInfo(await backup.info('memory')).requireNumber('used_memory'), master)
  // Loading and staging can take 25 s on a busy machine, and the operator may give up meanwhile.
  const requireWanted = () => {
    if (!isClientConnected()) throw new Error(changeBlockers.format(changeBlockers.create('asker-left')))
  }
  const to = await openStage(deps, master)
  const keys = await stageBackupForRestore({ from: backup, prefix, to, id, mode, requireWanted })
  emit(progressSteps.create('brought', { keys, server: master.ip }))
  await requireDrillState(deps, mode)
  requireWanted()
  proposeRestore(deps, master, id, name)
}

function proposeRestore(
  { state, controller }: RestoreDeps,
  master: ServerReport,
  id: string,
  name: string,
): void {
  const { order, generation } = state.desired?.formed ? state.desired : { order: [master.ip], generation: 0 }
  state.propose({ id, order, base: generation, at: Date.now(), restore: name })
  controller.wakeUp()
}

/** Opens the master's staging area: directly if this server is the master, otherwise through its cts-auth. */
async function openStage(
  { self, local, peers, state, controller }: RestoreDeps,
  { ip }: ServerReport,
): Promise<RestoreStagingTarget> {
  if (ip === self) {
    const { prefix } = controller.secrets
    return new LocalRestoreStaging(await local.redisWithLongTimeout(), prefix, state.desired?.formed === true)
  }
  return new RemoteRestoreStaging(peers!, ip)
}

/** The old and the restored data are briefly in memory together, so that the store is never empty. */
function requireMemory(backupBytes: number, { ip, redis }: ServerReport): void {
  const { memoryUsed, memoryMax } = redis!.load!
  const needed = memoryUsed + backupBytes
  if (memoryMax === 0 || needed < MAX_MEMORY_FRACTION * memoryMax) return
  throw new Error(
    `The store on ${ip} is limited to ${formatSiUnits(memoryMax, 'B')} of memory, but its current data and the backup need ${formatSiUnits(needed, 'B')} together`,
  )
}

async function trackRestore(deps: RestoreDeps, id: string, emit: EmitProgress): Promise<number> {
  const { controller } = deps
  const progress = new ProgressReporter(emit)
  const onPoll = ({ reports }: ClusterPollResult, isApplied: boolean) => {
    if (isApplied) return EXIT_STATUS.success
    const master = reports.find(({ redis }) => redis?.role === 'master')
    if (master && RESTORE_REASON_CODES.has(master.doing.code))
      progress.emit(progressSteps.create('doing', { server: master.ip, reason: master.doing }))
    return undefined
  }
  const isInTime = createDeadlineCheck(RESTORE_TIMEOUT_MS)
  const exitStatus = await awaitChangeOutcome(controller, id, progress, onPoll, isInTime)
  if (exitStatus !== undefined) return exitStatus
  emit(progressSteps.create('not-done-yet', { reason: controller.activity }))
  emit(progressSteps.create('look-at-backups'))
  return EXIT_STATUS.indeterminate
}

/** Waits until every server has the restored data, and reports those that do not. */
async function awaitReplication(
  deps: RestoreDeps,
  id: string,
  name: string,
  emit: EmitProgress,
): Promise<void> {
  const order = deps.state.desired?.formed ? deps.state.desired.order : [deps.self]
  let missing: readonly string[] = order
  for await (const { reports } of pollClusterFor(deps, REPLICATION_TIMEOUT_MS)) {
    missing = order.filter((ip) => reports.find((r) => r.ip === ip)?.redis?.restored?.id !== id)
    if (missing.length === 0) break
  }
  if (!missing.includes(deps.self))
    await deps.flusher.flushMajority().catch((error: unknown) => {
      throw new Error(`The backup is restored, but a power loss could undo that: ${errorMessage(error)}`)
    })
  const restored = order.filter((ip) => !missing.includes(ip))
  if (restored.length > 0) emit(progressSteps.create('restored', { name, servers: restored }))
  if (missing.length > 0) emit(progressSteps.create('restored-later', { servers: missing }))
}
