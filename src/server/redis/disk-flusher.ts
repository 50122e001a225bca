import type { Redis } from 'ioredis'
import type { ServerReport } from '../../contracts/cluster/server-report.ts'
import type { ReplicationPosition } from '../../contracts/protocol/peer.ts'
import { PROTOCOL_VERSIONS } from '../../contracts/protocol/version.ts'
import { untilAborted } from '../../platform/daemon/background-loop.ts'
import { errorMessage } from '../../platform/log.ts'
import { flushAof, readReplicationPosition } from '../../store/aof/flush.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { type AdminConnections, callStoreFunction } from './admin-connections.ts'

const FLUSH_INTERVAL_MS = 1000
/** Time for Redis to receive and write the data. It postpones a write for up to 2 s on a busy disk. */
const WRITE_TIMEOUT_MS = 2500
/** Flushes fail briefly during formation and failover. Only a longer failure is logged. */
const QUIET_FAILURE_MS = 15_000

interface DiskFlusherDeps {
  readonly local: Pick<AdminConnections, 'paths' | 'redisWithLongTimeout'>
  prefix(): string
  /** Returns the other members; none while HA is off. */
  listPeers(): readonly string[]
  /** Returns the control loop's last report of a server, which may be this one. */
  findReport(ip: string): ServerReport | undefined
  /** Returns the peers that must have a setting too, because a failover could promote them without it. */
  listRequiredCopies?(): Promise<readonly string[]>
  flushPeer(ip: string, position: ReplicationPosition): Promise<void>
  /** True while the files lack confirmed data. A flush would record them as complete. */
  isDamaged?(): boolean
  /** Called when this server has on disk what the master had. */
  onFlushed?(): void
}

/**
 * Gets the store's writes onto the servers' disks, and establishes that they are there. A cold start elects
 * the newest data among a majority, so it preserves whatever a majority has on disk (decision 02).
 */
export class DiskFlusher {
  private readonly deps: DiskFlusherDeps
  private lastSuccessAt = performance.now()

  constructor(deps: DiskFlusherDeps) {
    this.deps = deps
  }

  /** Resolves once this server has everything up to `position` on disk. */
  async flushLocal(position: ReplicationPosition): Promise<void> {
    const { local, prefix, isDamaged, onFlushed } = this.deps
    if (isDamaged?.()) throw new Error('the Redis data is damaged')
    const redis = await local.redisWithLongTimeout()
    await flushAof(redis, local.paths.redisData, position, WRITE_TIMEOUT_MS, async () => {
      const [epoch = 0, marker = 0] = (await readHeartbeat(redis, prefix()))?.map(Number) ?? []
      return { epoch, marker }
    })
    onFlushed?.()
  }

  /** Resolves once a majority has on disk everything that the local Redis has applied. */
  async flushMajority(): Promise<void> {
    const redis = await this.deps.local.redisWithLongTimeout()
    await waitForMajority(this.startFlushes(await readReplicationPosition(redis)))
  }

  /** Master only: makes the preceding writes survive a power loss and a failover, or rejects. */
  async commit(): Promise<void> {
    const { local, listPeers, listRequiredCopies } = this.deps
    let risk = 'a power loss'
    try {
      const redis = await local.redisWithLongTimeout()
      // Without a new marker, an election could not tell the servers that have these writes from the others.
      await callStoreFunction(redis, 'netq_advance')
      const position = await readReplicationPosition(redis)
      const [peers, flushes] = [listPeers(), this.startFlushes(position)]
      await waitForMajority(flushes)
      risk = 'a failover'
      const required = peers.length > 0 ? await listRequiredCopies?.() : []
      await Promise.all(peers.map((ip, i) => required?.includes(ip) && flushes[i + 1]))
    } catch (error) {
      const problem = `the change is in effect, but ${risk} could undo it: ${errorMessage(error)}`
      throw new Error(problem, { cause: error })
    }
  }

  /**
   * On the master, flushes all servers and publishes the result to the agents.
   * @returns the milliseconds until the next step
   */
  async step(self: string, signal: AbortSignal): Promise<number> {
    try {
      // A frozen disk or Redis must not delay a shutdown.
      if (this.deps.findReport(self)?.redis?.role === 'master') await untilAborted(this.publish(), signal)
      this.lastSuccessAt = performance.now()
    } catch (error) {
      if (performance.now() - this.lastSuccessAt > QUIET_FAILURE_MS) throw error
    }
    return FLUSH_INTERVAL_MS
  }

  private async publish(): Promise<void> {
    const { local, prefix } = this.deps
    const redis = await local.redisWithLongTimeout()
    const heartbeat = await readHeartbeat(redis, prefix())
    if (!heartbeat) return
    const flushes = this.startFlushes(await readReplicationPosition(redis))
    const results = await Promise.allSettled(flushes)
    await waitForMajority(flushes)
    const isOnAll = results.length > 1 && results.every((r) => r.status === 'fulfilled' && r.value)
    await callStoreFunction(redis, 'netq_flushed', ...heartbeat, isOnAll ? 'all' : 'majority')
  }

  /**
   * Returns one promise per server. It yields false for a server of an earlier release, which cannot confirm
   * anything. Such a server counts toward a majority, or a rolling upgrade would block all settings.
   */
  private startFlushes(position: ReplicationPosition): Promise<boolean>[] {
    const { listPeers, findReport, flushPeer } = this.deps
    const flush = async (ip: string) => {
      if ((findReport(ip)?.protocol ?? Number.POSITIVE_INFINITY) < PROTOCOL_VERSIONS.diskFlush) return false
      await flushPeer(ip, position)
      return true
    }
    return [this.flushLocal(position).then(() => true), ...listPeers().map(flush)]
  }
}

/** Returns the epoch and the marker of the last heartbeat, or undefined before the first. */
async function readHeartbeat(redis: Redis, prefix: string): Promise<[string, string] | undefined> {
  const [epoch, marker] = await redis.hmget(buildStoreKeys(prefix).cluster, 'marker-epoch', 'marker-n')
  return epoch && marker ? [epoch, marker] : undefined
}

/** Settles as soon as the outcome is certain, so that one unreachable server causes no delay. */
function waitForMajority(flushes: readonly Promise<unknown>[]): Promise<void> {
  const needed = Math.floor(flushes.length / 2) + 1
  const problems: string[] = []
  let confirmed = 0
  return new Promise((resolve, reject) => {
    const onFlushed = () => {
      if (++confirmed === needed) resolve()
    }
    const onFailed = (error: unknown) => {
      if (problems.push(errorMessage(error)) <= flushes.length - needed) return
      reject(new Error(`too few servers have the data on disk (${[...new Set(problems)].sort().join('; ')})`))
    }
    for (const flush of flushes) flush.then(onFlushed, onFailed)
  })
}
