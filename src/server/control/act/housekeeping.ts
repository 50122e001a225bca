import type { Redis } from 'ioredis'
import type { MemoryBreakdown } from '../../../model/cluster/report.ts'
import { parseEntryTime } from '../../../model/protocol/entry-id.ts'
import { resolveLimits } from '../../../model/settings/limits.ts'
import { buildStoreKeys } from '../../../store/client/keys.ts'
import { call } from '../../redis/fcall.ts'
import { Retention, roomOf } from './stream-retention.ts'
import { Growth } from './stream-size.ts'

/** So long without a look it was not the master: what it knows is of before. */
const NOT_MASTER_MS = 5000
/** Of a stream so many nodes are looked at to learn how large it is: 1 ms. */
const SAMPLES = 1000

const STREAMS = ['log', 'stats'] as const

/** What the master sees to once a second: the limits in force, and how far back the log reaches. */
export class Keeping {
  private readonly retention = new Retention()
  private readonly growth = { log: new Growth(), stats: new Growth() }
  private looked = Number.NEGATIVE_INFINITY
  /** What fills the room, as of the last look; undefined: this server was not the master just now. */
  private last: MemoryBreakdown | undefined

  get filled(): MemoryBreakdown | undefined {
    return performance.now() - this.looked < NOT_MASTER_MS ? this.last : undefined
  }

  /**
   * @param staged a backup makes the store twice as large for a while, which is no reason to forget anything
   * @returns the times before which entries of the log and of the statistics may go, ms since the epoch
   */
  async look(redis: Redis, prefix: string, staged: boolean): Promise<{ log: number; stats: number }> {
    const keys = buildStoreKeys(prefix)
    const limits = resolveLimits(await redis.hgetall(keys.limits))
    const { fair, paced, share } = this.retention
    const bytes = Math.min(limits.mebibytes * 2 ** 20, share ?? Number.POSITIVE_INFINITY)
    const inForce = {
      ...{ rows: limits.rows, tables: limits.tables, bytes, changes: limits.changes },
      ...{
        hosts: limits.hosts,
        arrivals: limits['new-hosts'],
        ...(fair === undefined ? {} : { fair, ...(paced ? { pace: fair } : {}) }),
      },
    }
    const text = Object.entries(inForce).map(([name, amount]) => `${name}=${Math.floor(amount)}`)
    const [memory, settings, first, said] = await Promise.all([
      redis.info('memory'),
      redis.config('GET', 'maxmemory-clients', 'repl-backlog-size') as Promise<string[]>,
      Promise.all(STREAMS.map((name) => redis.xrange(keys[name], '-', '+', 'COUNT', 1))),
      call(redis, 'netq_tend', text.join(' ')) as Promise<string[]>,
    ])
    const now = Date.now()
    const room = roomOf(memory, settings)
    const oldest = first.map(([entry]) => (entry ? parseEntryTime(entry[0]) : now))
    const again = performance.now() - this.looked < NOT_MASTER_MS
    for (const [i, name] of STREAMS.entries()) {
      if (again) this.growth[name].add(Number(said[i]), now)
      else {
        const held = (await redis.call('MEMORY', 'USAGE', keys[name], 'SAMPLES', SAMPLES)) as number | null
        this.growth[name].begin(oldest[i]!, held ?? 0, now)
      }
    }
    const [log, stats] = STREAMS.map((name, i) => ({
      bytes: this.growth[name].since(oldest[i]!),
      oldest: oldest[i]!,
    }))
    const hosts = Number(said[2])
    const from = this.retention.adapt(
      {
        ...{ taken: staged ? 0 : room.taken, most: room.most, log: log!, stats: stats!, hosts },
        logAtLeastMs: limits['log-minutes'] * 60_000,
      },
      now,
    )
    this.looked = performance.now()
    this.last = { ...room, log: Math.round(log!.bytes), stats: Math.round(stats!.bytes) }
    return from
  }
}
