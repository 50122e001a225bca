import { describeUnexpectedError, isProgrammingError, type Logger } from '../../base/platform/log.ts'
import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import { isRecent } from '../../protocol/core/recency.ts'
import { toFiringEvent } from '../../protocol/events/alert-event.ts'
import { parseStoredAlerts } from '../../store/read/alerts.ts'
import { LogReader } from '../../store/read/log-reader.ts'
import type { Backlog, Channel, Event, Notification, SendResult } from '../channel.ts'
import type { DeliveryOutcome } from '../duties/delivery-duty.ts'
import {
  formatCursor,
  isAtEntryEnd,
  parseCursor,
  type ReceiverCursor,
  toEntryEndCursor,
} from '../store/cursor.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { ClusterDamper, isTrackedByDamper } from './cluster-damper.ts'
import { withConsoleLink } from './console-link.ts'
import { type EventWithLineNumber, extractEvents } from './event-extraction.ts'
import { HostRateLimiter } from './host-rate-limit.ts'
import { OpenFailures } from './open-failures.ts'
import type { ReceiverRoute } from './routing.ts'

const MAX_BATCH_SIZE = 500
/** The wait before sending, so that events caused by one fault on many hosts arrive together. */
const GROUP_WAIT_MS = 300
/** The log always covers at least this long, so a newer cursor cannot have missed entries. */
const MIN_LOG_RETENTION_MS = 60_000
/** The interval, in log time, at which the cursor of an idle queue is saved. */
const IDLE_SAVE_INTERVAL_MS = 10_000
const REFRESH_INTERVAL_MS = 60_000
/** A backlog and the damper keep their own deadlines, which are checked this often while they hold events. */
const HELD_RECHECK_MS = 1000
/** The start of the exponential backoff. */
const INITIAL_RETRY_MS = 1000
/** With the time that another server's attempt can take, a receiver that returns is paged within 30 s. */
const MAX_RETRY_MS = 20_000

/** The delivery status of one receiver. Times are milliseconds since the epoch. */
export interface ReceiverStatus {
  readonly lastSent?: number
  /** The current delivery failure and when it began. */
  readonly trouble?: { readonly problem: string; readonly since: number }
  /** The last permanent rejection. */
  readonly refused?: { readonly problem: string; readonly time: number }
}

/** Returns the route of an event to this receiver, if any. A silenced event is recorded but not sent. */
export type EventRouter = (event: Event) => ReceiverRoute | undefined

type EventPage = { events: EventWithLineNumber[]; end: ReceiverCursor; hasMore: boolean }

interface RoutedEvent extends Notification, ReceiverRoute {
  /** False if the event is neither sent nor recorded as silenced. */
  readonly isAdmitted: boolean
}

export interface ReceiverQueueDeps {
  readonly integration: string
  readonly channel: Channel
  /** Called for every event, because the settings can change. */
  readonly route: EventRouter
  /** Called between reading events and routing them, so that `route` knows every silence before them. */
  refreshSettings?(store: NotifierStore): Promise<void>
  readonly log: Logger
  /** Receives the records of direct events, which the queue cannot store itself. */
  record(records: readonly DeliveryRecord[]): void
  /**
   * Tries to get the store onto the servers' disks. Never rejects: an alert matters more than a duplicate.
   */
  flushStore(): Promise<void>
  /** True if the receiver gets the recovery of each failure that it was sent; see `OpenFailures`. */
  readonly awaitsRecoveries?: boolean
  /** True if the receiver gets the cluster's health as incidents, instead of every event. */
  isDamping?(): boolean
  getConsoleUrl?(): string | undefined
  /** Called last before events from the log are sent. Rejects if another server has taken over. */
  requireDuty?(): Promise<void>
  /** True to leave a rejected event to another server, instead of skipping it. */
  hasUntriedServer?(): boolean
  /** Called before each attempt to send a direct event. True drops the event. */
  isRefuted?(event: Event): Promise<boolean>
}

