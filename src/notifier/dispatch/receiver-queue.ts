import type { DeliveryRecord } from '../../model/events/notifications.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import type { Log } from '../../platform/log.ts'
import { AdaptivePageSize } from '../../store/client/paging.ts'
import type { Channel, Event, Notification, SendResult } from '../channels/types.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import {
  formatCursor,
  isAtEntryEnd,
  isCursorSaveDue,
  parseCursor,
  type ReceiverCursor,
  toEntryEndCursor,
} from './cursor.ts'
import { extractEvents, type PositionedEvent } from './events.ts'
import type { FlapDetector } from './flap-detector.ts'
import { HostRateLimiter } from './host-rate-limit.ts'

/** Entries read at once, and notifications sent at once. */
const MAX_ENTRIES_PER_READ = 500
const MAX_BATCH_SIZE = 500
/**
 * How long the lane gathers before it sends, in milliseconds: what one fault causes on many hosts is told at
 * once.
 */
const GROUP_WAIT_MS = 300
/** The log is kept for longer than this, in milliseconds. */
const MIN_LOG_RETENTION_MS = 60_000
/** First and longest wait before a receiver that failed is tried again, in milliseconds. */
const INITIAL_RETRY_MS = 1000
const MAX_RETRY_MS = 60_000

/** How a lane is doing. Times are milliseconds since the epoch. */
export interface ReceiverStatus {
  readonly lastSent?: number
  /** What keeps it from sending, in a sentence, and since when. */
  readonly trouble?: { readonly problem: string; readonly since: number }
  /** When the receiver last refused one for good, and why. */
  readonly refused?: { readonly problem: string; readonly time: number }
}

/** Where an event goes as far as this lane is concerned; `silenced` is written down and not sent. */
export type EventRouter = (event: Event) => { readonly filter: string; readonly silenced?: true } | undefined

export interface ReceiverQueueDeps {
  readonly integration: string
  readonly channel: Channel
  /** Asked again for every event: the settings may change. */
  readonly route: EventRouter
  readonly flapDetector: FlapDetector
  readonly log: Log
  /** Told what became of an event that is not in the log: somebody else has to have it written down. */
  record(records: readonly DeliveryRecord[]): void
}

/**
 * The way from the log to one receiver. Each integration has its own, with its own cursor, so that a receiver
 * that is gone holds up no other.
 *
 * Nothing is sent before a replica has confirmed a write made after it was read: a master that is cut off
 * thus sends nothing, and what is sent stays in the log whoever is master next. After the receiver took it
 * the cursor is moved; a crash in between sends the same batch again, with the same event ids.
 */
export class ReceiverQueue {
  readonly integration: string
  private readonly deps: ReceiverQueueDeps
  private readonly direct: Notification[] = []
  private readonly pageSize = new AdaptivePageSize(MAX_ENTRIES_PER_READ)
  private readonly rateLimiter = new HostRateLimiter()
  /** Everything up to here was looked at; the store has it up to `saved`. */
  private cursor: ReceiverCursor | undefined
  private savedCursor: ReceiverCursor | undefined
  private failures = 0
  private reportedGap: string | undefined
  private notBefore = 0
  private gatheringSince: number | undefined
  private lastSent: number | undefined
  private trouble: ReceiverStatus['trouble']
  private refused: ReceiverStatus['refused']

  constructor(deps: ReceiverQueueDeps) {
    this.deps = deps
    this.integration = deps.integration
  }

  /** Something that cannot be in the log, because nothing can be written now. It is sent first, and once. */
  enqueueDirect(event: Event): void {
    const route = this.deps.route(event)
    if (!route) return
    const { filter, silenced } = route
    if (silenced) this.deps.record([this.toRecord({ event, filter }, 'silenced', 0)])
    else this.direct.push({ event, filter })
  }

  get status(): ReceiverStatus {
    return {
      ...(this.lastSent === undefined ? {} : { lastSent: this.lastSent }),
      ...(this.trouble ? { trouble: this.trouble } : {}),
      ...(this.refused ? { refused: this.refused } : {}),
    }
  }

