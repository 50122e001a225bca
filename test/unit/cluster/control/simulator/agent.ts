import { REDIS_PORT } from '../../../../../src/store/client/constants.ts'
import type { ModelRedis } from './redis.ts'
import type { World } from './world.ts'

const MAX_BATCHES_PER_PUSH = 5

/**
 * An agent. It pushes numbered batches to the master that two Sentinels agree on. A batch is acknowledged
 * once one replica has it, and trimmed once two have it. The agent sticks to its cluster ID, because a server
 * that lost its disk or left is a standalone master while the Sentinels may still report its address.
 */
export class ModelAgent {
  readonly ip: string
  produced = 0
  acknowledged = 0
  /** The server that it uses until there is a cluster, if any. */
  standaloneServer: string | undefined
  readonly index: number
  private trimmed = 0
  private cluster = ''
  private connected: { ip: string; redis: ModelRedis; reign: number } | undefined

  constructor(ip: string, index: number) {
    this.ip = ip
    this.index = index
  }

  step(world: World): void {
    this.produced += 1
    if (!this.connected) {
      this.connect(world)
      return
    }
    const { ip, redis, reign } = this.connected
    const alive =
      world.reachable(this.ip, ip, REDIS_PORT) && world.server(ip).redis === redis && redis.answers(world.now)
    if (!alive || redis.role !== 'master' || redis.reign !== reign) {
      this.connected = undefined
      return
    }
    this.confirm(world, redis)
    if (this.produced <= this.appliedSeq(redis)) return
    if (!redis.writable(world.now) || redis.data.staged?.fenced) {
      this.connected = undefined
      return
    }
    const marks = [...redis.data.appliedSeqs]
    marks[this.index] = Math.min(this.produced, this.appliedSeq(redis) + MAX_BATCHES_PER_PUSH)
    redis.write({ appliedSeqs: marks })
  }

  private appliedSeq(redis: ModelRedis): number {
    return redis.data.appliedSeqs[this.index]!
  }

  private connect(world: World): void {
    const votes = new Map<string, number>()
    for (const { ip, sentinel } of world.servers) {
      if (!sentinel || !world.reachable(this.ip, ip)) continue
      votes.set(sentinel.named, (votes.get(sentinel.named) ?? 0) + 1)
    }
    const [named] = [...votes].find(([, count]) => count >= 2) ?? []
    if (named !== undefined && this.tryMaster(world, named, 0)) return
    // During a failover, the new master has a replica before the Sentinels announce it.
    for (const { ip } of world.servers) if (ip !== named && this.tryMaster(world, ip, 1)) return
  }

  private tryMaster(world: World, ip: string, replicas: number): boolean {
    if (!world.reachable(this.ip, ip, REDIS_PORT)) return false
    const { redis } = world.server(ip)
    if (!redis?.answers(world.now) || redis.role !== 'master' || redis.isClosed) return false
    if (redis.attached.size < replicas && !this.isStandalone(redis)) return false
    if (this.cluster !== '' && redis.data.clusterId !== this.cluster) return false
    this.cluster = redis.data.clusterId
    if (this.appliedSeq(redis) < this.trimmed)
      world.fault(`${this.ip} had forgotten ${this.trimmed}, and ${ip} holds ${this.appliedSeq(redis)} only`)
    this.connected = { ip, redis, reign: redis.reign }
    return true
  }

  private isStandalone({ ip, data }: ModelRedis): boolean {
    const isOwn = this.cluster === '' ? ip === this.standaloneServer : data.clusterId === this.cluster
    return isOwn && data.servers.length === 1 && data.servers[0] === ip
  }

  /** Models WAIT, which counts the replicas that have the sent batches. */
  private confirm(world: World, redis: ModelRedis): void {
    const applied = this.appliedSeq(redis)
    let first = this.isStandalone(redis) ? applied : 0
    let second = first
    for (const ip of redis.attached.keys()) {
      const replica = world.server(ip).redis
      if (replica?.link?.run !== redis.run || !world.reachable(redis.ip, ip)) continue
      const seq = Math.min(applied, this.appliedSeq(replica))
      second = Math.max(second, Math.min(first, seq))
      first = Math.max(first, seq)
    }
    if (first > this.acknowledged) {
      this.acknowledged = first
      world.acknowledged(redis)
    }
    this.trimmed = Math.max(this.trimmed, second)
  }

  /** True if this store has every acknowledged batch and all but the most recent ones. */
  caughtUp(redis: ModelRedis): boolean {
    return this.appliedSeq(redis) >= Math.max(this.acknowledged, this.produced - MAX_BATCHES_PER_PUSH)
  }
}
