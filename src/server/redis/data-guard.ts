import { lstatSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import {
  type DataDamage,
  type DataVersion,
  type OwedData,
  owedDataSchema,
} from '../../contracts/cluster/data-version.ts'
import type { ServerReport } from '../../contracts/cluster/server-report.ts'
import { listDirectory, readIfRegularFile, replaceFile, syncDirectory } from '../../platform/files.ts'
import type { Logger } from '../../platform/log.ts'
import type { InstallPaths } from '../../platform/paths.ts'
import { AOF_DIRECTORY, readAofManifest } from '../../store/aof/format.ts'
import { type AofInspection, inspectAof } from '../../store/aof/inspect.ts'
import type { AofCut } from '../../store/aof/repair.ts'
import { NO_DATA_VERSION, readSyncedPosition, syncAndRecord } from '../../store/aof/synced-position.ts'
import { parseJsonObject } from '../../text/parse/json.ts'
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

/** Reading gigabytes takes longer than the control loop may block. */
const MAX_INSPECTION_WAIT_MS = 5000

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
  private owed: OwedData | undefined
  private isSalvaging = false

  constructor(paths: InstallPaths, log: Logger, redis: GuardedRedis) {
    this.paths = paths
    this.log = log
    this.redis = redis
    this.directory = join(paths.redisData, AOF_DIRECTORY)
    this.owed = owedDataSchema.safeParse(parseJsonObject(readIfRegularFile(paths.redisOwed))).data
  }

  get reportFields(): Pick<ServerReport, 'damage' | 'owed'> {
    return { ...(this.damage && { damage: this.damage }), ...(this.owed && { owed: this.owed }) }
  }

  /** Rejects if Redis must not load its data. @returns the cut that the data needs first, if any */
  async check(): Promise<AofCut | undefined> {
    const timeout = delay(MAX_INSPECTION_WAIT_MS, undefined, { ref: false })
    const result = await Promise.race([this.inspect(), timeout])
    if (!result || this.isSalvaging) throw new Error('checking the Redis data on disk')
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
    const problem = await findAofProblem(this.paths)
    if (problem === 'corrupt' && files === this.describeFiles())
      this.inspect(async (base) => (await checkAsRedisUser(this.paths, base)) === 'corrupt').catch(() => {})
    return problem
  }

  /**
   * Archives data that cannot be loaded, so that Redis starts empty. Until it has a copy again, an election
   * in which this server takes part must preserve what it had confirmed.
   * @param source the data that replaces it, which stands in if the files do not say what was confirmed
   */
  giveUp(source: DataVersion): string {
    const { epoch, marker } = this.owed ?? readSyncedPosition(this.directory)?.version ?? source
    const intactUntil = this.damage?.intactUntil
    const owed = { epoch, marker, ...(intactUntil !== undefined && { intactUntil }) }
    replaceFile(this.paths.redisOwed, JSON.stringify(owed))
    this.owed = owed
    this.damage = undefined
    return moveDataToArchive(this.paths, 'damaged')
  }

  /** Call it when the data on disk is complete again, or no longer belongs to this server's cluster. */
  settle(): void {
    this.damage = undefined
    if (!this.owed) return
    rmSync(this.paths.redisOwed, { force: true })
    syncDirectory(dirname(this.paths.redisOwed))
    this.owed = undefined
  }

  /** Keeps only what precedes the damage, as an operator has decided. @returns the original's path, if any */
  async acceptLoss(): Promise<string | undefined> {
    if (this.isSalvaging) throw new Error('the Redis data is already being repaired')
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
    // Data with an intact part has a usable base. The argument covers files without a synced position.
    return this.inspect(async () => false)
  }

  private async applyCut(cut: AofCut, version: DataVersion): Promise<void> {
    await runAofRepair(this.paths, cut)
    await syncAndRecord(this.directory, readAofManifest(this.directory), version, true)
  }

  private inspect(isBaseCorrupt?: (path: string) => Promise<boolean>): Promise<AofInspection> {
    const files = this.describeFiles()
    if (this.inspection?.files === files && !isBaseCorrupt) return this.inspection.result
    const result = inspectAof(this.directory, isBaseCorrupt)
    this.inspection = { files, result }
    result.catch(() => {
      this.inspection = undefined
    })
    return result
  }

  /** Returns a text that changes with any file. */
  private describeFiles(): string {
    const describe = (name: string) => {
      const stats = lstatSync(join(this.directory, name), { throwIfNoEntry: false })
      return [name, stats?.ino, stats?.size, stats?.mtimeMs]
    }
    return listDirectory(this.directory).map(describe).join()
  }
}
