import type { Redis } from 'ioredis'
import type { Clock } from '../../base/platform/clock.ts'
import { FINGERPRINT_PATTERN } from '../../base/text/net/fingerprint.ts'
import type { MemoryBreakdown, ServerReport } from '../../protocol/cluster/server-report.ts'
import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import { resolveLimits } from '../../protocol/values/limits.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { readStreamLeadMs } from '../../store/read/store-clock.ts'
import { callStoreFunction } from '../redis/admin-connections.ts'
import { collectReports } from './decide/cluster-facts.ts'
import type { ControlDecisionInput } from './decide/types.ts'
import { parseRedisMemoryUsage, StreamRetention, StreamSizeEstimator } from './stream-retention.ts'

/**
 * Returns the pins published to agents, as `<address> <fingerprint> ...`. Agents use only TLS with a pinned
 * server, so it is listed once its Redis and Sentinel both offer TLS. An unreachable server keeps its pin.
 */
export function formatCertificatePins(view: ControlDecisionInput): string {
  const { mine } = view
  const reports = collectReports(view)
  const published = mine.redis?.certificates?.split(' ') ?? []
  const previousPin = (ip: string) =>
    published.indexOf(ip) < 0 ? undefined : published[published.indexOf(ip) + 1]
  return (mine.desired?.order ?? [mine.ip])
    .flatMap((ip) => {
      const report = reports.get(ip)
      const fingerprint = report ? getPublishablePin(report) : previousPin(ip)
      return fingerprint === undefined ? [] : [`${ip} ${fingerprint}`]
    })
    .join(' ')
}

const getPublishablePin = ({ fingerprint }: ServerReport): string | undefined =>
  FINGERPRINT_PATTERN.test(fingerprint) ? fingerprint : undefined

/** A longer pause between runs means that this server was not the master, so its state is stale. */
const STALE_AFTER_MS = 5000
/** Stream nodes sampled to estimate a stream's size, which takes 1 ms. */
const MEMORY_USAGE_SAMPLES = 1000

const STREAMS = ['log', 'stats'] as const

/** The master's once-a-second maintenance: publishes the effective limits and adapts stream retention. */
export class LimitsAndRetentionUpdater {
  private readonly clock: Clock
  private readonly retention = new StreamRetention()
  private readonly sizes = { log: new StreamSizeEstimator(), stats: new StreamSizeEstimator() }
  private lastRunAt = Number.NEGATIVE_INFINITY
  /** Like `lastRunAt`, by the wall clock. A step invalidates the estimates of the sizes. */
  private lastRunTime = 0
  private lastUsage: MemoryBreakdown | undefined

  constructor(clock: Clock) {
    this.clock = clock
  }

  get memoryUsage(): MemoryBreakdown | undefined {
    return this.clock.monotonicNow() - this.lastRunAt < STALE_AFTER_MS ? this.lastUsage : undefined
  }

  /**
   * @param staged true while a staged backup temporarily doubles the store, which must not cause trimming
   * @returns the cutoff times for the log and the statistics, in Unix milliseconds
   */
  async run(redis: Redis, prefix: string, staged: boolean): Promise<{ log: number; stats: number }> {
    const keys = buildStoreKeys(prefix)
    const limits = resolveLimits(await redis.hgetall(keys.limits))
    const { fairBytesPerSecond: fair, isThrottling, rowQuotaBytes, unaccepted } = this.retention
    const capBytes = (quota = Number.POSITIVE_INFINITY) => Math.min(limits.mebibytes * 2 ** 20, quota)
    const { rows, tables, changes } = limits
    const effective = {
      rows,
      tables,
      bytes: capBytes(rowQuotaBytes),
      changes,
      hosts: limits.hosts,
      arrivals: limits['new-hosts'],
      ...(fair === undefined ? {} : { fair, ...(isThrottling ? { pace: fair } : {}) }),
      ...(unaccepted && {
        unacceptedbytes: capBytes(unaccepted.rowQuotaBytes),
        unacceptedfair: unaccepted.fairBytesPerSecond,
        shared: unaccepted.sharedBytes,
      }),
    }
    const text = Object.entries(effective).map(([name, amount]) => `${name}=${Math.floor(amount)}`)
    const [memory, settings, firstEntries, leads, reply] = await Promise.all([
      redis.info('memory'),
      redis.config('GET', 'maxmemory-clients', 'repl-backlog-size') as Promise<string[]>,
      Promise.all(STREAMS.map((name) => redis.xrange(keys[name], '-', '+', 'COUNT', 1))),
      Promise.all(STREAMS.map((name) => readStreamLeadMs({ redis, keys }, name))),
      callStoreFunction(redis, 'netq_tend', text.join(' ')) as Promise<string[]>,
    ])
    const now = this.clock.now()
    const dataMemory = parseRedisMemoryUsage(memory, settings)
    const oldest = firstEntries.map(([entry], i) =>
      entry ? Math.min(now, parseEntryTime(entry[0]) - leads[i]!) : now,
    )
    const pauseMs = Math.max(this.clock.monotonicNow() - this.lastRunAt, Math.abs(now - this.lastRunTime))
    const isContinuous = pauseMs < STALE_AFTER_MS
    this.lastRunTime = now
    for (const [i, name] of STREAMS.entries()) {
      if (isContinuous) this.sizes[name].add(Number(reply[i]), now)
      else {
        const streamBytes = await redis.call('MEMORY', 'USAGE', keys[name], 'SAMPLES', MEMORY_USAGE_SAMPLES)
        this.sizes[name].begin(oldest[i]!, Number(streamBytes ?? 0), now)
      }
    }
    const [log, stats] = STREAMS.map((name, i) => ({
      bytes: this.sizes[name].bytesSince(oldest[i]!),
      oldest: oldest[i]!,
    }))
    const usage = {
      log: log!,
      stats: stats!,
      hosts: Number(reply[2]),
      unacceptedHosts: Number(reply[3] ?? 0),
    }
    const taken = staged ? 0 : dataMemory.taken
    const minLogRetentionMs = limits['log-minutes'] * 60_000
    const cutoffs = this.retention.adapt({ ...dataMemory, ...usage, taken, minLogRetentionMs }, now)
    this.lastRunAt = this.clock.monotonicNow()
    this.lastUsage = { ...dataMemory, log: Math.round(log!.bytes), stats: Math.round(stats!.bytes) }
    return cutoffs
  }
}