/**
 * Delivers events from the change log to one receiver, with its own cursor.
 * Before sending, a replica must acknowledge a write made after the events were read. An isolated master
 * therefore sends nothing, and every event sent survives a failover. The store is also flushed, or a power
 * loss would bring the events back under new IDs. The cursor advances after delivery, so a crash in between
 * resends the batch with the same event IDs.
 */
export class ReceiverQueue {
  readonly integration: string
  private readonly deps: ReceiverQueueDeps
  private direct: Notification[] = []
  private readonly reader = new LogReader()
  private readonly rateLimiter = new HostRateLimiter()
  /** The position processed so far. The store has `savedCursor`, which can lag. */
  private cursor: ReceiverCursor | undefined
  private savedCursor: ReceiverCursor | undefined
  /** Loaded and saved with the cursor. */
  private backlog: Backlog | undefined
  private savedBacklog = ''
  /** Loaded and saved with the cursor, and has seen exactly the events before it. */
  private damper = new ClusterDamper()
  private savedDamper = ''
  /** Loaded and saved with the cursor, like the damper. */
  private openFailures = new OpenFailures()
  private savedOpenFailures = ''
  private readonly openDirectFailures = new OpenFailures()
  /** Direct events are sent by any server, so their backlog is not stored. */
  private readonly directBacklog: Backlog | undefined
  private partialProblem: string | undefined
  /** A failure that does not stop the queue. */
  private partialTrouble: ReceiverStatus['trouble']
  private failures = 0
  private reportedGap: string | undefined
  private notBefore = 0
  private nextRefreshAt = 0
  private gatheringSince: number | undefined
  private lastSent: number | undefined
  private trouble: ReceiverStatus['trouble']
  private refused: ReceiverStatus['refused']
  private outcome: DeliveryOutcome | undefined

  constructor(deps: ReceiverQueueDeps) {
    this.deps = deps
    this.integration = deps.integration
    this.directBacklog = deps.channel.createBacklog?.('')
  }

  /** Queues an event that bypasses the log, such as a write outage alarm. It is sent first, and only once. */
  enqueueDirect(event: Event): void {
    const route = this.route(event)
    if (!route) return
    const { filter, silenced } = route
    if (silenced) this.deps.record([this.toRecord({ event, filter }, 'silenced', 0)])
    else this.direct.push({ event, filter })
  }

  /** Drops the queued direct events, except for recoveries. One that is being sent may still arrive. */
  dropDirectFailures(): void {
    this.direct = this.direct.filter(({ event }) => event.recovers)
  }

  get hasUnsentDirect(): boolean {
    return this.direct.length > 0 || this.directBacklog?.problem !== undefined
  }

  route(event: Event): ReceiverRoute | undefined {
    const direct = this.openDirectFailures.copy()
    for (const queued of this.direct) this.remember(direct, queued)
    return direct.findRoute(event) ?? this.openFailures.findRoute(event) ?? this.deps.route(event)
  }

  /** Lists the damper's due events that no silence holds. One that has outlasted a silence is dated now. */
  listReleased(damper: ClusterDamper, now: number): Event[] {
    return damper
      .listDue(now)
      .flatMap((held) => [held, { ...held, time: now }].find((event) => !this.route(event)?.silenced) ?? [])
  }

  get status(): ReceiverStatus {
    const trouble = this.trouble ?? this.partialTrouble
    return {
      ...(this.lastSent === undefined ? {} : { lastSent: this.lastSent }),
      ...(trouble ? { trouble } : {}),
      ...(this.refused ? { refused: this.refused } : {}),
    }
  }

  /** False during the backoff after a failure. */
  get isReady(): boolean {
    return performance.now() >= this.notBefore
  }

