import { existsSync, lstatSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { attempt } from '../../base/attempt.ts'
import { listDirectory, readFileIfExists, replaceFile, syncDirectory } from '../../base/platform/files.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import {
  type DataDamage,
  type DataVersion,
  type DeniedFile,
  formatDeniedFile,
  type OwedData,
  owedDataSchema,
} from '../../protocol/cluster/data-version.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { AOF_DIRECTORY, AOF_MANIFEST } from '../../store/aof/format.ts'
import { type AofInspection, inspectAof } from '../../store/aof/inspect.ts'
import { recordRepairedAof } from '../../store/aof/live-aof.ts'
import type { AofCut } from '../../store/aof/repair.ts'
import { hasPositionFile, NO_DATA_VERSION, readSyncedPosition } from '../../store/aof/synced-position.ts'
import { describeDeniedFile, findDeniedFile } from './data-access.ts'
import {
  type AofProblem,
  checkAsRedisUser,
  findAofProblem,
  findDamagedArchive,
  hardLinkDataToArchive,
  moveDataFromArchive,
  moveDataToArchive,
  prepareDataDirectory,
  runAofRepair,
} from './data-directory.ts'
import { testDisk } from './disk-test.ts'

/** Reading gigabytes takes longer than the control loop may block. */
const MAX_INSPECTION_WAIT_MS = 5000
/** The highest version that a report may carry. */
const UNKNOWN_DEBT: OwedData = { epoch: 2 ** 48, marker: 2 ** 48, isUnknown: true }
/** Redis converts this file into its directory. The manual restore of a backup uses that. */
const SINGLE_AOF_FILE = 'appendonly.aof'

interface GuardedRedis {
  /** Returns the time of the last heartbeat in its data, or 0 if it has none. */
  readHeartbeatMs(): Promise<number>
  stop(): Promise<void>
}

/**
 * Decides what happens to the data of a stopped Redis. It cuts off what a power loss has torn, keeps Redis
 * from loading damaged data, and remembers what this server had confirmed when it gives such data up.
 */
export class RedisDataGuard {
  private readonly paths: InstallPaths
  private readonly log: Logger
  private readonly redis: GuardedRedis
  private readonly directory: string
  /** Holds while the files stay as they are. */
  private inspection: { readonly files: string; readonly result: Promise<AofInspection> } | undefined
  private damage: DataDamage | undefined
  private denied: DeniedFile | undefined
  /** True from when Redis keeps exiting until every file is known to be accessible. */
  private isRefused = false
  private owed: OwedData | undefined
  private isSalvaging = false

  constructor(paths: InstallPaths, log: Logger, redis: GuardedRedis) {
    this.paths = paths
    this.log = log
    this.redis = redis
    this.directory = join(paths.redisData, AOF_DIRECTORY)
    this.owed = readOwedData(paths)
  }

  get reportFields(): Pick<ServerReport, 'damage' | 'denied' | 'owed'> {
    const { damage, denied, owed } = this
    return {
      ...(damage && { damage }),
      ...(denied && { denied }),
      ...(owed && { owed: this.describeDebt(owed) }),
    }
  }

  /** Rejects if Redis must not load its data. @returns the cut that the data needs first, if any */
  async check(): Promise<AofCut | undefined> {
    await this.requireAccess(this.isRefused ? 'repair' : 'load')
    this.isRefused = false
    const timeout = delay(MAX_INSPECTION_WAIT_MS, undefined, { ref: false })
    const result = await Promise.race([this.inspect(), timeout])
    if (!result || this.isSalvaging) throw new Error('checking the Redis data on disk')
    if (result.damage || result.cut) await this.requireAccess('repair')
    this.denied = undefined
    this.damage = result.damage
    if (!result.damage) return result.cut
    throw new Error(
      `the Redis data is damaged (${result.damage.file}), and no other server is known to have all of it. Start any server that is down, or run netq config ts repair data`,
    )
  }