  /** This server is not the master (any more): where the lane was is read again when it is. */
  resetCursor(): void {
    this.cursor = undefined
    this.gatheringSince = undefined
  }

  /** Sends what is urgent; needs no store. */
  async flushDirect(signal: AbortSignal): Promise<void> {
    if (this.direct.length === 0 || performance.now() < this.notBefore) return
    const sent = await this.deps.channel.send(this.direct.slice(0, MAX_BATCH_SIZE), signal)
    const tries = this.failures + 1
    const done = this.direct.splice(0, sent.accepted + (sent.refused ? 1 : 0))
    this.recordResult(sent)
    if (done.length === 0) return
    this.deps.record(
      done.map((entry, i) =>
        i < sent.accepted
          ? this.toRecord(entry, 'sent', tries)
          : this.toRecord(entry, 'refused', tries, sent.problem),
      ),
    )
  }

  /**
   * One step: reads on from the cursor, sends, moves the cursor.
   * @returns whether there may be more to do at once
   */
  async step(store: NotifierStore, signal: AbortSignal): Promise<boolean> {
    if (performance.now() < this.notBefore) return false
    this.cursor ??= this.savedCursor =
      parseCursor(await store.cursor(this.integration)) ?? (await this.initCursor(store))
    await this.reportGap(store, this.cursor)
    const { events, end, hasMore } = await this.read(store, this.cursor)
    if (events.length === 0) {
      // Only every so often: the cursor of a quiet lane need not follow every entry of the log.
      if (isCursorSaveDue(end, this.savedCursor ?? this.cursor)) await this.advanceCursor(store, end, [])
      this.cursor = end
      return hasMore
    }
    this.gatheringSince ??= performance.now()
    if (!hasMore && events.length < MAX_BATCH_SIZE && performance.now() - this.gatheringSince < GROUP_WAIT_MS)
      return false
    this.gatheringSince = undefined
    return (await this.send(store, events, hasMore ? undefined : end, signal)) || hasMore
  }

  /** A new integration is told of what happens from now on. */
  private async initCursor(store: NotifierStore): Promise<ReceiverCursor> {
    const start = toEntryEndCursor(await store.lastEntryId())
    await store.saveCursor(this.integration, formatCursor(start), [])
    return start
  }

  /** A receiver that was gone for longer than the log is kept is told that it was not told of everything. */
  private async reportGap(store: NotifierStore, cursor: ReceiverCursor): Promise<void> {
    const from = parseEntryTime(cursor.entry)
    if (Date.now() - from < MIN_LOG_RETENTION_MS || this.reportedGap === cursor.entry) return
    if (!(await store.isTrimmedAfter(cursor.entry))) return
    this.reportedGap = cursor.entry
    this.enqueueDirect({
      id: `gap-${this.integration}-${cursor.entry}`,
      time: Date.now(),
      hostname: 'cluster',
      type: 'Cluster',
      severity: 'WARNING',
      message: `CLUSTER: ${this.integration} may have missed notifications since ${new Date(from).toISOString()}: the change log was trimmed before they were sent`,
      subject: `Cluster cluster gap ${this.integration}`,
      recovers: false,
    })
  }

  /**
   * What follows the cursor and is for this receiver, up to `end`: of entries that are read whole a batch or
   * a little more.
   */
  private async read(
    store: NotifierStore,
    cursor: ReceiverCursor,
  ): Promise<{ events: PositionedEvent[]; end: ReceiverCursor; hasMore: boolean }> {
    const partialEntry = isAtEntryEnd(cursor) ? undefined : await store.entry(cursor.entry)
    const { entries: entries, isLastPage } = await this.pageSize.read(
      (count) => store.entriesAfter(cursor.entry, count),
      ({ text, before }) => text.length + before.join('').length,
    )
    const events = partialEntry
      ? this.selectEvents(extractEvents(partialEntry).filter(({ line }) => line > cursor.line))
      : []
    let scanned = 0
    // What is not sent now is looked at again, and an entry may have a thousand events.
    for (; scanned < entries.length && events.length < MAX_BATCH_SIZE; scanned++)
      events.push(...this.selectEvents(extractEvents(entries[scanned]!)))
    return {
      events,
      end: toEntryEndCursor(entries[scanned - 1]?.id ?? cursor.entry),
      hasMore: scanned < entries.length || !isLastPage,
    }
  }

