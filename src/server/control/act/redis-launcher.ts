import type { ClusterSecrets } from '../../../config/secrets.ts'
import { ensureServiceLogFile, readServiceAccount } from '../../../platform/accounts.ts'
import type { ServiceSupervisor } from '../../../platform/daemon/supervisor.ts'
import { quarantineIfDirectory, replaceFile } from '../../../platform/files.ts'
import type { Log } from '../../../platform/log.ts'
import type { Paths } from '../../../platform/paths.ts'
import { pluralize } from '../../../text/format/plural.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import { isDamaged, prepareData } from '../../redis/aof-check.ts'
import { moveToArchive } from '../../redis/archive.ts'
import { type RedisRole, redisConfig } from '../../redis/redis-conf.ts'

/**
 * A Redis that has ended so often while it loaded its data is started again only as often as this, in
 * milliseconds.
 */
const LOADS_AT_ONCE = 3
const LOAD_AGAIN_MS = 5000

/** Starts the Redis of this server, and finds out whether its data can be loaded at all. */
export class RedisStarts {
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly services: ServiceSupervisor
  private readonly state: ClusterState
  private readonly secrets: () => ClusterSecrets
  private readonly admin: string
  private readonly outdated: Set<'redis' | 'sentinel'>
  private readonly log: Log
  /** How often Redis was started since it had last loaded its data, and when last. */
  private unloaded = 0
  private startedAt = 0
  /** Whether they cannot be loaded at all, and after how many starts that was looked at. */
  damaged = false
  private lookedAfter = 0

  constructor(parts: {
    paths: Paths
    address: string | undefined
    services: ServiceSupervisor
    state: ClusterState
    secrets: () => ClusterSecrets
    admin: string
    outdated: Set<'redis' | 'sentinel'>
    log: Log
  }) {
    this.paths = parts.paths
    this.address = parts.address
    this.services = parts.services
    this.state = parts.state
    this.secrets = parts.secrets
    this.admin = parts.admin
    this.outdated = parts.outdated
    this.log = parts.log
  }

  async start(as: 'fenced' | { replicaOf: string }, onlyTls: boolean): Promise<void> {
    const now = performance.now()
    if (this.unloaded >= LOADS_AT_ONCE && now - this.startedAt < LOAD_AGAIN_MS) {
      this.lookForDamage()
      throw new Error(
        `Redis has ended ${pluralize(this.unloaded, 'time')} while it loaded its data${this.damaged ? ', which are damaged' : ''}: see ${this.paths.logs.redis}`,
      )
    }
    this.unloaded++
    this.startedAt = now
    const follow: RedisRole['follow'] = as === 'fenced' ? 'nobody' : { ip: as.replicaOf }
    const role = { address: this.address, follow, member: this.state.desired?.formed === true, onlyTls }
    ensureServiceLogFile(this.paths, this.paths.logs.redis)
    const limit = await this.services.memoryLimit?.('redis')
    const config = redisConfig(this.paths, this.secrets(), this.admin, role, limit)
    quarantineIfDirectory(this.paths.redisConfig, this.log.warning)
    replaceFile(this.paths.redisConfig, config, 0o600, readServiceAccount(this.paths))
    await prepareData({ paths: this.paths, log: this.log })
    await this.services.start('redis')
    this.outdated.delete('redis')
  }

  /** Beside the loop: gigabytes are read for longer than it may stand still. */
  private lookForDamage(): void {
    if (this.lookedAfter === this.unloaded) return
    this.lookedAfter = this.unloaded
    void isDamaged(this.paths).then((damaged) => {
      // It has been loaded, or put aside, meanwhile.
      if (this.lookedAfter > 0) this.damaged = damaged
    })
  }

  /** From here on it is another start, of other data. */
  loadsAnew(): void {
    this.unloaded = 0
    this.lookedAfter = 0
    this.damaged = false
  }

  /** What is kept of it is for whoever wants to know what happened: the master has all of it, and more. */
  async putDamagedAside(): Promise<void> {
    await this.services.stop('redis')
    const place = moveToArchive(this.paths, 'damaged')
    this.loadsAnew()
    this.log.warning(`what Redis had on its disk is damaged and kept in ${place}; it copies the master again`)
  }
}