  /** Makes the data loadable without losing anything that was confirmed, or rejects. */
  async prepare(): Promise<void> {
    const cut = await this.check()
    if (cut) {
      const archive = hardLinkDataToArchive(this.paths, cut.files ? 'damaged' : 'torn')
      await this.applyCut(cut, readSyncedPosition(this.directory)?.version ?? NO_DATA_VERSION)
      const cuts = Object.entries(cut.lengths).map(([name, bytes]) => `cut ${name} at byte ${bytes}`)
      const steps = [...(cut.files ? ['rebuilt the manifest'] : []), ...cuts].join(', ')
      this.log.warning(
        `repaired the Redis append-only file: ${steps}. All that was confirmed as on disk is intact, and agents resend the rest; the original is in ${archive}`,
      )
    }
    await prepareDataDirectory(this.paths, this.log)
  }

  /** Finds out why Redis keeps exiting. Corrupt data fails the next check. */
  async findProblem(): Promise<AofProblem | undefined> {
    const files = this.describeFiles()
    this.isRefused = (await findDeniedFile(this.paths, 'repair').catch(() => undefined)) !== undefined
    const problem = this.isRefused ? undefined : await findAofProblem(this.paths)
    if (problem === 'corrupt' && files === this.describeFiles()) this.inspect(true).catch(() => {})
    return problem
  }

  /**
   * Archives data that cannot be loaded, so that Redis starts empty. Until it has a copy again, an election
   * in which this server takes part must preserve what it had confirmed.
   * @param source the data that replaces it, which stands in if the files do not say what was confirmed
   */
  giveUp(source: DataVersion): string {
    const known = this.owed?.isUnknown ? source : this.owed
    const { epoch, marker } = known ?? readSyncedPosition(this.directory)?.version ?? source
    const intactUntil = this.damage?.intactUntil
    const owed = { epoch, marker, ...(intactUntil !== undefined && { intactUntil }) }
    replaceFile(this.paths.redisOwed, JSON.stringify(owed))
    this.owed = owed
    this.damage = undefined
    return moveDataToArchive(this.paths, 'damaged')
  }

  /** Call it when this server has confirmed its data as on disk. */
  recordFlush(): void {
    // A slow flush can end after its files were archived.
    if (!existsSync(this.paths.redisInUse) && hasPositionFile(this.directory))
      replaceFile(this.paths.redisInUse, '')
    this.settle()
  }

  /** Writes the record of a debt again, if it was deleted or damaged. */
  restoreOwedRecord(): void {
    const text = JSON.stringify(this.owed)
    if (this.owed && JSON.stringify(readOwedData(this.paths)) !== text)
      replaceFile(this.paths.redisOwed, text)
  }

  /** Call it when the data on disk is complete again, or no longer belongs to this server's cluster. */
  settle(): void {
    this.damage = undefined
    this.denied = undefined
    if (!this.owed && !existsSync(this.paths.redisOwed)) return
    rmSync(this.paths.redisOwed, { force: true, recursive: true })
    syncDirectory(dirname(this.paths.redisOwed))
    this.owed = undefined
  }

  /** Keeps only what precedes the damage, as an operator has decided. @returns the original's path, if any */
  async acceptLoss(): Promise<string | undefined> {
    if (this.isSalvaging) throw new Error('the Redis data is already being repaired')
    if (this.denied) throw new Error(formatDeniedFile(this.denied))
    this.isSalvaging = true
    try {
      const { damage, cut } = this.damage ? await this.inspect() : await this.recallArchive()
      const archive = damage && (cut ? hardLinkDataToArchive : moveDataToArchive)(this.paths, 'salvaged')
      if (damage && cut) await this.applyCut(cut, NO_DATA_VERSION)
      this.settle()
      const original = archive === undefined ? '' : `; the original is in ${archive}`
      this.log.warning(`an operator has accepted the loss of damaged Redis data${original}`)
      return archive
    } finally {
      this.isSalvaging = false
    }
  }

