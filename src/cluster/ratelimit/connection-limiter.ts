import type { Redis } from 'ioredis'
import { ChangeSignal } from '../../base/platform/daemon/trigger.ts'
import type { Logger } from '../../base/platform/log.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import {
  type ConnectionStats,
  REDIS_PROCESS_NAMES,
  type RedisProcess,
} from '../../protocol/cluster/connection-stats.ts'
import { isAnonymousOrAgent, listClients, type RedisClientInfo } from '../../store/client/client-list.ts'
import { RedisConnectError } from '../../store/client/connection.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import type { AdminConnections } from '../redis/admin-connections.ts'
import { MAX_REDIS_CONNECTIONS } from '../redis/config.ts'
import { type ExcessClients, groupBySubnet, selectExcessClients } from '../redis/excess-clients.ts'
import { killTopClientSockets } from '../redis/ports-and-sockets.ts'
import { OverloadDetector } from './overload-detector.ts'

/** The interval while a program is under load. The client list is read only above the eviction threshold. */
const LOADED_INTERVAL_MS = 250
/** A program is under load beyond any of these. An idle one responds in 2 ms. */
const LOAD_THRESHOLDS = { capacityFraction: 0.1, responseMs: 50, receivedBytesPerSecond: 250_000 }
/** Fraction of the connection or client memory limit above which the largest holders lose connections. */
const EVICTION_THRESHOLD = 0.5
/** Each CLIENT KILL scans all clients; a batch of this size blocks Redis for only a few milliseconds. */
const KILL_BATCH_SIZE = 100
/** Minimum time between attempts to free connections through the kernel. */
const KERNEL_KILL_INTERVAL_MS = 1000
/** Time for which a refused connection stays in the server's status. */
const REFUSAL_REPORT_MS = 20_000
/** Minimum time between log lines about an ongoing overload. */
const LOG_INTERVAL_MS = 60_000

const ALL_PROGRAMS = Object.keys(REDIS_PROCESS_NAMES) as RedisProcess[]

/**
 * Keeps connection capacity available in the local Redis and Sentinel. Neither has a per-address limit, and
 * their idle timeout does not close blocked or trickling clients. So while capacity is scarce, and only then,
 * the addresses with the most connections lose some. It sleeps until the control loop's reads show a load.
 */
export class ConnectionLimiter {
  private readonly local: AdminConnections
  private readonly log: Logger
  private readonly states = { redis: new ProgramState(), sentinel: new ProgramState() }
  /** Fires when a program may be under load. */
  readonly loaded = new ChangeSignal()
  private readonly maxConnections: number
  private readonly countAgents: () => ReadonlyMap<string, number>

  /** @param countAgents returns the number of enrolled agents by source address */
  constructor(
    local: AdminConnections,
    log: Logger,
    maxConnections = MAX_REDIS_CONNECTIONS,
    countAgents: () => ReadonlyMap<string, number> = () => new Map(),
  ) {
    this.countAgents = countAgents
    this.maxConnections = maxConnections
    this.local = local
    this.log = log
  }

  /** Takes a reply to the control loop's INFO; undefined if the program has given none. */
  observe(program: RedisProcess, info: RedisInfo | undefined, responseMs: number): void {
    if (info) this.recordStats(program, info)
    const isSlow = !info || responseMs > LOAD_THRESHOLDS.responseMs
    if (isSlow || this.states[program].isUnderLoad) this.loaded.notify()
  }

  /** Checks Redis and Sentinel once. @returns the delay until the next poll, in milliseconds */
  async poll(): Promise<number> {
    let isUnderLoad = false
    for (const program of ALL_PROGRAMS) {
      const state = this.states[program]
      const startedAt = performance.now()
      const isRead = await this.limitConnections(program)
      state.overload.responseMs = performance.now() - startedAt
      isUnderLoad ||= state.overload.responseMs > LOAD_THRESHOLDS.responseMs || (isRead && state.isUnderLoad)
    }
    return isUnderLoad ? LOADED_INTERVAL_MS : Infinity
  }

  /** Returns false if the program is stopped or does not respond, which the control loop handles. */
  private async limitConnections(program: RedisProcess): Promise<boolean> {
    let connection: Redis
    try {
      connection = await this.local[program]()
    } catch (error) {
      await this.killViaKernel(program, error).catch(() => {})
      return false
    }
    try {
      await this.enforceLimits(program, connection)
      return true
    } catch {
      return false
    }
  }

