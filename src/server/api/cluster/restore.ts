import { randomUUID } from 'node:crypto'
import { basename } from 'node:path'
import type { Redis } from 'ioredis'
import type { ServerReport } from '../../../model/cluster/report.ts'
import { changeBlockers } from '../../../model/messages/blockers.ts'
import { RESTORE_REASON_CODES } from '../../../model/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../model/messages/progress.ts'
import { EXIT_NEEDS_CONFIRMATION, type RestoreRequest } from '../../../model/protocol/local-api.ts'
import type { RestoreStage } from '../../../model/protocol/stage.ts'
import { PROTOCOL } from '../../../model/protocol/version.ts'
import type { Paths } from '../../../platform/paths.ts'
import { RedisInfo } from '../../../store/client/info.ts'
import { formatSiUnits } from '../../../text/format/units.ts'
import { resolveBackupPath } from '../../backup/files.ts'
import { readBackupSummary, type StoreSummary } from '../../backup/inspect.ts'
import { readAvailableMemory } from '../../backup/retention.ts'
import { LocalStagingArea, stageBackup } from '../../backup/stage.ts'
import { TempRedis } from '../../backup/temp-redis.ts'
import { getHeartbeatClock } from '../../control/decide/cluster-facts.ts'
import type { ClientConnectedCheck, CommandDeps } from '../core/deps.ts'
import { createDeadlineCheck, findWritableServer, pollCluster, pollClusterWhile } from '../core/poll.ts'
import { awaitChangeOutcome, ProgressReporter } from '../core/progress.ts'
import { RemoteRestoreStage } from './remote-staging.ts'
import { HistoryRestore } from './restore-history.ts'

/** How long the command stays to tell how it goes on; the servers go on by themselves. Milliseconds. */
const FOLLOW_MS = 10 * 60_000
/** How long servers may take to have what the master has, once it has it; milliseconds. */
const ARRIVE_MS = 10_000
/** Whoever reads a backup says so this often, with room to spare; milliseconds. */
const READING_MS = 3000
/** What a backup may take in memory, as a multiple of its size unpacked: short rows take most. */
const UNPACKED_TO_MEMORY = 3
/** The share of maxmemory up to which the store is filled with what is staged. */
const FULL = 0.95

interface RestoreParts extends CommandDeps {
  readonly paths: Paths
}

/**
 * `netq config ts restore <file> [yes]`: reads the backup whole, says what it would do, stages it in the
 * store of the master and asks the master, by a proposal like any other change, to put it in the place of
 * what is there. Rejects with a sentence; nothing was changed then.
 * @returns the exit status of the command
 */
export async function restoreBackup(
  parts: RestoreParts,
  request: RestoreRequest,
  say: EmitProgress,
  stays: ClientConnectedCheck,
): Promise<number> {
  const path = resolveBackupPath(parts.paths, request.file)
  if (path === undefined) throw new ApiError(apiErrors.create('no-backup', { file: request.file }))
  const name = basename(path)
  say(progressSteps.create('reading', { path }))
  const master = await masterNow(parts)
  const scratch = TempRedis.create(parts.paths)
  const id = `${parts.self}-${randomUUID()}`
  const history = new HistoryRestore(parts.paths, id, say)
  try {
    const backup = await readBackup(scratch, path)
    const contents = await readBackupSummary(backup, path)
    for (const step of planOf(parts, contents, master)) say(step)
    await history.plan(path, contents.prefix)
    if (!request.yes) return EXIT_NEEDS_CONFIRMATION
    await history.stage()
    await bring(parts, { backup, contents, master, id, name }, say, stays)
  } catch (error) {
    history.discard()
    const problem = error instanceof Error ? error.message : String(error)
    throw new ApiError(apiErrors.create('not-restored', { problem }))
  } finally {
    await scratch.close()
  }
  return followRestore(parts, id, name, history, say)
}

/** The server that takes writes now. */
async function masterNow(parts: RestoreParts): Promise<ServerReport> {
  const looked = await pollCluster(parts)
  if (parts.state.proposal) throw new ApiError(apiErrors.create('change-under-way'))
  const master = findWritableServer(looked)
  if (master?.redis?.role !== 'master') {
    throw new ApiError(apiErrors.create('no-master'))
  }
  const { staged } = master.redis
  const asked = looked.reports.some(({ proposal }) => proposal !== undefined && proposal.id === staged?.id)
  if (staged && (asked || getHeartbeatClock(master, master, Date.now()) - staged.at < READING_MS))
    throw new ApiError(apiErrors.create('restore-under-way'))
  return master
}

async function readBackup(scratch: TempRedis, path: string): Promise<Redis> {
  const bytes = await scratch.unpack(path)
  const needed = UNPACKED_TO_MEMORY * bytes
  const available = readAvailableMemory()
  if (available < needed) {
    throw new Error(
      `This server has ${formatSiUnits(available, 'B')} of memory available, but loading ${path} to verify it may need ${formatSiUnits(needed, 'B')}`,
    )
  }
  return scratch.load(path)
}

