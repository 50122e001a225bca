import type { ClusterSecrets } from '../../../../../src/base/config/secrets.ts'
import type { RedisConfigParams } from '../../../../../src/cluster/redis/config.ts'
import { PEER_PORT } from '../../../../../src/protocol/cluster/peer.ts'
import type { RedisReport } from '../../../../../src/protocol/cluster/server-report.ts'
import { REDIS_PORT } from '../../../../../src/store/client/constants.ts'
import { ModelAccounts, type Password, toPassword } from './accounts.ts'
import type { World } from './world.ts'

/** The contents of a store. Immutable, so a replica can share its master's value. */
export interface StoreData {
  readonly epoch: number
  readonly marker: number
  /** Last applied sequence number per agent. Batches are consecutive, so this describes all data. */
  readonly appliedSeqs: readonly number[]
  readonly clusterId: string
  readonly generation: number
  readonly servers: readonly string[]
  /** The server that continues standalone, once turning HA off is committed. */
  readonly alone: string | undefined
  /** The source of the function library, and the key prefix that is compiled into it. */
  readonly library: string | undefined
  readonly prefix: string | undefined
  readonly staged: RedisReport['staged']
  readonly restored: RedisReport['restored']
}

export const EMPTY: StoreData = {
  epoch: 0,
  marker: 0,
  appliedSeqs: [0, 0],
  clusterId: '',
  generation: 0,
  servers: [],
  alone: undefined,
  library: undefined,
  prefix: undefined,
  staged: undefined,
  restored: undefined,
}

const REPL_TIMEOUT_MS = 20_000
/** min-replicas-max-lag */
const MAX_LAG_MS = 3000
const LOADING_MS = 200

/** One Redis process, with Redis's roles, links and offsets, and the data as a single value. */
export class ModelRedis {
  readonly ip: string
  readonly accounts: ModelAccounts
  /** `masterauth` */
  password: Password
  /** True until cts-auth enables the default user. */
  isClosed = true
  onlyTls = true
  /** The settings that have no effect in the model. */
  readonly settings: Record<string, string> = { bind: '*', 'repl-ping-replica-period': '1' }
  readonly run: number
  readonly loadedAt: number
  data: StoreData
  role: 'master' | 'replica' = 'replica'
  /** Undefined on a fenced replica. */
  follows: string | undefined
  /** The port of the local relay, if it follows its master through that. */
  relayPort: number | undefined
  /** Global sequence number of this master's promotion. */
  reign = 0
  link: { readonly run: number; lastContactAt: number } | undefined
  everLinked = false
  syncedAt: number | undefined
  offset = 0
  minReplicas: number
  priority = 100
  frozenUntil = 0
  pausedUntil = 0
  readonly attached = new Map<string, { lastContactAt: number; offset: number; run: number }>()

  constructor(
    world: World,
    ip: string,
    data: StoreData,
    config: RedisConfigParams & { secrets: ClusterSecrets },
  ) {
    this.ip = ip
    this.data = data
    this.run = world.nextSequence()
    this.loadedAt = world.now + LOADING_MS
    this.follows = config.follow === 'none' ? undefined : config.follow.ip
    this.minReplicas = config.member ? 1 : 0
    this.accounts = new ModelAccounts(config.secrets)
    this.password = toPassword(config.secrets.replica)
  }

  answers(now: number): boolean {
    return now >= this.frozenUntil
  }

  loading(now: number): boolean {
    return now < this.loadedAt
  }

  /** Models REPLICAOF NO ONE. */
  promote(world: World): void {
    if (this.role === 'master') return
    this.role = 'master'
    this.follows = undefined
    this.relayPort = undefined
    this.link = undefined
    this.syncedAt = undefined
    this.reign = world.nextSequence()
  }

  /** Models REPLICAOF <ip>. */
  follow(ip: string | undefined, relayPort?: number): void {
    if (ip === this.ip) throw new Error(`${ip} was told to follow itself`)
    if (this.role === 'replica' && this.follows === ip && this.relayPort === relayPort) return
    this.role = 'replica'
    this.relayPort = relayPort
    this.follows = ip
    this.link = undefined
    this.syncedAt = undefined
    this.attached.clear()
  }

