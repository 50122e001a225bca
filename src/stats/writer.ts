import type { Logger } from '../base/platform/log.ts'
import { isEntryBefore, parseEntryTime } from '../protocol/core/entry-id.ts'
import { CardinalityLimiter } from './cardinality-limit.ts'
import type { StatsStreamReader } from './redis-stream-reader.ts'
import { RejectionLog } from './rejection-log.ts'
import type { StatsCheckpoint, StatsStore } from './store.ts'

/**
 * The writer rewinds this far after a change of master. It may have read entries that never reached the new
 * master, whose IDs can overlap with them by as much as the servers' clocks differ.
 */
const FAILOVER_REWIND_MS = 10 * 60 * 1000
const EXPIRY_INTERVAL_MS = 10 * 60 * 1000
const DAY_MS = 86_400_000

const INITIAL_CHECKPOINT: StatsCheckpoint = { id: '0-0', replid: '' }

interface StatsWriterDeps {
  readonly stream: StatsStreamReader
  readonly store: StatsStore
  /** Returns the passwords of the InfluxDB users, generating them if necessary. */
  passwords(): readonly [admin: string, reader: string]
  readonly retentionDays: number
  /** Called just before a gap is recorded. */
  onGap(): void
  readonly log: Logger
}

/**
 * Copies the statistics stream from the local Redis to the local InfluxDB. Each step reads the checkpoint,
 * writes the next entries, and only then advances the checkpoint. After a crash samples may be written twice,
 * which is harmless because a series has one point per timestamp, but none are lost. It also
 * applies the retention.
 */
export class StatsWriter {
  private readonly deps: StatsWriterDeps
  private readonly limiter: CardinalityLimiter
  private readonly rejections: RejectionLog
  private ready = false
  private lastExpiryMs = Number.NEGATIVE_INFINITY

  constructor(deps: StatsWriterDeps) {
    this.deps = deps
    this.limiter = new CardinalityLimiter(deps.log)
    this.rejections = new RejectionLog(deps.log)
  }

  /** True while the database is known to exist, in a format that this release may write. */
  get isReady(): boolean {
    return this.ready
  }

  /** @returns the delay until the next step in milliseconds; rejects if Redis or InfluxDB is unavailable */
  async step(): Promise<number> {
    try {
      return await this.copyNextPage()
    } catch (error) {
      // The database may be missing or replaced when InfluxDB comes back.
      this.ready = false
      throw error
    }
  }

  private async copyNextPage(): Promise<number> {
    const { stream, store, passwords, retentionDays, onGap, log } = this.deps
    if (!this.ready) {
      await store.ensureUsers(...passwords())
      await store.ensureDatabase(retentionDays)
    }
    this.ready = true
    const previous = (await store.readCheckpoint()) ?? INITIAL_CHECKPOINT
    const page = await stream.readAfter(previous.id)
    // Expiry comes before the write, which fails while the disk is full.
    await this.expireSamples()
    const masterChanged = previous.replid !== '' && previous.replid !== page.replid
    if (masterChanged) log.info('the master changed; rewriting the last ten minutes of the statistics stream')
    // The gap must come from the same read as the entries: a replica that catches up trims its stream.
    const read = masterChanged ? await stream.readAfter(rewind(previous.id)) : page
    const { replid, entries, isLastPage, oldestRetainedId: oldest } = read
    const gap = oldest !== undefined && isEntryBefore(previous.id, oldest) ? oldest : undefined
    const last = entries.at(-1)
    if (last)
      this.rejections.report(await store.writeEntries(entries.map((entry) => this.limiter.limit(entry))))
    if (gap !== undefined) onGap()
    const next: StatsCheckpoint = { replid, id: last?.id ?? gap ?? previous.id }
    if (next.id !== previous.id || replid !== previous.replid || gap !== undefined)
      await store.saveCheckpoint(next, gap === undefined ? undefined : parseEntryTime(gap))
    if (gap !== undefined)
      log.info(
        `the statistics stream starts at ${formatEntryTime(gap)}; backfilling earlier samples from the other servers`,
      )
    return isLastPage ? Infinity : 0
  }

  private async expireSamples(): Promise<void> {
    const { stream, store, retentionDays } = this.deps
    if (performance.now() - this.lastExpiryMs < EXPIRY_INTERVAL_MS) return
    this.lastExpiryMs = performance.now()
    await store.deleteBefore((await stream.readSettledTime()) - retentionDays * DAY_MS)
  }
}

function rewind(id: string): string {
  return `${Math.max(0, parseEntryTime(id) - FAILOVER_REWIND_MS)}-0`
}

const formatEntryTime = (id: string) => new Date(parseEntryTime(id)).toISOString()
