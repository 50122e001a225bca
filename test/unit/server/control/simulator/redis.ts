import type { RedisReport } from '../../../../../src/model/cluster/server-report.ts'
import { type Credentials, canLogIn } from './keys.ts'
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
}

export const EMPTY: StoreData = {
  epoch: 0,
  marker: 0,
  appliedSeqs: [0, 0],
  clusterId: '',
  generation: 0,
  servers: [],
}

const REPL_TIMEOUT_MS = 20_000
/** min-replicas-max-lag */
const MAX_LAG_MS = 3000
const LOADING_MS = 200

let runs = 0

/** One Redis process, with Redis's roles, links and offsets, and the data as a single value. */
export class ModelRedis {
  readonly ip: string
  credentials: Credentials
  readonly run: number
  readonly loadedAt: number
  data: StoreData
  role: 'master' | 'replica' = 'replica'
  /** Undefined on a fenced replica. */
  follows: string | undefined
  /** Global sequence number of this master's promotion. */
  reign = 0
  link: { readonly run: number; lastContactAt: number } | undefined
  everLinked = false
  syncedAt: number | undefined
  offset = 0
  minReplicas = 0
  priority = 100
  frozenUntil = 0
  pausedUntil = 0
  readonly attached = new Map<string, { lastContactAt: number; offset: number; run: number }>()

  constructor(
    world: World,
    options: { ip: string; credentials: Credentials; data: StoreData; follows: string | undefined },
  ) {
    this.ip = options.ip
    this.credentials = options.credentials
    this.data = options.data
    runs += 1
    this.run = runs
    this.loadedAt = world.now + LOADING_MS
    this.follows = options.follows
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
    this.link = undefined
    this.syncedAt = undefined
    this.reign = world.nextReign()
  }

  /** Models REPLICAOF <ip>. */
  follow(ip: string): void {
    if (ip === this.ip) throw new Error(`${ip} was told to follow itself`)
    if (this.role === 'replica' && this.follows === ip) return
    this.role = 'replica'
    this.follows = ip
    this.link = undefined
    this.syncedAt = undefined
    this.attached.clear()
  }

  online(now: number): RedisReport['replicas'] {
    return [...this.attached].map(([ip, { lastContactAt, offset }]) => ({
      ip,
      lag: Math.floor((now - lastContactAt) / 1000),
      offset,
    }))
  }

  writable(now: number): boolean {
    const good = [...this.attached.values()].filter(
      ({ lastContactAt }) => now - lastContactAt <= MAX_LAG_MS,
    ).length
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
    const isReachable = world.reachable(this.ip, this.follows)
    const upstream = isReachable ? world.server(this.follows).redis : undefined
    if (
      this.link &&
      (now - this.link.lastContactAt > REPL_TIMEOUT_MS || (isReachable && upstream?.run !== this.link.run))
    )
      this.link = undefined
    if (!upstream?.answers(now) || upstream.loading(now) || !canLogIn(this, upstream)) {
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

  report(now: number): RedisReport {
    const { data } = this
    return {
      role: this.role,
      diskOk: true,
      ...(this.follows === undefined ? {} : { follows: this.follows }),
      linkUp: this.link !== undefined,
      everLinked: this.role === 'replica' && this.everLinked,
      loading: this.loading(now),
      ...(this.syncedAt === undefined ? {} : { syncing: 50 }),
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
      servers: data.servers,
    }
  }
}
