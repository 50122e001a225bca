import { createKeyring, type Keyring } from '../../../../../src/config/keyring.ts'
import type {
  ClusterChangeProposal,
  DesiredClusterConfig,
  PeerPollResult,
  RedisReport,
  ServerReport,
} from '../../../../../src/model/cluster/server-report.ts'
import { PROTOCOL_VERSION } from '../../../../../src/model/protocol/version.ts'
import { freeTextReason, freeTextUnreachable } from '../../../../support/server/model/reports.ts'
import { ModelController } from './controller.ts'
import { reportKey, toCredentials } from './keys.ts'
import { EMPTY, ModelRedis, type StoreData } from './redis.ts'
import type { ModelSentinel } from './sentinel.ts'
import type { World } from './world.ts'

/** See server/control/observe/master-loss-detector.ts. */
const SILENT_MS = 300

/** A server's persistent state, which outlives its processes. */
export interface Disk {
  /** Identifies the machine to its peers. Losing the disk creates a new one. */
  readonly identity: string
  keyring: Keyring
  desired: DesiredClusterConfig | undefined
  proposal: ClusterChangeProposal | undefined
  vote: { epoch: number; to: string }
  sentinelVoted: number
  data: StoreData
  readonly pins: Map<string, string>
  readonly suspects: Map<string, string>
}

/** One server: its disk, its processes and its peer API. */
export class ModelServer {
  readonly ip: string
  readonly world: World
  up = true
  /** Probability that its Redis skips a replication step. */
  lag = 0
  disk: Disk
  redis: ModelRedis | undefined
  sentinel: ModelSentinel | undefined
  controller: ModelController | undefined
  private identities = 0
  private silentSince: number | undefined

  constructor(world: World, ip: string) {
    this.world = world
    this.ip = ip
    this.disk = this.newDisk()
    this.controller = new ModelController(this)
  }

  private newDisk(): Disk {
    this.identities += 1
    const identity = `${this.ip}#${this.identities}`
    return {
      identity,
      keyring: createKeyring(`key of ${identity}`),
      desired: undefined,
      proposal: undefined,
      vote: { epoch: 0, to: '' },
      sentinelVoted: 0,
      data: EMPTY,
      pins: new Map(),
      suspects: new Map(),
    }
  }

  storeKeyring(keyring: Keyring): void {
    this.disk.keyring = keyring
    for (const key of toCredentials(keyring).accepts) this.world.recordKnownKey(this.disk.identity, key)
  }

  /** Starts Redis as a replica of `follows`, or fenced. */
  startRedis(follows: string | undefined): void {
    if (this.redis) return
    this.redis = new ModelRedis(this.world, {
      ip: this.ip,
      credentials: toCredentials(this.disk.keyring),
      data: this.disk.data,
      follows,
    })
    this.redis.minReplicas = this.disk.desired?.formed ? 1 : 0
  }

  /** Redis writes before it replies, so killing the process loses nothing. */
  stopRedis(): void {
    if (this.redis) this.disk.data = this.redis.data
    this.redis = undefined
  }

  stopSentinel(): void {
    if (this.sentinel) this.disk.sentinelVoted = this.sentinel.votedEpoch
    this.sentinel = undefined
  }

  crash(): void {
    this.stopRedis()
    this.stopSentinel()
    this.controller = undefined
    this.up = false
  }

  boot(): void {
    this.up = true
    this.controller ??= new ModelController(this)
  }

  loseDisk(): void {
    this.crash()
    this.disk = this.newDisk()
  }

  step(): void {
    if (!this.up) return
    this.redis?.step(this.world)
    const { follows } = this.redis ?? {}
    const silent = follows !== undefined && !this.world.reachable(this.ip, follows)
    this.silentSince = silent ? (this.silentSince ?? this.world.now) : undefined
    this.sentinel?.step(this.world)
    this.controller?.step()
  }

  /** Models MasterLossDetector: a frozen process still accepts connections, and a dead one refuses them. */
  private get lost(): RedisReport['lost'] {
    const { redis, world } = this
    if (redis?.follows === undefined) return undefined
    if (this.silentSince !== undefined)
      return world.now - this.silentSince >= SILENT_MS ? 'silent' : undefined
    return !redis.link && !world.server(redis.follows).redis ? 'refuses' : undefined
  }

