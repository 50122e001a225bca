import { pluralize } from '../../../text/format/plurals-and-periods.ts'
import type { RedisConfigParams } from '../../redis/config.ts'
import type { ActionContext } from './deps.ts'

/** After this many starts that ended while loading, Redis is started only every RESTART_BACKOFF_MS. */
const MAX_IMMEDIATE_STARTS = 3
const RESTART_BACKOFF_MS = 5000

/** Starts the local Redis, and checks its data for corruption if it keeps exiting. */
export class RedisLauncher {
  private readonly deps: ActionContext
  /** Number of starts since Redis last finished loading. */
  private failedLoads = 0
  private startedAt = 0
  isAofCorrupt = false
  private checkedAtFailure = 0

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  async start(as: 'fenced' | { replicaOf: string }, onlyTls: boolean): Promise<void> {
    const { paths, files, clock, address, bindAddress, state } = this.deps
    const now = clock.monotonicNow()
    if (this.failedLoads >= MAX_IMMEDIATE_STARTS && now - this.startedAt < RESTART_BACKOFF_MS) {
      this.checkAofInBackground()
      throw new Error(
        `Redis exited ${pluralize(this.failedLoads, 'time')} while loading its data${this.isAofCorrupt ? ', which is corrupt' : ''}: see ${paths.logs.redis}`,
      )
    }
    this.failedLoads++
    this.startedAt = now
    const follow: RedisConfigParams['follow'] = as === 'fenced' ? 'none' : { ip: as.replicaOf }
    const options = { address, bindAddress, follow, member: state.desired?.formed === true, onlyTls }
    await files.prepareRedis(this.deps.secrets(), options)
    await this.deps.services.start('redis')
    this.deps.outdated.delete('redis')
  }

  /** Reading gigabytes takes longer than the control loop may block. */
  private checkAofInBackground(): void {
    if (this.checkedAtFailure === this.failedLoads) return
    this.checkedAtFailure = this.failedLoads
    void this.deps.files.isAofCorrupt().then((isCorrupt) => {
      // Ignore the result if the data was loaded or archived in the meantime.
      if (this.checkedAtFailure > 0) this.isAofCorrupt = isCorrupt
    })
  }

  resetLoadState(): void {
    this.failedLoads = 0
    this.checkedAtFailure = 0
    this.isAofCorrupt = false
  }

  /** The archive is only for diagnosis: the master has all of this data. */
  async archiveCorruptData(): Promise<void> {
    await this.deps.services.stop('redis')
    const path = this.deps.files.moveDataToArchive('damaged')
    this.resetLoadState()
    this.deps.log.warning(
      `the Redis data on disk is corrupt and was moved to ${path}; resyncing from the master`,
    )
  }
}
