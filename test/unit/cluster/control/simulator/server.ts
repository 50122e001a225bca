import type { Keyring } from '../../../../../src/base/config/keyring.ts'
import type { ClusterSecrets } from '../../../../../src/base/config/secrets.ts'
import type { PersistedClusterState } from '../../../../../src/cluster/peers/state-file.ts'
import type { RedisConfigParams, SentinelConfigParams } from '../../../../../src/cluster/redis/config.ts'
import type { StoreEngine } from '../../../../../src/protocol/values/engine.ts'
import { SimulatedDaemon } from './daemon.ts'
import { EMPTY, ModelRedis, type StoreData } from './redis.ts'
import { ModelSentinel } from './sentinel.ts'
import type { World } from './world.ts'

/** A server's persistent state, which outlives its processes. */
interface Disk {
  /** The certificate's fingerprint. Losing the disk creates a new one. */
  readonly identity: string
  firstKey: string
  keyring?: { readonly prefix: string; readonly content: Keyring }
  stateText?: string
  stateCopyText?: string
  /** `stateText`, parsed. */
  state: Partial<PersistedClusterState>
  redisConfig?: RedisConfigParams & { readonly secrets: ClusterSecrets }
  sentinelConfig?: SentinelConfigParams & { readonly secrets: ClusterSecrets }
  data: StoreData
  safetyCopy?: StoreData
  /** Only reported: in the model, every engine loads every sync. */
  engine?: StoreEngine
}

/** One machine: its disk, its processes, and the commands that an operator runs on it. */
export class ModelServer {
  readonly ip: string
  readonly world: World
  up = false
  /** Probability that its Redis skips a replication step. */
  lag = 0
  /** True if the other servers cannot use its reports. It uses theirs, as an older release does. */
  isTooOld = false
  disk: Disk
  redis: ModelRedis | undefined
  sentinel: ModelSentinel | undefined
  daemon: SimulatedDaemon | undefined
  private identities = 0

  constructor(world: World, ip: string) {
    this.world = world
    this.ip = ip
    this.disk = this.newDisk()
  }

  private newDisk(): Disk {
    this.identities += 1
    const identity = `${this.ip}#${this.identities}`
    const firstKey = this.world.randomHex(32)
    this.world.recordKnownKey(identity, firstKey)
    return { identity, firstKey, state: {}, data: EMPTY }
  }

  /** Starts a service from its configuration file. @returns false if it was running */
  start(service: 'redis' | 'sentinel'): boolean {
    if (this[service]) return false
    const { world, ip, disk } = this
    if (service === 'redis') this.redis = new ModelRedis(world, ip, disk.data, disk.redisConfig!)
    else this.sentinel = new ModelSentinel(disk.sentinelConfig!)
    return true
  }

  /** Both services write before they reply, so a kill loses nothing. @returns false if it was not running */
  stop(service: 'redis' | 'sentinel'): boolean {
    const { disk, redis, sentinel } = this
    if (!this[service]) return false
    this[service] = undefined
    if (service === 'sentinel')
      disk.sentinelConfig = {
        ...disk.sentinelConfig!,
        epoch: sentinel!.epoch,
        votedEpoch: sentinel!.votedEpoch,
      }
    else {
      disk.data = redis!.data
      // cts-auth sees its connection close.
      this.daemon?.controller.wakeUp()
    }
    return true
  }

  killDaemon(): void {
    if (this.daemon) this.daemon.process.isAlive = false
    this.daemon = undefined
  }

  crash(): void {
    this.killDaemon()
    this.stop('redis')
    this.stop('sentinel')
    this.up = false
  }

  boot(): void {
    this.up = true
    this.daemon ??= new SimulatedDaemon(this)
  }

  loseDisk(): void {
    this.crash()
    this.disk = this.newDisk()
  }

  step(): void {
    this.redis?.step(this.world)
    this.sentinel?.step(this.world)
    this.daemon?.masterLoss.step()
  }

  /** Models `netq config ts add server`, and with one server `del server`. Ignores an invalid list. */
  addServers(order: readonly string[]): void {
    if (!this.daemon) return
    const { state, controller } = this.daemon
    const { desired } = state
    if (!desired?.formed) {
      if (order.includes(this.ip)) state.setDesired({ order, clusterId: '', generation: 0, formed: false })
    } else if (desired.order.join() !== order.join()) {
      const added = order.filter((ip) => !desired.order.includes(ip))
      if (added.length > 1 || added[0] === order[0] || (order.length > 1 && !order.includes(this.ip))) return
      const id = `${this.ip}-${this.world.randomHex(4)}`
      state.propose({ id, order, base: desired.generation, at: this.world.now })
    }
    controller.wakeUp()
  }

  /** Models `netq config ts trust server` for each peer that has a new certificate. */
  trustPeers(): void {
    for (const { ip, disk } of this.world.servers)
      if ((this.daemon?.state.pin(ip) ?? disk.identity) !== disk.identity)
        this.daemon!.state.setPin(ip, disk.identity)
  }
}