  report(): ServerReport {
    const { world, disk, redis, sentinel, controller, lost } = this
    const answers = redis?.answers(world.now)
    return {
      ip: this.ip,
      version: '',
      protocol: PROTOCOL_VERSION,
      fingerprint: disk.identity,
      ...(disk.desired ? { desired: disk.desired } : {}),
      ...(disk.proposal ? { proposal: disk.proposal } : {}),
      ...(controller?.refusal ? { refusal: controller.refusal } : {}),
      greets: controller?.greets ?? [],
      voted: disk.vote.epoch,
      clusterKey: reportKey(this),
      doing: controller?.problem ?? controller?.decision.reason ?? freeTextReason(''),
      ...(redis && answers ? { redis: { ...redis.report(world.now), ...(lost ? { lost } : {}) } } : {}),
      ...(redis && !answers ? { redisProblem: 'redis runs, but it does not answer' } : {}),
      ...(sentinel ? { sentinel: sentinel.report(world) } : {}),
    }
  }

  /**
   * Models server/peers/certificate-pinning.ts. Returns undefined if `other` is trusted, or else the reason
   * and any newer membership.
   */
  private checkTrust(other: ModelServer): { problem: string; replacedBy?: DesiredClusterConfig } | undefined {
    const { desired, pins, suspects } = this.disk
    const pinned = pins.get(other.ip)
    const { identity } = other.disk
    if (!desired?.order.includes(other.ip) && !this.controller!.candidates().includes(other.ip)) {
      if (desired?.formed && pinned === identity) return { problem: 'it was replaced', replacedBy: desired }
      return { problem: `it was not told of ${other.ip} yet` }
    }
    if (pinned === undefined) pins.set(other.ip, identity)
    else if (pinned !== identity) {
      suspects.set(other.ip, identity)
      return { problem: `the certificate of ${other.ip} is not the known one` }
    }
    return undefined
  }

  /** Returns the server `ip`. Throws unless the two can communicate and trust each other. */
  peer(ip: string): ModelServer {
    const seen = this.connect(ip)
    if ('problem' in seen) throw new Error(`${ip}: ${seen.problem}`)
    return seen.server
  }

  private connect(
    ip: string,
  ): { server: ModelServer } | { problem: string; replacedBy?: DesiredClusterConfig } {
    const server = this.world.server(ip)
    if (!this.world.reachable(this.ip, ip) || !server.controller) return { problem: 'it does not answer' }
    return server.checkTrust(this) ?? this.checkTrust(server) ?? { server }
  }

  poll(ip: string): PeerPollResult {
    const seen = this.connect(ip)
    if ('server' in seen) return { report: seen.server.report() }
    const { desired } = this.disk
    const by = seen.replacedBy
    const isNewer = by && by.clusterId === desired?.clusterId && by.generation > desired.generation
    return { unreachable: freeTextUnreachable(seen.problem), ...(isNewer ? { newer: by } : {}) }
  }

  voteFor(epoch: number, candidate: string): boolean {
    const { vote } = this.disk
    if (epoch < vote.epoch || (epoch === vote.epoch && vote.to !== candidate)) return false
    this.disk.vote = { epoch, to: candidate }
    return true
  }

  /** Models `netq config ts add server`. A rejected list changes nothing. */
  addServers(order: readonly string[]): void {
    const { disk, controller, world } = this
    if (!controller || !order.includes(this.ip)) return
    const { desired } = disk
    if (!desired?.formed || desired.order.join() === order.join()) {
      for (const ip of order) {
        const suspect = disk.suspects.get(ip)
        if (suspect !== undefined) disk.pins.set(ip, suspect)
      }
      disk.suspects.clear()
    }
    if (!desired?.formed) disk.desired = { order, clusterId: '', generation: 0, formed: false }
    else if (desired.order.join() !== order.join()) {
      const added = order.filter((ip) => !desired.order.includes(ip))
      if (added.length > 1 || (added.length === 1 && added[0] === order[0])) return
      const id = `${this.ip} ${world.now} ${world.random()}`
      disk.proposal = { id, order, base: desired.generation, at: world.now }
    }
    controller.wakeUp()
  }
}