  /** The program that recently refused connections at its limit, if any. */
  get refusingProgram(): RedisProcess | undefined {
    return ALL_PROGRAMS.find(
      (program) => performance.now() - this.states[program].refusedAt < REFUSAL_REPORT_MS,
    )
  }

  /** Programs that responded slowly to the last poll. */
  get slowPrograms(): readonly RedisProcess[] {
    return ALL_PROGRAMS.filter((program) => this.states[program].overload.isOverloaded)
  }

  get stats(): Partial<Record<RedisProcess, ConnectionStats>> {
    return Object.fromEntries(
      ALL_PROGRAMS.flatMap((program) => {
        const { stats } = this.states[program]
        return stats ? [[program, stats]] : []
      }),
    )
  }

  /**
   * Frees connections when even the admin cannot connect, as after a cts-auth restart while one host holds
   * them all; Redis reserves none. Skipped for a stopped program, because each attempt spawns a process.
   */
  private async killViaKernel(program: RedisProcess, error: unknown): Promise<void> {
    if (error instanceof RedisConnectError && error.isNotRunning) return
    const state = this.states[program]
    if (performance.now() - state.kernelKillAt < KERNEL_KILL_INTERVAL_MS) return
    state.kernelKillAt = performance.now()
    const threshold = EVICTION_THRESHOLD * this.maxConnections
    const killed = await killTopClientSockets(program, this.local.boundAddress, threshold)
    if (!killed) return
    this.log.warning(
      `${killed.ip} exhausted the connection limit of the local ${REDIS_PROCESS_NAMES[program]}; closed its ${killed.connectionCount} connections at the kernel level`,
    )
  }

  /** @param bytesMax the limit of the clients' memory, which only Redis has and INFO does not report */
  private recordStats(program: RedisProcess, info: RedisInfo, bytesMax?: number): ConnectionStats {
    const state = this.states[program]
    const previous = state.stats
    const memoryLimit = bytesMax ?? previous?.bytesMax
    state.overload.recordTraffic(info.number('total_net_input_bytes'), info.number('master_repl_offset'))
    const stats = {
      connections: info.number('connected_clients'),
      connectionsMax: info.number('maxclients'),
      ...(memoryLimit !== undefined && { bytes: info.number('mem_clients_normal'), bytesMax: memoryLimit }),
      refused: info.number('rejected_connections'),
      evicted: info.number('evicted_clients'),
      ended: previous?.ended ?? 0,
    }
    state.stats = stats
    // A counter that decreased means that the program restarted.
    if (previous && stats.refused > previous.refused) this.onRefused(program, stats)
    if (previous && stats.evicted > previous.evicted)
      this.onEvicted(program, stats.evicted - previous.evicted)
    return stats
  }

  private async enforceLimits(program: RedisProcess, connection: Redis): Promise<void> {
    const state = this.states[program]
    const { info, maxBytes } = await readConnectionInfo(program, connection)
    const stats = this.recordStats(program, info, maxBytes)
    const { connections, connectionsMax, bytes = 0, bytesMax = 0 } = stats
    const hasTooMany = connections > EVICTION_THRESHOLD * connectionsMax
    const usesTooMuchMemory = bytesMax > 0 && bytes > EVICTION_THRESHOLD * bytesMax
    if (!hasTooMany && !usesTooMuchMemory) return this.logRecovery(program)
    // A peer's replica and Sentinel log in as they connect, and the newest connections are closed last.
    const clients = (await listClients(connection)).filter(isAnonymousOrAgent)
    const closable = groupBySubnet(clients, this.countAgents())
    // The other clients are never closed, so they reduce the capacity.
    const capacity = Math.max(0, EVICTION_THRESHOLD * connectionsMax - (connections - closable.length))
    const excess = hasTooMany
      ? selectExcessClients(closable, capacity, () => 1, byLongestIdle)
      : selectExcessClients(closable, EVICTION_THRESHOLD * bytesMax, ({ bytes }) => bytes, byLargest)
    if (excess.length === 0) return
    this.logOverload(program, connections, excess)
    await killClients(connection, excess)
    const killedCount = excess.reduce((sum, entry) => sum + entry.toKill.length, 0)
    state.stats = { ...stats, ended: stats.ended + killedCount }
    state.killedSinceRecovery += killedCount
  }