  /**
   * Returns the time until this queue has work without a new entry in the log.
   * @param isOnDuty false if it may send only direct events
   */
  getDelayMs(isOnDuty: boolean): number {
    const now = performance.now()
    const backlogs = isOnDuty ? [this.directBacklog, this.backlog] : [this.directBacklog]
    const isHolding =
      backlogs.some(
        (backlog) => backlog?.isDue() || backlog?.problem !== undefined || backlog?.serialize(),
      ) ||
      (isOnDuty && !this.damper.isIdle)
    const deadlines = [
      isHolding && now + HELD_RECHECK_MS,
      // What has failed is tried again after the backoff.
      (this.direct.length > 0 || (isOnDuty && this.failures > 0)) &&
        now + (this.isReady ? HELD_RECHECK_MS : 0),
      isOnDuty && this.gatheringSince !== undefined && this.gatheringSince + GROUP_WAIT_MS,
      isOnDuty &&
        this.deps.channel.refresh !== undefined &&
        Math.max(this.nextRefreshAt, now + HELD_RECHECK_MS),
    ]
    return Math.max(this.notBefore, Math.min(...deadlines.filter((at) => at !== false))) - now
  }

  /** Returns what the latest step has shown about the path to the receiver, once. */
  takeOutcome(): DeliveryOutcome | undefined {
    const { outcome } = this
    this.outcome = undefined
    return outcome
  }

  /** Called once another server has delivered what this one could not. */
  forgetFailures(): void {
    if (this.direct.length > 0) return
    this.failures = 0
    this.trouble = undefined
  }

  /** Called when a term of the duty ends, so that the next one loads the cursor from the store. */
  resetCursor(): void {
    if (this.cursor) this.deps.channel.forget?.()
    this.nextRefreshAt = 0
    this.cursor = this.backlog = undefined
    this.updatePartialTrouble()
    this.gatheringSince = undefined
  }

  /** Sends the queued direct events. Works without the store. */
  async flushDirect(signal: AbortSignal): Promise<void> {
    if (this.directBacklog?.isDue()) await this.directBacklog.drain(signal)
    const settled = this.takeSettledRecords(this.directBacklog)
    if (settled.length > 0) this.deps.record(settled)
    if (this.direct.length === 0 || !this.isReady) return
    for (const { event } of this.direct.filter(({ event }) => !event.recovers))
      if (await this.deps.isRefuted?.(event))
        this.direct = this.direct.filter((other) => ![event.id, `${event.id}-end`].includes(other.event.id))
    const batch = this.direct.slice(0, MAX_BATCH_SIZE)
    if (batch.length === 0) return this.forgetFailures()
    const sent = await this.deliver(this.directBacklog, batch, signal)
    const tries = this.failures + 1
    const done = batch.slice(0, sent.accepted + (sent.refused ? 1 : 0))
    this.direct = this.direct.filter((notification) => !done.includes(notification))
    for (const notification of done.slice(0, sent.accepted))
      this.remember(this.openDirectFailures, notification)
    this.recordResult(sent)
    if (done.length === 0) return
    const records = done.map((notification, i) =>
      this.toRecord(notification, i < sent.accepted ? 'sent' : 'refused', tries, sent.problem),
    )
    this.deps.record(records.filter((_, i) => !sent.held?.has(done[i]!)))
  }

  /**
   * Reads from the cursor, sends one batch and advances the cursor.
   * @returns true if more work may be ready immediately
   */
  async step(store: NotifierStore, signal: AbortSignal): Promise<boolean> {
    this.outcome = undefined
    const hasMore = await this.sendNextBatch(store, signal)
    // New events go first.
    if (!hasMore && this.gatheringSince === undefined) await this.drainBacklog(store, signal)
    return hasMore
  }