/** What a restore would do, a line each. */
function planOf(
  { state }: RestoreParts,
  { clusterId, appliedByHost, markerTime, applied }: StoreSummary,
  { ip, redis }: ServerReport,
): ProgressStep[] {
  const { desired } = state
  const ours = desired?.formed ? desired.clusterId : redis!.clusterId
  const servers = desired?.formed ? desired.order : [ip]
  const of = clusterId === '' ? 'a single server' : 'another cluster'
  return [
    progressSteps.create('whole', {
      ageSeconds: Math.floor((Date.now() - markerTime) / 1000),
      agents: appliedByHost.size,
      batches: applied,
      ...(clusterId === ours ? {} : { of }),
    }),
    progressSteps.create('replaces', { batches: redis!.applied, servers }),
    progressSteps.create('agents-wait'),
    progressSteps.create('rest-stays'),
  ]
}

interface Bringing {
  readonly backup: Redis
  readonly contents: StoreSummary
  readonly master: ServerReport
  readonly id: string
  readonly name: string
}

/** Stages the backup on the master, and asks for its restore. */
async function bring(
  parts: RestoreParts,
  bringing: Bringing,
  say: EmitProgress,
  stays: ClientConnectedCheck,
): Promise<void> {
  const { backup, contents, master, id, name } = bringing
  const { controller, state } = parts
  expectMemory(await memoryUsedBy(backup), master)
  const keys = await stageBackup({
    from: backup,
    prefix: contents.prefix,
    to: await stageOf(parts, master),
    id,
  })
  say(progressSteps.create('brought', { keys, server: master.ip }))
  // Reading and bringing took 25 s on a busy machine: the data of an operator who had given up were replaced
  // later.
  if (!stays()) throw new Error(changeBlockers.format(changeBlockers.create('asker-left')))
  const { order, generation } = state.desired?.formed ? state.desired : { order: [master.ip], generation: 0 }
  state.propose({ id, order, base: generation, at: Date.now(), restore: name })
  controller.wakeUp()
}

/** Where the master takes what is staged: here, or of its cts-auth. */
async function stageOf(
  { self, local, peers, state, controller }: RestoreParts,
  { ip, protocol }: ServerReport,
): Promise<RestoreStage> {
  if (ip === self) {
    const { prefix } = controller.secrets
    return new LocalStagingArea(await local.redisWithLongTimeout(), prefix, state.desired?.formed === true)
  }
  if (protocol < PROTOCOL.localAdministration)
    throw new Error(`${ip} runs an older version of netq: upgrade it first`)
  return new RemoteRestoreStage(peers!, ip)
}

/** What is in memory of a Redis, in bytes. */
async function memoryUsedBy(redis: Redis): Promise<number> {
  return new RedisInfo(await redis.info('memory')).requireNumber('used_memory')
}

/** Both states are in memory for a moment, so that there is never none. */
function expectMemory(backup: number, { ip, redis }: ServerReport): void {
  const { memoryUsed, memoryMax } = redis!.load!
  const needed = memoryUsed + backup
  if (memoryMax === 0 || needed < FULL * memoryMax) return
  throw new Error(
    `The store on ${ip} is limited to ${formatSiUnits(memoryMax, 'B')} of memory, but its current data and the backup need ${formatSiUnits(needed, 'B')} together`,
  )
}

async function followRestore(
  parts: RestoreParts,
  id: string,
  name: string,
  history: HistoryRestore,
  say: EmitProgress,
): Promise<number> {
  const { controller } = parts
  const telling = new ProgressReporter(say)
  const exit = await awaitChangeOutcome({
    controller,
    proposalId: id,
    progress: telling,
    shouldContinue: createDeadlineCheck(FOLLOW_MS),
    onPoll({ reports }, made) {
      if (made) return EXIT.success
      const master = reports.find(({ redis }) => redis?.role === 'master')
      if (master && RESTORE_REASON_CODES.has(master.doing.code))
        telling.emit(progressSteps.create('doing', { server: master.ip, reason: master.doing }))
      return undefined
    },
  })
  if (exit === EXIT.success) {
    const importExit = await history.awaitImport(parts.self)
    await arrived(parts, id, name, say)
    return importExit
  }
  if (exit === EXIT.negative) history.discard()
  if (exit !== undefined) return exit
  say(progressSteps.create('not-done-yet', { reason: controller.activity }))
  say(progressSteps.create('look-at-backups'))
  return EXIT.indeterminate
}

/** Waits until every server that answers has it, and says who has not. */
async function arrived(parts: RestoreParts, id: string, name: string, say: EmitProgress): Promise<void> {
  const order = parts.state.desired?.formed ? parts.state.desired.order : [parts.self]
  let missing: readonly string[] = order
  for await (const { reports } of pollClusterWhile(parts, createDeadlineCheck(ARRIVE_MS))) {
    missing = order.filter((ip) => reports.find((r) => r.ip === ip)?.redis?.restored?.id !== id)
    if (missing.length === 0) break
  }
  const have = order.filter((ip) => !missing.includes(ip))
  if (have.length > 0) say(progressSteps.create('restored', { name, servers: have }))
  if (missing.length > 0) say(progressSteps.create('restored-later', { servers: missing }))
}