  /** Drops the link to the master. A partial resync restores it without delay. */
  reconnect(): void {
    if (!this.link) return
    this.link = undefined
    this.syncedAt = 0
  }

  private canLogIn({ accounts, onlyTls }: ModelRedis): boolean {
    return accounts.replica.includes(this.password.hash) && onlyTls === this.onlyTls
  }

  private online(now: number): RedisReport['replicas'] {
    return [...this.attached].map(([ip, { lastContactAt, offset }]) => ({
      ip,
      lag: Math.floor((now - lastContactAt) / 1000),
      offset,
    }))
  }

  writable(now: number): boolean {
    let good = 0
    for (const { lastContactAt } of this.attached.values()) if (now - lastContactAt <= MAX_LAG_MS) good++
    return this.role === 'master' && !this.loading(now) && now >= this.pausedUntil && good >= this.minReplicas
  }

  write(change: Partial<StoreData>): void {
    this.data = { ...this.data, ...change }
    this.offset += 1
  }

  /** Advances replication by one step: establishes, continues or drops the link. */
  step(world: World): void {
    const { now } = world
    for (const [ip, { lastContactAt, run }] of this.attached) {
      const isReachable = world.reachable(this.ip, ip)
      const replica = world.server(ip).redis
      const gone = isReachable && (replica?.run !== run || replica.link?.run !== this.run)
      if (gone || now - lastContactAt > REPL_TIMEOUT_MS) this.attached.delete(ip)
    }
    if (this.role === 'master' || this.follows === undefined || !this.answers(now)) return
    // A relay ends with either cts-auth, and its port then leads nowhere.
    if (this.relayPort !== undefined && !world.server(this.ip).daemon?.relay.findMaster(this.relayPort))
      this.follow(undefined)
    if (this.follows === undefined) return
    const isReachable =
      this.relayPort === undefined
        ? world.reachable(this.ip, this.follows, REDIS_PORT)
        : world.reachable(this.ip, this.follows, PEER_PORT) && world.server(this.follows).daemon !== undefined
    const upstream = isReachable ? world.server(this.follows).redis : undefined
    if (
      this.link &&
      (now - this.link.lastContactAt > REPL_TIMEOUT_MS || (isReachable && upstream?.run !== this.link.run))
    )
      this.link = undefined
    if (!upstream?.answers(now) || upstream.loading(now) || !this.canLogIn(upstream)) {
      this.syncedAt = undefined
      return
    }
    if (!this.link) {
      if (upstream.role !== 'master' && !upstream.link) return
      this.syncedAt ??= now + 200 + Math.floor(world.random() * 2000)
      if (now < this.syncedAt) return
      this.link = { run: upstream.run, lastContactAt: now }
      this.syncedAt = undefined
      this.everLinked = true
    } else if (world.random() < world.server(this.ip).lag) return
    this.data = upstream.data
    this.offset = upstream.offset
    this.link.lastContactAt = now
    upstream.attached.set(this.ip, { lastContactAt: now, offset: this.offset, run: this.run })
  }

  /** @param prefix the key prefix of cts-auth, under which another cluster's data is invisible */
  report(now: number, prefix: string): RedisReport {
    const data = this.data.prefix === prefix ? this.data : EMPTY
    const report = {
      role: this.role,
      diskOk: true,
      follows: this.follows,
      isRelayed: this.relayPort !== undefined,
      linkUp: this.link !== undefined,
      silentSeconds: this.link && Math.floor((now - this.link.lastContactAt) / 1000),
      everLinked: this.role === 'replica' && this.everLinked,
      loading: this.loading(now),
      syncing: this.syncedAt ? 50 : undefined,
      offset: this.offset,
      replicas: this.online(now),
      minReplicas: this.minReplicas,
      priority: this.priority,
      epoch: data.epoch,
      marker: data.marker,
      markerTime: 0,
      applied: data.appliedSeqs.reduce((sum, seq) => sum + seq, 0),
      clusterId: data.clusterId,
      generation: data.generation,
      servers: data.alone ? [data.alone] : data.servers,
      closed: this.isClosed,
      onlyTls: this.onlyTls,
      staged: data.staged,
      restored: data.restored,
    }
    return report as RedisReport
  }
}