  private async sendNextBatch(store: NotifierStore, signal: AbortSignal): Promise<boolean> {
    if (!this.isReady) return false
    if (!this.cursor)
      await Promise.all([this.loadBacklog(store), this.loadDamper(store), this.loadOpenFailures(store)])
    this.cursor ??= this.savedCursor =
      parseCursor(await store.cursor(this.integration)) ?? (await this.initCursor(store))
    await this.reportGap(store, this.cursor)
    const { events, end, hasMore } = await this.read(store, this.cursor)
    // An unsent event may outdate a held one.
    if (!hasMore && !events.some(({ event }) => isTrackedByDamper(event))) await this.sendHeld(store, signal)
    if (events.length === 0) {
      // A changed filter may have taken the events away that were being gathered.
      this.gatheringSince = undefined
      // Save an idle queue's cursor only occasionally, to avoid a write per log entry.
      const unsavedMs = parseEntryTime(end.entry) - parseEntryTime((this.savedCursor ?? this.cursor).entry)
      if (unsavedMs > IDLE_SAVE_INTERVAL_MS) await this.advanceCursor(store, end, [])
      this.cursor = end
      if (hasMore) return true
      await this.refreshAlerts(store, signal)
      if (this.backlog?.problem === undefined && !this.backlog?.isDue()) this.outcome ??= { kind: 'idle' }
      return false
    }
    this.gatheringSince ??= performance.now()
    if (!hasMore && events.length < MAX_BATCH_SIZE && performance.now() - this.gatheringSince < GROUP_WAIT_MS)
      return false
    this.gatheringSince = undefined
    return (await this.send(store, events, hasMore ? undefined : end, signal)) || hasMore
  }

  /** Repeats the open alerts to a receiver that would otherwise expire them. */
  private async refreshAlerts(store: NotifierStore, signal: AbortSignal): Promise<void> {
    const { channel, route } = this.deps
    if (!channel.refresh || performance.now() < this.nextRefreshAt) return
    const firing = parseStoredAlerts(await store.readObservations()).flatMap((alert): Notification[] => {
      if (alert.state !== 'firing' || !alert.notification) return []
      const event = { ...toFiringEvent(alert, alert.notification.time, 'informed'), id: `alert-${alert.id}` }
      const routed = route(event)
      return routed && !routed.silenced ? [{ event: this.withLink(event), filter: routed.filter }] : []
    })
    // An isolated master must not keep alive what its successor has resolved.
    if (firing.length > 0) await this.advanceCursor(store, this.cursor!, [])
    const result = await channel.refresh(firing, signal)
    if (result.problem === undefined || result.refused)
      this.nextRefreshAt = performance.now() + REFRESH_INTERVAL_MS
    if (firing.length > 0 || this.partialProblem !== undefined) this.recordResult({ ...result, accepted: 0 })
    if (firing.length > 0 && result.problem === undefined) this.outcome = { kind: 'delivered' }
  }

  private async loadDamper(store: NotifierStore): Promise<void> {
    this.savedDamper = await store.backlog(`${this.integration} cluster`)
    this.damper = new ClusterDamper(this.savedDamper)
  }

  private async loadOpenFailures(store: NotifierStore): Promise<void> {
    this.savedOpenFailures = await store.backlog(`${this.integration} failures`)
    this.openFailures = OpenFailures.parse(this.savedOpenFailures)
  }

  private remember(failures: OpenFailures, notification: Notification): void {
    if (this.deps.awaitsRecoveries) failures.record(notification)
  }

  /** Sends the next event that the damper releases. */
  private async sendHeld(store: NotifierStore, signal: AbortSignal): Promise<void> {
    const [event] = this.listReleased(this.damper, Date.now())
    if (!event) return
    const route = this.route(event)
    const records: DeliveryRecord[] = []
    if (route) {
      await this.advanceCursor(store, this.cursor!, [])
      const notification = { event, filter: route.filter }
      const tries = this.failures + 1
      const sent = await this.deliverOnDuty([notification], signal)
      this.recordResult(sent)
      if (sent.accepted === 0 && !sent.refused) return
      if (!sent.refused) this.remember(this.openFailures, notification)
      if (!sent.held?.size)
        records.push(this.toRecord(notification, sent.refused ? 'refused' : 'sent', tries, sent.problem))
    }
    this.damper.settle(event)
    await this.advanceCursor(store, this.cursor!, records)
  }

