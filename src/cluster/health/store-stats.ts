import { isRecent } from '../../protocol/core/recency.ts'
import { listGivenUp } from '../../protocol/given-up-tables.ts'
import { PER_HOST_QUOTA_CODES, QUOTA_VIOLATION_TTL_MS } from '../../protocol/messages/quota-reasons.ts'
import type { AgentRecord, StoreHealth } from '../../protocol/read-model.ts'
import { PENDING_AGENT_ACTIVE_MS } from '../../settings/enrollment/schema.ts'
import { parseStoredRole } from '../../store/client/keys.ts'
import {
  createReaderConnection,
  type LocalRedisConnection,
  type LocalRedisOptions,
  type StoreHandle,
} from '../../store/client/local-connection.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { getTableTitle, publicTables } from '../../tables/index.ts'
import type { StoreStats } from './types.ts'

/** `deadlineMs` bounds a whole read, which consists of several commands. */
const TIMEOUTS = { connectMs: 300, commandMs: 500, deadlineMs: 900 }
/** Concurrent and frequent requests share one read. */
const CACHE_TTL_MS = 1000
const STATUS_LABELS = { Fresh: 'fresh', Waiting: 'waiting', Rotten: 'rotten' } as const

/** Classifies an agent; see network/state/agent-liveness.ts. */
export type AgentStatusResolver = (
  agent: AgentRecord,
  health: StoreHealth,
  now: number,
) => { readonly status: 'Fresh' | 'Waiting' | 'Rotten' }

/**
 * Reads statistics from the local store on demand, connecting at first use. Every read settles within a
 * second, whatever state Redis is in.
 */
export class StoreStatsReader {
  private readonly connection: LocalRedisConnection
  private readonly secrets: LocalRedisOptions['secrets']
  private readonly resolveStatus: AgentStatusResolver
  private readonly deadlineMs: number
  private inFlight: Promise<StoreStats> | undefined
  private cached: { stats: StoreStats; at: number } | undefined
  private cachedRoleSince: { key: string; since: number } | undefined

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

  /** Rejects if Redis does not respond. */
  async readStats(): Promise<StoreStats> {
    if (this.cached && performance.now() - this.cached.at < CACHE_TTL_MS) return this.cached.stats
    this.inFlight ??= this.read((store) => readStoreStats(store, this.resolveStatus))
      .then((stats) => {
        this.cached = { stats, at: performance.now() }
        return stats
      })
      .finally(() => {
        this.inFlight = undefined
      })
    return this.inFlight
  }

  /**
   * Returns when `ip` assumed this role, in Unix milliseconds, or undefined if the store does not know or
   * does not respond. Cached per role and epoch.
   */
  async readRoleSince(ip: string, role: string, epoch: number): Promise<number | undefined> {
    const key = `${this.secrets().prefix} ${ip} ${role} ${epoch}`
    if (this.cachedRoleSince?.key === key) return this.cachedRoleSince.since
    try {
      const text = await this.read(({ redis, keys }) => redis.hget(keys.roles, ip))
      const stored = parseStoredRole(text ?? '')
      if (stored.role !== role) return undefined
      this.cachedRoleSince = { key, since: stored.since }
      return stored.since
    } catch {
      return undefined
    }
  }

  close(): void {
    this.connection.close()
  }

  /** Rejects at the deadline. Any failure drops the connection, which may be hung. */
  private async read<T>(query: (store: StoreHandle) => Promise<T>): Promise<T> {
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<never>((_, reject) => {
      const ms = this.deadlineMs
      timer = setTimeout(() => reject(new Error(`Redis did not respond within ${ms} ms`)), ms)
    })
    try {
      return await Promise.race([this.connection.read(query), timeout])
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
    const status = STATUS_LABELS[resolveStatus(agent, health, now).status]
    agents[status] += 1
    if (status === 'fresh' && agent.seen >= masterSince) reporting += 1
  }
  // Any client can report this value, so an invalid number must not corrupt the sum.
  const spooled = records.map(({ info }) => info.spooledBatches).map((n) => (n >= 0 && n < 1e12 ? n : 0))
  const backlogs = records.flatMap(({ info }) => info.unacknowledgedBatches ?? [])
  const isBacklogKnown = backlogs.length > 0 || records.length === 0
  return {
    memoryUsedBytes: info.number('used_memory'),
    memoryMaxBytes: info.number('maxmemory'),
    logEntries,
    agents,
    reporting,
    unreadable: countUnreadable(records),
    pendingApproval: asking.filter(({ asked }) => isRecent(asked, now, PENDING_AGENT_ACTIVE_MS)).length,
    limited: countLimited(records, now),
    hellosRefused: health.late?.refused ?? 0,
    spooledSum: sumCounts(spooled),
    spooledMax: findMaxCount(spooled),
    unacknowledged: isBacklogKnown ? { sum: sumCounts(backlogs), max: findMaxCount(backlogs) } : undefined,
    backlogUnknown: records.length - backlogs.length,
  }
}

const sumCounts = (counts: readonly number[]): number => counts.reduce((sum, n) => sum + n, 0)
const findMaxCount = (counts: readonly number[]): number => counts.reduce((max, n) => Math.max(max, n), 0)

/** Includes every host limit, even at zero, so that alerts can be defined in advance. */
function countLimited(agents: readonly AgentRecord[], now: number): Record<string, number> {
  const counts: Record<string, number> = Object.fromEntries(PER_HOST_QUOTA_CODES.map((code) => [code, 0]))
  for (const agent of agents) {
    const { limited } = agent
    const limit =
      limited && isRecent(limited.last, now, QUOTA_VIOLATION_TTL_MS) ? limited : listGivenUp(agent)[0]
    if (limit) counts[limit.limitation.code]! += 1
  }
  return counts
}

/** Includes every user-visible table, even at zero, so that alerts can be defined in advance. */
function countUnreadable(agents: readonly AgentRecord[]): Record<string, number> {
  const counts: Record<string, number> = Object.fromEntries(
    publicTables.map(({ name }) => [getTableTitle(name), 0]),
  )
  for (const { info } of agents) {
    for (const table of Object.keys(info.unreadable ?? {})) {
      const name = Object.hasOwn(counts, table) ? table : 'other'
      counts[name] = (counts[name] ?? 0) + 1
    }
  }
  return counts
}
