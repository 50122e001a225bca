import { LIMIT_ACTIVE_MS, PER_HOST_QUOTA_CODES } from '../../model/messages/quota-reasons.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { PENDING_AGENT_ACTIVE_MS } from '../../model/settings/enrollment.ts'
import { RedisInfo } from '../../store/client/info.ts'
import {
  createReaderConnection,
  type LocalRedisConnection,
  type LocalRedisOptions,
  type StoreHandle,
} from '../../store/client/local-connection.ts'
import { parseStoredRole } from '../../store/client/role.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { getTableTitle, tables } from '../../tables/index.ts'
import type { Figures } from './types.ts'

/** How long the store is waited for, in milliseconds: to connect, for a command, and for all of an answer. */
const LIMITS = { connectMs: 300, commandMs: 500, deadlineMs: 900 }
/** What was read is good for this long, in milliseconds: many who ask at once cost one reading. */
const KEEP_MS = 1000

/** What to call an agent: see query/core/agent-liveness.ts. */
export type StatusOf = (
  agent: AgentRecord,
  health: StoreHealth,
  now: number,
) => { readonly status: 'Fresh' | 'Waiting' | 'Rotten' }

/**
 * Reads the local store when somebody asks and never else: it connects at the first question. Every question
 * ends within a second, whatever Redis does.
 */
export class HealthStore {
  private readonly own: LocalRedisConnection
  private readonly secrets: LocalRedisOptions['secrets']
  private readonly statusOf: StatusOf
  private readonly deadlineMs: number
  private reading: Promise<Figures> | undefined
  private read: { figures: Figures; at: number } | undefined
  private took: { key: string; since: number } | undefined

  constructor(
    { paths, secrets }: Pick<LocalRedisOptions, 'paths' | 'secrets'>,
    statusOf: StatusOf,
    { deadlineMs, ...limits } = LIMITS,
  ) {
    this.own = createReaderConnection({ paths, secrets, ...limits })
    this.deadlineMs = deadlineMs
    this.secrets = secrets
    this.statusOf = statusOf
  }

  /** Rejects with a sentence if Redis does not answer. */
  async figures(): Promise<Figures> {
    if (this.read && performance.now() - this.read.at < KEEP_MS) return this.read.figures
    this.reading ??= this.inTime(this.own.read((opened) => readFigures(opened, this.statusOf)))
      .then((figures) => {
        this.read = { figures, at: performance.now() }
        return figures
      })
      .finally(() => {
        this.reading = undefined
      })
    return this.reading
  }

  /**
   * When the server `ip` took this role, ms since the epoch; undefined while the store does not know it or
   * does not answer. It is read once in a role and epoch.
   */
  async since(ip: string, role: string, epoch: number): Promise<number | undefined> {
    const key = `${this.secrets().prefix} ${ip} ${role} ${epoch}`
    if (this.took?.key === key) return this.took.since
    try {
      const text = await this.inTime(this.own.read(({ redis, keys }) => redis.hget(keys.roles, ip)))
      const known = parseStoredRole(text ?? '')
      if (known.role !== role) return undefined
      this.took = { key, since: known.since }
      return known.since
    } catch {
      return undefined
    }
  }

  close(): void {
    this.own.close()
  }

  /** The result, or a rejection at the deadline; a connection on which nothing comes is then given up. */
  private async inTime<T>(question: Promise<T>): Promise<T> {
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<never>((_, reject) => {
      const ms = this.deadlineMs
      timer = setTimeout(() => reject(new Error(`Redis did not answer in ${ms} ms`)), ms)
    })
    try {
      return await Promise.race([question, late])
    } catch (error) {
      this.own.drop()
      throw error
    } finally {
      clearTimeout(timer)
    }
  }
}

async function readFigures(opened: StoreHandle, statusOf: StatusOf): Promise<Figures> {
  const { redis, keys } = opened
  const reader = new LocalStoreReader({ get: async () => opened })
  const [memory, logEntries, roles] = await Promise.all([
    redis.info('memory'),
    redis.xlen(keys.log),
    redis.hvals(keys.roles),
  ])
  const info = new RedisInfo(memory)
  const health = await reader.health()
  const [known, asking] = await Promise.all([reader.agents(), reader.asking()])
  const now = Date.now()
  const agents = { fresh: 0, waiting: 0, rotten: 0 }
  const masterSince = roles.map(parseStoredRole).find(({ role }) => role === 'master')?.since ?? 0
  let reporting = 0
  for (const agent of known) {
    const status = countedAs(statusOf(agent, health, now).status)
    agents[status] += 1
    if (status === 'fresh' && agent.seen >= masterSince) reporting += 1
  }
  // Anybody on the network can say this of an agent: a number that is none must not spoil the sum.
  const spooled = known.map(({ info }) => info.spooledBatches).map((n) => (n >= 0 && n < 1e12 ? n : 0))
  return {
    memoryUsedBytes: info.number('used_memory'),
    memoryMaxBytes: info.number('maxmemory'),
    logEntries,
    agents,
    reporting,
    unreadable: unreadableIn(known),
    asking: asking.filter(({ asked }) => now - asked < PENDING_AGENT_ACTIVE_MS).length,
    limited: limitedIn(known, now),
    hellosRefused: health.late?.refused ?? 0,
    spooledSum: spooled.reduce((sum, n) => sum + n, 0),
    spooledMax: spooled.reduce((max, n) => Math.max(max, n), 0),
  }
}

function countedAs(status: 'Fresh' | 'Waiting' | 'Rotten'): keyof Figures['agents'] {
  return status === 'Fresh' ? 'fresh' : status === 'Waiting' ? 'waiting' : 'rotten'
}

/** Every limit of a host is there, so that an alert on one is possible before it happens. */
function limitedIn(agents: readonly AgentRecord[], now: number): Record<string, number> {
  const counts: Record<string, number> = Object.fromEntries(PER_HOST_QUOTA_CODES.map((code) => [code, 0]))
  for (const { limited } of agents)
    if (limited && now - limited.last < LIMIT_ACTIVE_MS) counts[limited.limitation.code]! += 1
  return counts
}

/**
 * Every table that operators know is there, so that an alert on one of them is possible before it happens.
 */
function unreadableIn(agents: readonly AgentRecord[]): Record<string, number> {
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