  private async loadBacklog(store: NotifierStore): Promise<void> {
    const { channel, log } = this.deps
    if (!channel.createBacklog) return
    this.savedBacklog = await store.backlog(this.integration)
    try {
      this.backlog = channel.createBacklog(this.savedBacklog)
    } catch (error) {
      log.error(`${this.integration}: discarding an unreadable backlog: ${describeUnexpectedError(error)}`)
      this.backlog = channel.createBacklog('')
    }
  }

  private async drainBacklog(store: NotifierStore, signal: AbortSignal): Promise<void> {
    const { backlog, cursor } = this
    if (!cursor || !backlog?.isDue()) return
    // Like a batch, the backlog is sent only by a master that a replica confirms.
    await this.advanceCursor(store, cursor, [])
    const { problem, retryAfterMs, accepted = 0 } = (await backlog.drain(signal)) ?? {}
    // The failure of a new event matters more.
    if (this.outcome?.kind !== 'failed' && (problem !== undefined || accepted > 0))
      this.outcome =
        problem === undefined
          ? { kind: 'delivered' }
          : { kind: 'failed', problem, retryAfterMs, isBacklog: true }
    await this.advanceCursor(store, cursor, [])
  }

  private takeSettledRecords(backlog: Backlog | undefined): DeliveryRecord[] {
    this.updatePartialTrouble()
    return (backlog?.takeSettled() ?? []).map(({ notification, problem }) => {
      if (problem === undefined) this.lastSent = Date.now()
      else this.recordRefusal(problem)
      return this.toRecord(notification, problem === undefined ? 'sent' : 'refused', 1, problem)
    })
  }

  /** A new receiver starts at the end of the log. */
  private async initCursor(store: NotifierStore): Promise<ReceiverCursor> {
    const start = toEntryEndCursor(await store.lastEntryId())
    await store.saveCursor(this.integration, formatCursor(start), [])
    return start
  }

  /** Warns the receiver if the log was trimmed past its cursor, so that it may have missed events. */
  private async reportGap(store: NotifierStore, cursor: ReceiverCursor): Promise<void> {
    const from = parseEntryTime(cursor.entry)
    if (isRecent(from, Date.now(), MIN_LOG_RETENTION_MS) || this.reportedGap === cursor.entry) return
    if (!(await store.isTrimmedAfter(cursor.entry))) return
    this.reportedGap = cursor.entry
    this.enqueueDirect({
      id: `gap-${this.integration}-${cursor.entry}`,
      time: Date.now(),
      hostname: 'cluster',
      type: 'Cluster',
      severity: 'WARNING',
      message: `CLUSTER: ${this.integration} may have missed notifications since ${new Date(Math.min(from, Date.now())).toISOString()}: the change log was trimmed before they were sent`,
      subject: `Cluster cluster gap ${this.integration}`,
      recovers: false,
      isOneTime: true,
    })
  }

  /** Reads this receiver's events after the cursor. Entries are read whole, so this can exceed a batch. */
  private async read(store: NotifierStore, cursor: ReceiverCursor): Promise<EventPage> {
    const partialEntry = isAtEntryEnd(cursor) ? undefined : await store.log.readEntry(cursor.entry)
    const { entries, isLastPage } = await this.reader.read(store.log, cursor.entry)
    if (entries.length > 0) await this.deps.refreshSettings?.(store)
    const failures = this.openFailures.copy()
    const unread = partialEntry ? extractEvents(partialEntry).filter(({ line }) => line > cursor.line) : []
    const events = this.selectEvents(unread, failures)
    let scanned = 0
    // Stop at one batch: an entry can have a thousand events, and unsent ones are processed again.
    for (; scanned < entries.length && events.length < MAX_BATCH_SIZE; scanned++)
      events.push(...this.selectEvents(extractEvents(entries[scanned]!), failures))
    const end = toEntryEndCursor(entries[scanned - 1]?.id ?? cursor.entry)
    return { events, end, hasMore: scanned < entries.length || !isLastPage }
  }