  private onRefused(program: RedisProcess, { connectionsMax }: ConnectionStats): void {
    const state = this.states[program]
    if (this.refusingProgram !== program)
      this.log.error(
        `the local ${REDIS_PROCESS_NAMES[program]} is refusing connections: the limit of ${connectionsMax} is reached`,
      )
    state.refusedAt = performance.now()
  }

  private onEvicted(program: RedisProcess, evictedCount: number): void {
    this.log.warning(
      `the local ${REDIS_PROCESS_NAMES[program]} evicted ${pluralize(evictedCount, 'connection')}: the client memory limit was exceeded`,
    )
  }

  private logOverload(program: RedisProcess, connections: number, excess: readonly ExcessClients[]): void {
    const state = this.states[program]
    if (performance.now() - state.loggedAt < LOG_INTERVAL_MS) return
    state.loggedAt = performance.now()
    const largestFirst = excess.toSorted((a, b) => b.connectionCount - a.connectionCount)
    const { ip, connectionCount, toKill } = largestFirst[0]!
    this.log.warning(
      `${ip} holds ${connectionCount} of ${pluralize(connections, 'connection')} to the local ${REDIS_PROCESS_NAMES[program]}; closing ${toKill.length} of them and any further excess connections, to reserve capacity for other clients`,
    )
  }

  private logRecovery(program: RedisProcess): void {
    const state = this.states[program]
    if (state.killedSinceRecovery === 0 || performance.now() - state.loggedAt < LOG_INTERVAL_MS) return
    this.log.info(
      `connection load on the local ${REDIS_PROCESS_NAMES[program]} is back to normal; closed ${pluralize(state.killedSinceRecovery, 'connection')} in total`,
    )
    state.killedSinceRecovery = 0
  }
}

class ProgramState {
  stats: ConnectionStats | undefined
  readonly overload = new OverloadDetector()
  kernelKillAt = Number.NEGATIVE_INFINITY
  refusedAt = Number.NEGATIVE_INFINITY
  loggedAt = Number.NEGATIVE_INFINITY
  killedSinceRecovery = 0

  get isUnderLoad(): boolean {
    const { capacityFraction, receivedBytesPerSecond } = LOAD_THRESHOLDS
    const { connections = 0, connectionsMax = Infinity, bytes = 0, bytesMax } = this.stats ?? {}
    return (
      connections > capacityFraction * connectionsMax ||
      bytes > capacityFraction * (bytesMax || Infinity) ||
      this.overload.receivedBytesPerSecond > receivedBytesPerSecond
    )
  }
}

async function readConnectionInfo(
  program: RedisProcess,
  connection: Redis,
): Promise<{ readonly info: RedisInfo; readonly maxBytes: number | undefined }> {
  const pipeline = connection.pipeline()
  pipeline.info('clients', 'stats', ...(program === 'redis' ? ['memory', 'replication'] : []))
  if (program === 'redis') pipeline.config('GET', 'maxmemory-clients')
  const replies = ((await pipeline.exec()) ?? []).map(([error, value]) => {
    if (error) throw error
    return value
  })
  const [, maxBytes] = (program === 'redis' ? replies.at(-1) : []) as string[]
  return { info: new RedisInfo(replies[0]), maxBytes: maxBytes === undefined ? undefined : Number(maxBytes) }
}

async function killClients(connection: Redis, excess: readonly ExcessClients[]): Promise<void> {
  const clients = excess.flatMap(({ toKill }) => toKill)
  for (let i = 0; i < clients.length; i += KILL_BATCH_SIZE) {
    const pipeline = connection.pipeline()
    for (const { id } of clients.slice(i, i + KILL_BATCH_SIZE)) pipeline.call('CLIENT', 'KILL', 'ID', id)
    await pipeline.exec()
  }
}

const byLongestIdle = (a: RedisClientInfo, b: RedisClientInfo) => b.idleSeconds - a.idleSeconds
const byLargest = (a: RedisClientInfo, b: RedisClientInfo) => b.bytes - a.bytes
