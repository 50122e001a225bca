import type { ClusterSecrets } from '../../../config/secrets.ts'
import { ensureServiceLogFile, readServiceAccount } from '../../../platform/accounts.ts'
import type { ServiceSupervisor } from '../../../platform/daemon/supervisor.ts'
import { quarantineIfDirectory, replaceFile } from '../../../platform/files.ts'
import type { Log } from '../../../platform/log.ts'
import type { Paths } from '../../../platform/paths.ts'
import { pluralize } from '../../../text/format/prose.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import { formatRedisConfig, type RedisStartOptions } from '../../redis/config.ts'
import { isAofCorrupt, moveToArchive, prepareDataDirectory } from '../../redis/data-directory.ts'

/** After this many starts that ended while loading, Redis is started only every RESTART_BACKOFF_MS. */
const MAX_IMMEDIATE_STARTS = 3
const RESTART_BACKOFF_MS = 5000

/** Starts the local Redis, and checks its data for corruption if it keeps exiting. */
export class RedisLauncher {
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly services: ServiceSupervisor
  private readonly state: ClusterState
  private readonly secrets: () => ClusterSecrets
  private readonly admin: string
  private readonly outdated: Set<'redis' | 'sentinel'>
  private readonly log: Log
  /** Number of starts since Redis last finished loading. */
  private failedLoads = 0
  private startedAt = 0
  isAofCorrupt = false
  private checkedAtFailure = 0

  constructor(deps: {
    paths: Paths
    address: string | undefined
    services: ServiceSupervisor
    state: ClusterState
    secrets: () => ClusterSecrets
    admin: string
    outdated: Set<'redis' | 'sentinel'>
    log: Log
  }) {
    this.paths = deps.paths
    this.address = deps.address
    this.services = deps.services
    this.state = deps.state
    this.secrets = deps.secrets
    this.admin = deps.admin
    this.outdated = deps.outdated
    this.log = deps.log
  }

  async start(as: 'fenced' | { replicaOf: string }, onlyTls: boolean): Promise<void> {
    const now = performance.now()
    if (this.failedLoads >= MAX_IMMEDIATE_STARTS && now - this.startedAt < RESTART_BACKOFF_MS) {
      this.checkAofInBackground()
      throw new Error(
        `Redis exited ${pluralize(this.failedLoads, 'time')} while loading its data${this.isAofCorrupt ? ', which is corrupt' : ''}: see ${this.paths.logs.redis}`,
      )
    }
    this.failedLoads++
    this.startedAt = now
    const follow: RedisStartOptions['follow'] = as === 'fenced' ? 'nobody' : { ip: as.replicaOf }
    const options = { address: this.address, follow, member: this.state.desired?.formed === true, onlyTls }
    ensureServiceLogFile(this.paths, this.paths.logs.redis)
    const limit = await this.services.memoryLimit?.('redis')
    const config = formatRedisConfig(this.paths, this.secrets(), this.admin, options, limit)
    quarantineIfDirectory(this.paths.redisConfig, this.log.warning)
    replaceFile(this.paths.redisConfig, config, 0o600, readServiceAccount(this.paths))
    await prepareDataDirectory({ paths: this.paths, log: this.log })
    await this.services.start('redis')
    this.outdated.delete('redis')
  }

  /** Reading gigabytes takes longer than the control loop may block. */
  private checkAofInBackground(): void {
    if (this.checkedAtFailure === this.failedLoads) return
    this.checkedAtFailure = this.failedLoads
    void isAofCorrupt(this.paths).then((isCorrupt) => {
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
    await this.services.stop('redis')
    const archivePath = moveToArchive(this.paths, 'damaged')
    this.resetLoadState()
    this.log.warning(
      `the Redis data on disk is corrupt and was moved to ${archivePath}; resyncing from the master`,
    )
  }
}