  /** @param failures a copy, to which the failures among the events are added as if they were sent */
  private selectEvents(
    events: readonly EventWithLineNumber[],
    failures: OpenFailures,
  ): EventWithLineNumber[] {
    return events.flatMap((entry) => {
      const awaited = failures.findRoute(entry.event)
      return (awaited ? [entry] : this.rateLimiter.limit([entry])).filter(({ event }) => {
        const route = awaited ?? this.deps.route(event)
        if (route && !route.silenced) this.remember(failures, { event, filter: route.filter })
        return route || (event.recovers && isTrackedByDamper(event))
      })
    })
  }

  /** Works on copies of the queue's state, because sending can fail. */
  private routeBatch(batch: readonly EventWithLineNumber[], isDamping: boolean): RoutedEvent[] {
    const damper = new ClusterDamper(this.damper.serialize())
    const failures = this.openFailures.copy()
    return batch.map(({ event }) => {
      const route = failures.findRoute(event) ?? this.deps.route(event)
      // The damper also needs the recoveries that the receiver does not get.
      const isAdmitted = damper.admit(event, isDamping, route?.silenced) && route !== undefined
      const routed = { event: this.withLink(event), ...route! }
      if (isAdmitted && !routed.silenced) this.remember(failures, routed)
      return { ...routed, isAdmitted }
    })
  }

  private async send(
    store: NotifierStore,
    events: readonly EventWithLineNumber[],
    end: ReceiverCursor | undefined,
    signal: AbortSignal,
  ): Promise<boolean> {
    const batch = events.slice(0, MAX_BATCH_SIZE)
    await store.saveCursor(this.integration, formatCursor(this.cursor!), [])
    const isDamping = this.deps.isDamping?.() === true
    const routed = this.routeBatch(batch, isDamping)
    const outgoing = routed.filter(({ isAdmitted, silenced }) => isAdmitted && !silenced)
    if (outgoing.length > 0) await this.deps.flushStore()
    const sent: SendResult =
      outgoing.length === 0 ? { accepted: 0 } : await this.deliverOnDuty(outgoing, signal)
    const tries = this.failures + 1
    this.deps.log.debug(`${this.integration}: ${sent.accepted} of ${outgoing.length} notifications accepted`)
    this.recordResult(sent)
    // The batch is done up to the first notification that was not accepted, permanently rejected or silenced.
    const firstUnsent = outgoing[sent.accepted + (sent.refused ? 1 : 0)]
    const done = firstUnsent ? routed.findIndex(({ event }) => event === firstUnsent.event) : routed.length
    if (done === 0) return false
    const refused = sent.refused ? outgoing[sent.accepted] : undefined
    for (const { event, silenced } of routed.slice(0, done)) this.damper.admit(event, isDamping, silenced)
    for (const notification of outgoing.slice(0, sent.accepted))
      this.remember(this.openFailures, notification)
    const settled = routed.slice(0, done).filter((entry) => entry.isAdmitted && !sent.held?.has(entry))
    const records = settled.map((entry) => {
      if (entry.silenced) return this.toRecord(entry, 'silenced', tries)
      if (entry.event !== refused?.event) return this.toRecord(entry, 'sent', tries)
      return this.toRecord(entry, 'refused', tries, sent.problem)
    })
    const last = batch[done - 1]!
    const isComplete = end && done === events.length
    const entry = last.event.id.slice(0, last.event.id.lastIndexOf('.'))
    await this.advanceCursor(store, isComplete ? end : { entry, line: last.line }, records)
    return done < events.length && sent.problem === undefined
  }

  private async deliverOnDuty(
    notifications: readonly Notification[],
    signal: AbortSignal,
  ): Promise<SendResult> {
    await this.deps.requireDuty?.()
    const sent = await this.deliver(this.backlog, notifications, signal)
    const { refused, ...failure } = sent
    return refused && this.deps.hasUntriedServer?.() ? failure : sent
  }

