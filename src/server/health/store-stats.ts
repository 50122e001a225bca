import { LIMIT_ACTIVE_MS, PER_HOST_QUOTA_CODES } from '../../model/messages/quota-reasons.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { PENDING_AGENT_ACTIVE_MS } from '../../model/settings/enrollment.ts'
import { RedisInfo } from '../../store/client/info.ts'
import { parseStoredRole } from '../../store/client/keys.ts'
import {
  createReaderConnection,
  type LocalRedisConnection,
  type LocalRedisOptions,
  type StoreHandle,
} from '../../store/client/local-connection.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { getTableTitle, tables } from '../../tables/index.ts'
import type { StoreStats } from './types.ts'

/** How long the store is waited for, in milliseconds: to connect, for a command, and for all of an answer. */
const TIMEOUTS = { connectMs: 300, commandMs: 500, deadlineMs: 900 }
/** What was read is good for this long, in milliseconds: many who ask at once cost one reading. */
const CACHE_TTL_MS = 1000

/** What to call an agent: see query/core/agent-liveness.ts. */
export type AgentStatusResolver = (
  agent: AgentRecord,
  health: StoreHealth,
  now: number,
) => { readonly status: 'Fresh' | 'Waiting' | 'Rotten' }

/**
 * Reads the local store when somebody asks and never else: it connects at the first question. Every question
 * ends within a second, whatever Redis does.
 */
export class StoreStatsReader {
  private readonly connection: LocalRedisConnection
  private readonly secrets: LocalRedisOptions['secrets']
  private readonly resolveStatus: AgentStatusResolver
  private readonly deadlineMs: number
  private inFlight: Promise<StoreStats> | undefined
  private cached: { readStats: StoreStats; at: number } | undefined
  private cachedRoleSince: { key: string; readRoleSince: number } | undefined

  constructor(
    { paths, secrets }: Pick<LocalRedisOptions, 'paths' | 'secrets'>,
    resolveStatus: AgentStatusResolver,
    { deadlineMs, ...timeouts } = TIMEOUTS,
  ) {
    this.connection = createReaderConnection({ paths, secrets, ...timeouts })
    this.deadlineMs = deadlineMs
    this.secrets = secrets
    this.resolveStatus = resolveStatus
  }

  /** Rejects with a sentence if Redis does not answer. */
  async readStats(): Promise<StoreStats> {
    if (this.cached && performance.now() - this.cached.at < CACHE_TTL_MS) return this.cached.readStats
    this.inFlight ??= this.withDeadline(
      this.connection.read((opened) => readStoreStats(opened, this.resolveStatus)),
    )
      .then((figures) => {
        this.cached = { readStats: figures, at: performance.now() }
        return figures
      })
      .finally(() => {
        this.inFlight = undefined
      })
    return this.inFlight
  }

  /**
   * When the server `ip` took this role, ms since the epoch; undefined while the store does not know it or
   * does not answer. It is read once in a role and epoch.
   */
  async readRoleSince(ip: string, role: string, epoch: number): Promise<number | undefined> {
    const key = `${this.secrets().prefix} ${ip} ${role} ${epoch}`
    if (this.cachedRoleSince?.key === key) return this.cachedRoleSince.readRoleSince
    try {
      const text = await this.withDeadline(
        this.connection.read(({ redis, keys }) => redis.hget(keys.roles, ip)),
      )
      const stored = parseStoredRole(text ?? '')
      if (stored.role !== role) return undefined
      this.cachedRoleSince = { key, readRoleSince: stored.since }
      return stored.since
    } catch {
      return undefined
    }
  }

  close(): void {
    this.connection.close()
  }

  /** The result, or a rejection at the deadline; a connection on which nothing comes is then given up. */
  private async withDeadline<T>(promise: Promise<T>): Promise<T> {
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<never>((_, reject) => {
      const ms = this.deadlineMs
      timer = setTimeout(() => reject(new Error(`Redis did not respond within ${ms} ms`)), ms)
    })
    try {
      return await Promise.race([promise, timeout])
    } catch (error) {
      this.connection.drop()
      throw error
    } finally {
      clearTimeout(timer)
    }
  }
}

async function readStoreStats(opened: StoreHandle, resolveStatus: AgentStatusResolver): Promise<StoreStats> {
  const { redis, keys } = opened
  const reader = new LocalStoreReader({ get: async () => opened })
  const [memory, logEntries, roles] = await Promise.all([
    redis.info('memory'),
    redis.xlen(keys.log),
    redis.hvals(keys.roles),
  ])
  const info = new RedisInfo(memory)
  const health = await reader.health()
  const [records, asking] = await Promise.all([reader.agents(), reader.asking()])
  const now = Date.now()
  const agents = { fresh: 0, waiting: 0, rotten: 0 }
  const masterSince = roles.map(parseStoredRole).find(({ role }) => role === 'master')?.since ?? 0
  let reporting = 0
  for (const agent of records) {
    const status = toStatusLabel(resolveStatus(agent, health, now).status)
    agents[status] += 1
    if (status === 'fresh' && agent.seen >= masterSince) reporting += 1
  }
  // Anybody on the network can say this of an agent: a number that is none must not spoil the sum.
  const spooled = records.map(({ info }) => info.spooledBatches).map((n) => (n >= 0 && n < 1e12 ? n : 0))
  return {
    memoryUsedBytes: info.number('used_memory'),
    memoryMaxBytes: info.number('maxmemory'),
    logEntries,
    agents,
    reporting,
    unreadable: countUnreadable(records),
    pendingApproval: asking.filter(({ asked }) => now - asked < PENDING_AGENT_ACTIVE_MS).length,
    limited: countLimited(records, now),
    hellosRefused: health.late?.refused ?? 0,
    spooledSum: spooled.reduce((sum, n) => sum + n, 0),
    spooledMax: spooled.reduce((max, n) => Math.max(max, n), 0),
  }
}

function toStatusLabel(status: 'Fresh' | 'Waiting' | 'Rotten'): keyof StoreStats['agents'] {
  return status === 'Fresh' ? 'fresh' : status === 'Waiting' ? 'waiting' : 'rotten'
}

/** Every limit of a host is there, so that an alert on one is possible before it happens. */
function countLimited(agents: readonly AgentRecord[], now: number): Record<string, number> {
  const counts: Record<string, number> = Object.fromEntries(PER_HOST_QUOTA_CODES.map((code) => [code, 0]))
  for (const { limited } of agents)
    if (limited && now - limited.last < LIMIT_ACTIVE_MS) counts[limited.limitation.code]! += 1
  return counts
}

/**
 * Every table that operators know is there, so that an alert on one of them is possible before it happens.
 */
function countUnreadable(agents: readonly AgentRecord[]): Record<string, number> {
  const counts: Record<string, number> = Object.fromEntries(
    tables.map(({ name }) => [getTableTitle(name), 0]),
  )
  for (const { info } of agents) {
    for (const table of Object.keys(info.unreadable ?? {})) {
      const name = Object.hasOwn(counts, table) ? table : 'other'
      counts[name] = (counts[name] ?? 0) + 1
    }
  }
  return counts
}
