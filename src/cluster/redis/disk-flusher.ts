import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { untilAborted } from '../../base/platform/daemon/background-loop.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { ReplicationPosition } from '../../protocol/cluster/peer.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { flushAof, readReplicationPosition, verifyAof } from '../../store/aof/flush.ts'
import { AofFlushError } from '../../store/aof/flush-error.ts'
import { AOF_DIRECTORY } from '../../store/aof/format.ts'
import { LiveAof } from '../../store/aof/live-aof.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { type AdminConnections, callStoreFunction } from './admin-connections.ts'
import type { UnsavedDataTracker } from './unsaved-data.ts'

const FLUSH_INTERVAL_MS = 1000
/** Time for Redis to receive and write the data. It postpones a write for up to 2 s on a busy disk. */
const WRITE_TIMEOUT_MS = 2500
/** Flushes fail briefly during formation and failover. Only a longer failure is logged. */
const FAILURE_GRACE_MS = 15_000
/** A server that has not been flushed for this long verifies its files by itself. */
const MAX_UNVERIFIED_MS = 3000

interface DiskFlusherDeps {
  readonly local: Pick<AdminConnections, 'paths' | 'redisWithLongTimeout'>
  readonly unsaved: UnsavedDataTracker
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
  /** Called when a server has not confirmed the periodic flush. */
  onUnconfirmed?(): void
}

/**
 * Gets the store's writes onto the servers' disks, and establishes that they are there. A cold start elects
 * the newest data among a majority, so it preserves whatever a majority has on disk (decision 02).
 */
export class DiskFlusher {
  private readonly deps: DiskFlusherDeps
  private readonly files: LiveAof
  private lastSuccessAt = performance.now()
  private flushedAt = Number.NEGATIVE_INFINITY

  constructor(deps: DiskFlusherDeps) {
    this.deps = deps
    this.files = new LiveAof(join(deps.local.paths.redisData, AOF_DIRECTORY))
  }

  /** Resolves once this server has everything up to `position` on disk. */
  async flushLocal(position: ReplicationPosition): Promise<void> {
    const { local, prefix, unsaved, isDamaged, onFlushed } = this.deps
    if (isDamaged?.()) throw new Error('the Redis data is damaged')
    const redis = await local.redisWithLongTimeout()
    const readVersion = async () => {
      const [epoch = 0, marker = 0] = (await readHeartbeat(redis, prefix()))?.map(Number) ?? []
      return { epoch, marker }
    }
    try {
      await unsaved.track(async () => {
        await flushAof(redis, local.paths.redisData, position, WRITE_TIMEOUT_MS, readVersion, this.files)
        onFlushed?.()
      })
      this.flushedAt = performance.now()
    } catch (error) {
      if (!(error instanceof AofFlushError && error.kind === 'behind')) this.flushedAt = performance.now()
      throw error
    }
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
      const peers = listPeers()
      const flushes = this.startFlushes(position)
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
   * On the master, flushes all servers and publishes the result to the agents. Any server verifies its files
   * if nothing else does.
   * @returns the milliseconds until the next step
   */
  async step(self: string, signal: AbortSignal): Promise<number> {
    const { findReport, listPeers, unsaved } = this.deps
    const redis = findReport(self)?.redis
    if (redis && !redis.loading) void this.verifyIfIdle()
    try {
      // A frozen disk or Redis must not delay a shutdown.
      if (redis?.role === 'master') await untilAborted(this.publish(), signal)
      this.lastSuccessAt = performance.now()
      unsaved.setPeerProblem(undefined)
    } catch (error) {
      const isExplained = listPeers().some((ip) => !seemsToFlush(findReport(ip)))
      unsaved.setPeerProblem(isExplained ? undefined : errorMessage(error))
      if (performance.now() - this.lastSuccessAt > FAILURE_GRACE_MS) throw error
    }
    return FLUSH_INTERVAL_MS
  }

  /** Never rejects: the tracker reports a failure. */
  private async verifyIfIdle(): Promise<void> {
    const { local, unsaved, isDamaged } = this.deps
    if (unsaved.isFlushing || isDamaged?.() || performance.now() - this.flushedAt < MAX_UNVERIFIED_MS) return
    const verify = async () => verifyAof(await local.redisWithLongTimeout(), this.files)
    await unsaved.track(verify, true).catch(() => {})
  }

  private async publish(): Promise<void> {
    const { local, prefix } = this.deps
    const redis = await local.redisWithLongTimeout()
    const heartbeat = await readHeartbeat(redis, prefix())
    if (!heartbeat) return
    const flushes = this.startFlushes(await readReplicationPosition(redis))
    const results = await Promise.allSettled(flushes)
    if (results.some(({ status }) => status === 'rejected')) this.deps.onUnconfirmed?.()
    await waitForMajority(flushes)
    const isOnAll = results.length > 1 && results.every(({ status }) => status === 'fulfilled')
    await callStoreFunction(redis, 'netq_flushed', ...heartbeat, isOnAll ? 'all' : 'majority')
  }

  /** Returns one promise per server, with this one first. */
  private startFlushes(position: ReplicationPosition): Promise<void>[] {
    const { listPeers, flushPeer } = this.deps
    return [this.flushLocal(position), ...listPeers().map((ip) => flushPeer(ip, position))]
  }
}

/** False if the status of this replica shows why it confirms nothing. */
const seemsToFlush = (report: ServerReport | undefined): boolean =>
  report?.redis?.linkUp === true && report.redis.diskOk && !report.unsaved && !report.diskProblem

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