  /** Sends a batch. A channel bug is logged with its stack, then shown and retried like any failure. */
  private async deliver(
    backlog: Backlog | undefined,
    notifications: readonly Notification[],
    signal: AbortSignal,
  ): Promise<SendResult> {
    try {
      return await (backlog ?? this.deps.channel).send(notifications, signal)
    } catch (error) {
      if (!isProgrammingError(error)) throw error
      const problem = 'internal error; see the netq-notifier log for details'
      if (problem !== this.trouble?.problem)
        this.deps.log.error(`${this.integration}: ${describeUnexpectedError(error)}`)
      return { accepted: 0, problem }
    }
  }

  private withLink(event: Event): Event {
    return withConsoleLink(event, this.deps.getConsoleUrl?.())
  }

  private toRecord(
    { event: { alert: _, isOneTime: __, isPlanned: ___, kind: ____, ...event }, filter }: Notification,
    outcome: DeliveryRecord['outcome'],
    tries: number,
    problem?: string,
  ): DeliveryRecord {
    const problemField = outcome === 'refused' && problem !== undefined ? { problem } : {}
    return { time: Date.now(), integration: this.integration, filter, outcome, tries, ...problemField, event }
  }

  private async advanceCursor(store: NotifierStore, cursor: ReceiverCursor, records: DeliveryRecord[]) {
    // The backlog goes first: after a crash in between, its events are repeated instead of lost.
    const backlog = this.backlog?.serialize() ?? ''
    if (backlog !== this.savedBacklog) await store.saveBacklog(this.integration, backlog)
    this.savedBacklog = backlog
    const allRecords = [...this.takeSettledRecords(this.backlog), ...records]
    const damper = this.damper.serialize()
    if (damper !== this.savedDamper) await store.saveBacklog(`${this.integration} cluster`, damper)
    this.savedDamper = damper
    const failures = this.openFailures.serialize()
    if (failures !== this.savedOpenFailures) await store.saveBacklog(`${this.integration} failures`, failures)
    this.savedOpenFailures = failures
    await store.saveCursor(this.integration, formatCursor(cursor), allRecords)
    this.cursor = this.savedCursor = cursor
  }

  private recordRefusal(problem: string): void {
    this.deps.log.warning(`${this.integration}: ${problem}; dropping this notification`)
    this.refused = { problem, time: Date.now() }
  }

  private updatePartialTrouble(): void {
    const problem = this.partialProblem ?? this.backlog?.problem ?? this.directBacklog?.problem
    if (problem === this.partialTrouble?.problem) return
    if (problem !== undefined) this.deps.log.warning(`${this.integration}: ${problem}`)
    const since = this.partialTrouble?.since ?? Date.now()
    this.partialTrouble = problem === undefined ? undefined : { problem, since }
  }

  /** Updates the status and the retry backoff. */
  private recordResult({ problem, retryAfterMs, refused, accepted, held, partialProblem }: SendResult): void {
    const { integration, log } = this.deps
    this.partialProblem = partialProblem
    this.updatePartialTrouble()
    const hasProgress = accepted > (held?.size ?? 0)
    if (hasProgress) this.lastSent = Date.now()
    if (problem === undefined || refused) {
      this.outcome = { kind: refused ? 'refused' : hasProgress ? 'delivered' : 'idle' }
      if (this.trouble) log.info(`${integration}: accepting notifications again`)
      if (refused && problem !== undefined) this.recordRefusal(problem)
      this.failures = 0
      this.trouble = undefined
      return
    }
    this.outcome = { kind: 'failed', problem, retryAfterMs, hasProgress }
    this.failures = accepted > 0 ? 1 : this.failures + 1
    const wait = Math.min(INITIAL_RETRY_MS * 2 ** (this.failures - 1), MAX_RETRY_MS)
    this.notBefore = performance.now() + Math.max(wait, retryAfterMs ?? 0)
    if (problem !== this.trouble?.problem) log.warning(`${integration}: ${problem}`)
    this.trouble = { problem, since: this.trouble?.since ?? Date.now() }
  }
}