  private selectEvents(events: readonly PositionedEvent[]): PositionedEvent[] {
    return this.deps.flapDetector
      .annotate(this.rateLimiter.limit(events))
      .filter(({ event }) => this.deps.route(event))
  }

  private async send(
    store: NotifierStore,
    events: readonly PositionedEvent[],
    end: ReceiverCursor | undefined,
    signal: AbortSignal,
  ): Promise<boolean> {
    const batch = events.slice(0, MAX_BATCH_SIZE)
    await store.saveCursor(this.integration, formatCursor(this.cursor!), [])
    const routed = batch.map(({ event }) => ({ event, ...this.deps.route(event)! }))
    const outgoing = routed.filter(({ silenced }) => !silenced)
    const sent: SendResult =
      outgoing.length === 0 ? { accepted: 0 } : await this.deps.channel.send(outgoing, signal)
    const tries = this.failures + 1
    this.deps.log.debug(`${this.integration}: ${sent.accepted} of ${outgoing.length} notifications accepted`)
    this.recordResult(sent)
    // Everything up to the first that was neither taken, nor refused for good, nor silenced is done.
    const firstUnsent = outgoing[sent.accepted + (sent.refused ? 1 : 0)]
    const done = firstUnsent ? routed.findIndex(({ event }) => event === firstUnsent.event) : routed.length
    if (done === 0) return false
    const refused = sent.refused ? outgoing[sent.accepted] : undefined
    const records = routed.slice(0, done).map((entry) => {
      if (entry.silenced) return this.toRecord(entry, 'silenced', tries)
      if (entry.event !== refused?.event) return this.toRecord(entry, 'sent', tries)
      return this.toRecord(entry, 'refused', tries, sent.problem)
    })
    const last = batch[done - 1]!
    const isComplete = end && done === events.length
    await this.advanceCursor(
      store,
      isComplete ? end : { entry: last.event.id.slice(0, last.event.id.lastIndexOf('.')), line: last.line },
      records,
    )
    return done < events.length && sent.problem === undefined
  }

  private toRecord(
    { event, filter }: Notification,
    outcome: DeliveryRecord['outcome'],
    tries: number,
    problem?: string,
  ): DeliveryRecord {
    const problemField = problem === undefined ? {} : { problem }
    return { time: Date.now(), integration: this.integration, filter, outcome, tries, ...problemField, event }
  }

  private async advanceCursor(
    store: NotifierStore,
    cursor: ReceiverCursor,
    records: readonly DeliveryRecord[],
  ): Promise<void> {
    await store.saveCursor(this.integration, formatCursor(cursor), records)
    this.cursor = this.savedCursor = cursor
  }

  /** Remembers how it went, and when the receiver may be tried again. */
  private recordResult({ problem, retryAfterMs, refused, accepted }: SendResult): void {
    const { integration, log } = this.deps
    if (accepted > 0) this.lastSent = Date.now()
    if (problem === undefined || refused) {
      if (this.trouble) log.info(`${integration}: accepting notifications again`)
      if (refused && problem !== undefined) {
        log.warning(`${integration}: ${problem}; dropping this notification`)
        this.refused = { problem, time: Date.now() }
      }
      this.failures = 0
      this.trouble = undefined
      return
    }
    this.failures = accepted > 0 ? 1 : this.failures + 1
    const wait = Math.min(INITIAL_RETRY_MS * 2 ** (this.failures - 1), MAX_RETRY_MS)
    this.notBefore = performance.now() + Math.max(wait, retryAfterMs ?? 0)
    if (problem !== this.trouble?.problem) log.warning(`${integration}: ${problem}`)
    this.trouble = { problem, since: this.trouble?.since ?? Date.now() }
  }
}
