import { setTimeout as delay } from 'node:timers/promises'
import { Redis } from 'ioredis'

/** The same rate as each agent in the failover benchmark. */
const WRITES_PER_SECOND = 60
/** Time allowed for writes in flight at the end. */
const DRAIN_TIMEOUT_MS = 10_000
/**
 * With its defaults, ioredis waits for a silent master until TCP gives up. These options make it follow
 * Sentinel's announcement, and skip the silent Sentinel quickly.
 */
const SILENT_MASTER_OPTIONS = {
  failoverDetector: true,
  connectTimeout: 300,
  sentinelCommandTimeout: 300,
  disconnectTimeout: 0,
}

/**
 * A typical application: numbered writes at a fixed rate through ioredis in Sentinel mode with its defaults.
 * A write counts as acknowledged when its promise resolves; failed writes are not retried.
 */
export class StockWriter {
  readonly acknowledged = new Set<string>()
  /** Acknowledgment times, in milliseconds since the epoch. */
  readonly times: number[] = []
  private readonly name: string
  private readonly sentinels: { host: string; port: number }[]
  private readonly isTuned: boolean
  private readonly timer: NodeJS.Timeout
  private readonly startedAt = Date.now()
  private redis: Redis
  private made = 0
  private inFlight = 0

  /** @param isTuned adds SILENT_MASTER_OPTIONS */
  constructor(name: string, sentinels: { host: string; port: number }[], isTuned: boolean) {
    this.isTuned = isTuned
    this.name = name
    this.sentinels = sentinels
    this.redis = this.connect()
    this.timer = setInterval(() => this.tick(), 1000 / WRITES_PER_SECOND)
  }

  acknowledgedSince(time: number): boolean {
    return (this.times.at(-1) ?? 0) > time
  }

  /** Simulates an operator restarting a hung application. */
  async reconnect(): Promise<void> {
    this.redis.disconnect()
    this.redis = this.connect()
  }

  async drain(): Promise<void> {
    clearInterval(this.timer)
    for (const end = Date.now() + DRAIN_TIMEOUT_MS; this.inFlight > 0 && Date.now() < end; ) await delay(50)
  }

  close(): void {
    clearInterval(this.timer)
    this.redis.disconnect()
  }

  private connect(): Redis {
    const redis = new Redis({
      sentinels: this.sentinels,
      name: 'mymaster',
      ...(this.isTuned && SILENT_MASTER_OPTIONS),
    })
    // Errors surface as failed writes.
    redis.on('error', () => {})
    return redis
  }

  private tick(): void {
    const due = Math.floor(((Date.now() - this.startedAt) / 1000) * WRITES_PER_SECOND)
    for (; this.made < due; this.made++) this.write(`${this.name}-${this.made}`)
  }

  private write(id: string): void {
    this.inFlight++
    this.redis
      .xadd('log', '*', 'id', id)
      .then(
        () => {
          this.acknowledged.add(id)
          this.times.push(Date.now())
        },
        () => {},
      )
      .finally(() => {
        this.inFlight--
      })
  }
}
