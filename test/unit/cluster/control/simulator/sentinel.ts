import type { ClusterSecrets } from '../../../../../src/base/config/secrets.ts'
import type { SentinelConfigParams } from '../../../../../src/cluster/redis/config.ts'
import type { SentinelReport } from '../../../../../src/protocol/cluster/server-report.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../../../src/store/client/constants.ts'
import { ModelAccounts, type Password, toPassword } from './accounts.ts'
import type { ModelRedis } from './redis.ts'
import type { World } from './world.ts'

const DOWN_AFTER_MS = 3000
const FAILOVER_TIMEOUT_MS = 4000
const INFO_PERIOD_MS = 500
/** Time before Sentinel demotes a replica that reports itself as master. */
const ROLE_FIX_MS = 8000
const QUORUM = 2

/** A Sentinel's last known state of a Redis. */
interface Instance {
  respondedAt: number
  polledAt: number
  info: { role: 'master' | 'replica'; follows: string | undefined; priority: number; offset: number }
  roleSince: number
  followsSince: number
}

interface Failover {
  readonly epoch: number
  readonly began: number
  readonly forced: boolean
  promoted: string | undefined
}

/** One Sentinel process: failure detection, votes, failovers and gossip. */
export class ModelSentinel {
  readonly ip: string
  readonly accounts: ModelAccounts
  /** `auth-pass` and `sentinel-pass` */
  redisPassword: Password
  peerPassword: Password
  onlyTls = true
  /** True until cts-auth shortens the INFO period. */
  isSlow = true
  master: string
  epoch: number
  currentEpoch: number
  votedEpoch: number
  votedFor = ''
  readonly others: Set<string>
  readonly replicas: Set<string>
  /** The master and the replicas. */
  private readonly monitored: Set<string>
  failover: Failover | undefined
  private attempted = Number.NEGATIVE_INFINITY
  private readonly instances = new Map<string, Instance>()

  constructor(options: SentinelConfigParams & { secrets: ClusterSecrets }) {
    this.ip = options.address
    this.accounts = new ModelAccounts(options.secrets)
    this.redisPassword = toPassword(options.secrets.sentinel)
    this.peerPassword = this.redisPassword
    this.master = options.master
    this.epoch = options.epoch
    this.votedEpoch = Math.max(options.epoch, options.votedEpoch)
    this.currentEpoch = this.votedEpoch
    this.others = new Set(options.order.filter((ip) => ip !== options.address))
    this.replicas = new Set(options.order.filter((ip) => ip !== options.master))
    this.monitored = new Set([this.master, ...this.replicas])
  }

  /**
   * Models GET-MASTER-ADDR-BY-NAME, which returns the promoted replica as soon as it reports the master role.
   */
  get named(): string {
    const promoted = this.failover?.promoted
    return promoted !== undefined && this.instances.get(promoted)?.info.role === 'master'
      ? promoted
      : this.master
  }

  /** Returns the Redis at this address, if it responds and accepts this Sentinel. */
  connect(world: World, ip: string): ModelRedis | undefined {
    if (!world.reachable(this.ip, ip, REDIS_PORT)) return undefined
    const { redis } = world.server(ip)
    const isAccepted =
      redis?.onlyTls === this.onlyTls && redis.accounts.sentinel.includes(this.redisPassword.hash)
    return isAccepted && redis.answers(world.now) ? redis : undefined
  }

  private peers(world: World): ModelSentinel[] {
    const peers: ModelSentinel[] = []
    for (const ip of this.others) {
      const { sentinel } = world.server(ip)
      const isAccepted =
        sentinel?.onlyTls === this.onlyTls && sentinel.accounts.sentinel.includes(this.peerPassword.hash)
      if (isAccepted && world.reachable(this.ip, ip, SENTINEL_PORT)) peers.push(sentinel)
    }
    return peers
  }

  private pollInstances(world: World): void {
    const { now } = world
    for (const ip of this.monitored) {
      let known = this.instances.get(ip)
      if (!known) {
        const info = {
          role: ip === this.master ? 'master' : 'replica',
          follows: this.master,
          priority: 100,
          offset: 0,
        }
        known = {
          respondedAt: now,
          polledAt: 0,
          info: info as Instance['info'],
          roleSince: now,
          followsSince: now,
        }
        this.instances.set(ip, known)
      }
      const redis = this.connect(world, ip)
      if (!redis) continue
      known.respondedAt = now
      if (redis.loading(now) || now - known.polledAt < INFO_PERIOD_MS) continue
      known.polledAt = now
      if (known.info.role !== redis.role) known.roleSince = now
      const follows = redis.relayPort === undefined ? redis.follows : 'the relay'
      if (known.info.follows !== follows) known.followsSince = now
      known.info = {
        role: redis.role,
        follows,
        priority: redis.priority,
        offset: redis.offset,
      }
    }
  }

  private down(world: World, ip: string): boolean {
    const known = this.instances.get(ip)
    if (!known) return false
    const demoted = ip === this.master && known.info.role === 'replica'
    return (
      world.now - known.respondedAt > DOWN_AFTER_MS ||
      (demoted && world.now - known.roleSince > DOWN_AFTER_MS + 2 * INFO_PERIOD_MS)
    )
  }

  private isSane(world: World): boolean {
    return this.instances.get(this.master)?.info.role === 'master' && !this.down(world, this.master)
  }

