import { errorMessage } from '../../../base/platform/log.ts'
import { STORE_FORMAT_VERSION } from '../../../store/client/keys.ts'
import type { ActionContext } from './deps.ts'

/** Each attempt copies the whole store. */
const RETRY_DELAY_MS = 30_000

/** Executes the migration that cluster/control/decide/migration.ts decides. */
export class MigrationExecutor {
  private readonly deps: ActionContext
  /** By the monotonic clock. */
  private pausedUntil = Number.NEGATIVE_INFINITY
  private failedAttemptBackup: string | undefined
  /** Why the last attempt failed, if it did. */
  problem: string | undefined

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  /** True during an attempt, and for a while after it. */
  get isPaused(): boolean {
    return this.deps.clock.monotonicNow() < this.pausedUntil
  }

  /** Runs in the background, because the backup of a gigabyte takes ten seconds. Never rejects. */
  async run(): Promise<void> {
    const { files, log, clock, secrets } = this.deps
    const { prefix, secretsKey } = secrets()
    this.pausedUntil = Number.POSITIVE_INFINITY
    try {
      // The archive keeps only a few copies, so those of repeated attempts would displace all others. That of
      // the last attempt stays until now, because a lost reply also counts as a failure.
      if (this.failedAttemptBackup) files.removeSafetyCopy(this.failedAttemptBackup)
      const backup = await files.writeSafetyCopy(prefix)
      this.failedAttemptBackup = backup
      await files.migrateStore(prefix, secretsKey)
      this.failedAttemptBackup = undefined
      log.info(`migrated the store to format ${STORE_FORMAT_VERSION}; its backup from before is ${backup}`)
      this.problem = undefined
    } catch (error) {
      this.problem = errorMessage(error)
      log.warning(`cannot migrate the store: ${this.problem}`)
    }
    this.pausedUntil = clock.monotonicNow() + RETRY_DELAY_MS
  }
}