  /** Brings back the data that this server gave up, if its intact part is newer than the current data. */
  private async recallArchive(): Promise<AofInspection> {
    const archive = findDamagedArchive(this.paths)
    const intactUntil = this.owed?.intactUntil
    if (!archive || !intactUntil || intactUntil <= (await this.redis.readHeartbeatMs())) return {}
    await this.redis.stop()
    moveDataFromArchive(this.paths, archive)
    // The argument is for files without a synced position.
    return this.inspect(true)
  }

  /** Without its archive, a repair can bring back nothing of what this server gave up. */
  private describeDebt(owed: OwedData): OwedData {
    const { intactUntil: _, ...version } = owed
    return findDamagedArchive(this.paths) ? owed : version
  }

  /** Rejects if Redis may not open its files. That is never damage, so nothing is archived for it. */
  private async requireAccess(purpose: 'load' | 'repair'): Promise<void> {
    const denied = await findDeniedFile(this.paths, purpose)
    if (denied) await this.rejectAccess(denied)
  }

  private async rejectAccess(denied: DeniedFile): Promise<never> {
    // No user may write to a read-only file system.
    const diskProblem = await testDisk(this.paths.redisData)
    this.damage = undefined
    this.denied = diskProblem === undefined ? denied : undefined
    throw new Error(
      diskProblem ? `cannot write to ${this.paths.redisData}: ${diskProblem}` : formatDeniedFile(denied),
    )
  }

  private async applyCut(cut: AofCut, version: DataVersion): Promise<void> {
    await runAofRepair(this.paths, cut)
    await recordRepairedAof(this.directory, version)
  }

  /** @param isSuspect Redis has refused the files */
  private inspect(isSuspect = false): Promise<AofInspection> {
    const files = this.describeFiles()
    if (this.inspection?.files === files && !isSuspect) return this.inspection.result
    const result = this.inspectFiles(isSuspect)
    this.inspection = { files, result }
    result.catch(() => {
      this.inspection = undefined
    })
    return result
  }

  private async inspectFiles(isSuspect: boolean): Promise<AofInspection> {
    const isBaseCorrupt = async (base: string) => (await checkAsRedisUser(this.paths, base)) === 'corrupt'
    try {
      const result = isSuspect || this.isDirectoryLost() ? undefined : await inspectAof(this.directory)
      // The time to which a repair goes back is true only if Redis will load the base.
      return result && !(result.damage && result.cut)
        ? result
        : await inspectAof(this.directory, isBaseCorrupt)
    } catch (error) {
      const { code, path = '' } = error as NodeJS.ErrnoException
      if (code !== 'EACCES' && code !== 'EPERM') throw error
      const file = join(this.directory, basename(path))
      return this.rejectAccess(describeDeniedFile(this.paths, existsSync(file) ? file : this.directory))
    }
  }

  /** True if confirmed data is gone together with its record, so that Redis would start empty. */
  private isDirectoryLost(): boolean {
    const sources = [join(this.directory, AOF_MANIFEST), join(this.paths.redisData, SINGLE_AOF_FILE)]
    return existsSync(this.paths.redisInUse) && !hasPositionFile(this.directory) && !sources.some(existsSync)
  }

  /** Returns a text that changes with any file, its owner and its mode. */
  private describeFiles(): string {
    const describe = (path: string) => {
      const stats = attempt(() => lstatSync(path), undefined)
      return [path, stats?.ino, stats?.size, stats?.mtimeMs, stats?.uid, stats?.gid, stats?.mode]
    }
    const files = listDirectory(this.directory).map((name) => join(this.directory, name))
    return [this.paths.redisInUse, join(this.paths.redisData, SINGLE_AOF_FILE), ...files].map(describe).join()
  }
}

/** The record is replaced atomically, so one that is unreadable was damaged, and may stand for any debt. */
function readOwedData({ redisOwed }: InstallPaths): OwedData | undefined {
  const text = attempt(() => readFileIfExists(redisOwed), '')
  return text === undefined
    ? undefined
    : (owedDataSchema.safeParse(parseJsonObject(text)).data ?? UNKNOWN_DEBT)
}