  step(world: World): void {
    this.pollInstances(world)
    this.gossip(world)
    if (this.failover) this.advanceFailover(world, this.failover)
    else this.begin(world)
    if (!this.failover && this.isSane(world)) this.fixReplicas(world)
  }

  private gossip(world: World): void {
    for (const peer of this.peers(world)) {
      peer.others.add(this.ip)
      // Hello messages travel in both directions, also through any Redis that both can reach.
      peer.receiveHello(this.named, this.named === this.master ? this.epoch : this.failover!.epoch)
      this.currentEpoch = Math.max(this.currentEpoch, peer.currentEpoch)
      const epoch = peer.named === peer.master ? peer.epoch : peer.failover!.epoch
      this.receiveHello(peer.named, epoch)
    }
  }

  receiveHello(master: string, epoch: number): void {
    if (epoch <= this.epoch) return
    this.epoch = epoch
    this.currentEpoch = Math.max(this.currentEpoch, epoch)
    if (master !== this.master) this.switchMaster(master)
  }

  private switchMaster(master: string): void {
    this.replicas.add(this.master)
    this.replicas.delete(master)
    this.monitored.add(master)
    this.master = master
    this.failover = undefined
    this.instances.clear()
  }

  private begin(world: World): void {
    if (!this.down(world, this.master) || world.now - this.attempted < 2 * FAILOVER_TIMEOUT_MS) return
    const agree = this.peers(world).filter((p) => p.master === this.master && p.down(world, p.master)).length
    if (agree + 1 < QUORUM) return
    this.start(world, false)
  }

  private start(world: World, forced: boolean): void {
    this.currentEpoch += 1
    this.attempted = world.now + Math.floor(world.random() * 1000)
    this.failover = { epoch: this.currentEpoch, began: world.now, forced, promoted: undefined }
  }

  /** Models SENTINEL FAILOVER. */
  force(world: World): void {
    if (this.failover) throw new Error('INPROG Failover already in progress')
    if (this.choose(world) === undefined) throw new Error('NOGOODSLAVE No suitable replica to promote')
    this.start(world, true)
  }

  vote(epoch: number, candidate: string, now: number): string {
    this.currentEpoch = Math.max(this.currentEpoch, epoch)
    if (this.votedEpoch < epoch && this.currentEpoch <= epoch) {
      this.votedEpoch = epoch
      this.votedFor = candidate
      if (candidate !== this.ip) this.attempted = now
    }
    return this.votedEpoch === epoch ? this.votedFor : ''
  }

  private get majority(): number {
    return Math.max(QUORUM, Math.floor((this.others.size + 1) / 2) + 1)
  }

  private advanceFailover(world: World, failover: Failover): void {
    const { now } = world
    if (now - failover.began > FAILOVER_TIMEOUT_MS) {
      this.failover = undefined
      return
    }
    if (failover.promoted === undefined) {
      if (!failover.forced) {
        const voters = [this, ...this.peers(world)]
        const votes = voters.filter((s) => s.vote(failover.epoch, this.ip, now) === this.ip).length
        if (votes < this.majority) return
      }
      failover.promoted = this.choose(world)
      if (failover.promoted === undefined) this.failover = undefined
      else this.connect(world, failover.promoted)?.promote(world)
      return
    }
    const known = this.instances.get(failover.promoted)
    if (known?.info.role !== 'master') {
      this.connect(world, failover.promoted)?.promote(world)
      return
    }
    for (const ip of this.replicas) {
      if (ip !== failover.promoted) this.connect(world, ip)?.follow(failover.promoted)
    }
    this.epoch = failover.epoch
    this.switchMaster(failover.promoted)
  }

  /** Picks the replica to promote: lowest priority value, then highest offset. */
  private choose(world: World): string | undefined {
    const good = [...this.replicas].filter((ip) => {
      const known = this.instances.get(ip)
      return known && !this.down(world, ip) && this.connect(world, ip) && known.info.priority > 0
    })
    const info = (ip: string) => this.instances.get(ip)!.info
    return good.sort((a, b) => info(a).priority - info(b).priority || info(b).offset - info(a).offset)[0]
  }

  private fixReplicas(world: World): void {
    for (const ip of this.replicas) {
      const known = this.instances.get(ip)
      if (!known) continue
      const rival = known.info.role === 'master' && world.now - known.roleSince > ROLE_FIX_MS
      const followsWrongMaster =
        known.info.role === 'replica' &&
        known.info.follows !== this.master &&
        world.now - known.followsSince > FAILOVER_TIMEOUT_MS
      if ((rival || followsWrongMaster) && !this.down(world, ip)) this.connect(world, ip)?.follow(this.master)
    }
  }

  report(world: World): Omit<SentinelReport, 'noQuorumMs'> {
    const quorum = this.peers(world).length + 1 >= this.majority
    const localPriority = this.replicas.has(this.ip) ? this.instances.get(this.ip)?.info.priority : undefined
    return {
      master: this.master,
      epoch: this.epoch,
      replicas: [...this.replicas].filter((ip) => this.instances.has(ip) && !this.down(world, ip)).length,
      others: this.others.size,
      knows: [...this.replicas.union(this.others)],
      quorum,
      slow: this.isSlow,
      onlyTls: this.onlyTls,
      ownPriority: localPriority,
      tilt: false,
      failover: this.failover !== undefined,
      masterDown: this.down(world, this.master),
    }
  }
}
