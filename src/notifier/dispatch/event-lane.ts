import type { StoredAlert } from '../../protocol/alerts/alert.ts'
import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import type { Event, Notification, SendResult } from '../channel.ts'
import type { DeliveryOutcome } from '../duties/delivery-duty.ts'
import { parseCursor, type ReceiverCursor } from '../store/cursor.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { HELD_RECHECK_MS, isHolding } from './backlog-records.ts'
import { Backoff, findOldestTrouble, type Trouble } from './backoff.ts'
import { ClusterDamper, isTrackedByDamper, listReleased } from './cluster-damper.ts'
import { EventProgress } from './event-progress.ts'
import { type EventPage, EventReader, getGapSubject } from './event-reader.ts'
import { hasTimedOut } from './isolation.ts'
import { MAX_BATCH_SIZE, type ReceiverSender } from './receiver-sender.ts'
import type { ReceiverRoute } from './routing.ts'
import { UrgentLane } from './urgent-lane.ts'

/** The wait before sending, so that events caused by one fault on many hosts arrive together. */
const GROUP_WAIT_MS = 300
/** The interval, in log time, at which the cursor of an idle queue is saved. */
const IDLE_SAVE_INTERVAL_MS = 10_000

interface RoutedEvent extends Notification, ReceiverRoute {
  /** False if the event is neither sent nor recorded as silenced. */
  readonly isAdmitted: boolean
}

interface Step {
  readonly store: NotifierStore
  readonly progress: EventProgress
  /** The rows of the alerts. Undefined while the log has to carry the alerts too. */
  readonly alerts: readonly StoredAlert[] | undefined
}

/**
 * Delivers the plain events of the change log to one receiver, in order. The cursor advances after delivery,
 * so a crash in between resends the batch with the same event IDs.
 */
export class EventLane {
  /** Loaded once in each term of the duty. */
  progress: EventProgress | undefined
  /** What the latest step has shown about the path to the receiver. */
  outcomes: DeliveryOutcome[] = []
  private readonly sender: ReceiverSender
  private readonly isDutyMoving: () => boolean
  private readonly reader: EventReader
  private readonly backoff: Backoff
  private readonly urgent: UrgentLane
  /** When the events that are waiting were first read, by the monotonic clock. */
  private gatheringSince: number | undefined

  /** @param isDutyMoving true while the alerts fail, so that the duty may not stay for a wait */
  constructor(sender: ReceiverSender, isDutyMoving: () => boolean) {
    this.sender = sender
    this.isDutyMoving = isDutyMoving
    this.reader = new EventReader(sender.deps)
    this.backoff = new Backoff(sender)
    this.urgent = new UrgentLane(sender)
  }

  get trouble(): Trouble | undefined {
    const urgent = this.progress ? this.progress.urgent.trouble : this.urgent.backoff.trouble
    return findOldestTrouble([this.backoff.trouble, urgent])
  }

  get isBackingOff(): boolean {
    return !this.backoff.isOver || !this.urgent.backoff.isOver
  }

  get isRetryDue(): boolean {
    return this.backoff.isRetryDue || this.urgent.backoff.isRetryDue
  }

  get hasDueWork(): boolean {
    if (!this.progress) return false
    const hasEvents = this.gatheringSince !== undefined || this.backoff.failures > 0
    return (hasEvents && this.backoff.isOver) || this.urgent.listDue(this.progress).length > 0
  }

  getDelayMs(): number {
    const { progress, backoff, gatheringSince } = this
    if (!progress) return Infinity
    const delays = [
      (isHolding(progress.backlog) || !progress.damper.isIdle) && HELD_RECHECK_MS,
      backoff.failures > 0 && backoff.remainingMs,
      gatheringSince !== undefined &&
        Math.max(backoff.remainingMs, gatheringSince + GROUP_WAIT_MS - performance.now()),
      progress.urgent.waiting.length > 0 &&
        (this.urgent.listDue(progress).length > 0 ? 0 : this.urgent.backoff.remainingMs),
    ]
    return Math.min(...delays.filter((delay) => delay !== false))
  }

  forgetFailures(): void {
    this.backoff.reset()
    this.urgent.backoff.reset()
  }

  unload(): void {
    this.progress = undefined
    this.gatheringSince = undefined
  }

  /** Finds out whether there is work, and sends nothing. */
  async review(store: NotifierStore, alerts: Step['alerts']): Promise<void> {
    const step = await this.begin(store, alerts)
    if (this.backoff.isOver) await this.notePage(step, await this.reader.read(store, step.progress, !alerts))
  }

  /**
   * Reads from the cursor, sends one batch and advances the cursor.
   * @returns true if more work may be ready immediately
   */
  async step(store: NotifierStore, alerts: Step['alerts'], signal: AbortSignal): Promise<boolean> {
    const step = await this.begin(store, alerts)
    await this.joinGaps(step, signal)
    const startedAt = performance.now()
    const urgent = await this.urgent.step(store, step.progress, signal)
    if (urgent) this.outcomes.push(urgent)
    if (hasTimedOut([urgent], startedAt)) return false
    const hasMore = this.backoff.isOver && (await this.sendNextBatch(step, signal))
    // New events go first.
    if (!hasMore && this.gatheringSince === undefined) await this.drainBacklog(step, signal)
    return hasMore
  }

  private async begin(store: NotifierStore, alerts: Step['alerts']): Promise<Step> {
    this.progress ??= await EventProgress.load(this.sender, store)
    const step = { store, progress: this.progress, alerts }
    if (this.hasUrgentLane(step)) await this.urgent.takeOverdue(store, step.progress, alerts!)
    return step
  }

  /** The logs get every event, in order. */
  private hasUrgentLane({ alerts }: Step): boolean {
    return alerts !== undefined && this.sender.deps.awaitsRecoveries === true
  }

  private async sendNextBatch(step: Step, signal: AbortSignal): Promise<boolean> {
    const { store, progress, alerts } = step
    const page = await this.reader.read(store, progress, !alerts)
    const { events, hasMore, gap } = page
    if (gap) return this.reportGap(step, gap, page.end, signal)
    // An unsent event may outdate a held one.
    const isCaughtUp = !hasMore && !events.some(({ event }) => isTrackedByDamper(event))
    if (isCaughtUp && !(await this.sendHeld(step, signal))) return false
    await this.notePage(step, page)
    if (events.length === 0) {
      const { backlog } = progress
      this.backoff.reset()
      if (!hasMore && backlog?.problem === undefined && !backlog?.isDue())
        this.outcomes.push({ kind: 'idle' })
      return hasMore
    }
    // A retry has gathered its events during the backoff.
    const mayWait = this.backoff.failures === 0 && !this.isDutyMoving() && !progress.urgent.trouble
    const isGathering = mayWait && performance.now() - this.gatheringSince! < GROUP_WAIT_MS
    if (!hasMore && events.length < MAX_BATCH_SIZE && isGathering) return false
    this.gatheringSince = undefined
    return this.send(step, page, signal)
  }

  /** Starts to gather the events of a page, or passes over one that has none. */
  private async notePage({ store, progress }: Step, page: EventPage): Promise<void> {
    if (page.gap || page.events.length > 0) {
      this.gatheringSince ??= performance.now()
      return
    }
    // A changed filter may have taken the events away that were being gathered.
    this.gatheringSince = undefined
    // Save an idle queue's cursor only occasionally, to avoid a write per log entry.
    const unsavedMs = parseEntryTime(page.end.entry) - parseEntryTime(progress.savedCursor.entry)
    if (unsavedMs > IDLE_SAVE_INTERVAL_MS || page.isPastRestore) await progress.save(store, page.end)
    progress.cursor = page.end
  }

  /** Passes over what was lost during the backoff before the warning is sent, or it would need a second. */
  private async joinGaps(step: Step, signal: AbortSignal): Promise<void> {
    const { store, progress, alerts } = step
    const gapSubject = getGapSubject(this.sender.deps.integration)
    if (!this.urgent.listDue(progress).some(({ subject }) => subject === gapSubject)) return
    const { gap, end } = await this.reader.read(store, progress, !alerts)
    if (gap) await this.reportGap(step, gap, end, signal)
  }

  private async reportGap(
    step: Step,
    gap: Event,
    end: ReceiverCursor,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { store, progress, alerts } = step
    // A warning that still waits covers this gap too, because it names only the start.
    const records = progress.urgent.find(gap.subject) ? [] : await this.sendOne(step, gap, signal)
    if (!records) return false
    if (this.hasUrgentLane(step)) await this.urgent.takeLostRecoveries(store, progress, alerts!, gap)
    await progress.save(store, end, records)
    return true
  }

  /** Sends the next event that the damper releases. Resolves to false if that has failed. */
  private async sendHeld(step: Step, signal: AbortSignal): Promise<boolean> {
    const { store, progress } = step
    const [event] = listReleased(progress.damper, Date.now(), (held) => progress.route(held))
    if (!event) return true
    const records = await this.sendOne(step, event, signal)
    if (!records) return false
    progress.damper.settle(event)
    await progress.save(store, progress.cursor, records)
    return true
  }

  /** Sends an event that has no place in the log. Resolves to undefined if it has to be tried again. */
  private async sendOne(
    step: Step,
    event: Event,
    signal: AbortSignal,
  ): Promise<DeliveryRecord[] | undefined> {
    const { store, progress } = step
    const route = progress.route(event)
    if (!route) return []
    const notification = { event, filter: route.filter }
    if (route.silenced) return [this.sender.toRecord(notification, 'silenced', 0)]
    if (this.hasUrgentLane(step)) return this.urgent.add(progress, event, route.filter)
    await progress.save(store)
    const tries = this.backoff.failures + 1
    const sent = await this.deliver(step, [notification], signal)
    if (sent.refused) return [this.sender.giveUp(notification, tries, sent.problem!)]
    if (sent.accepted === 0) return undefined
    progress.remember(notification)
    return sent.held?.size ? [] : [this.sender.toRecord(notification, 'sent', tries)]
  }

  private async drainBacklog({ store, progress }: Step, signal: AbortSignal): Promise<void> {
    const { backlog } = progress
    if (!backlog?.isDue()) return
    // Like a batch, the backlog is sent only by a master that a replica confirms.
    await progress.save(store)
    const { problem, retryAfterMs, accepted = 0 } = (await backlog.drain(signal)) ?? {}
    if (problem !== undefined) this.outcomes.push({ kind: 'failed', problem, retryAfterMs, isBacklog: true })
    else if (accepted > 0) this.outcomes.push({ kind: 'delivered' })
    await progress.save(store)
  }

  /** Works on copies of the lane's state, because sending can fail. */
  private routeBatch(progress: EventProgress, batch: readonly Event[], isDamping: boolean): RoutedEvent[] {
    const damper = new ClusterDamper(progress.damper.serialize())
    const failures = progress.openFailures.copy()
    return batch.map((event) => {
      const route = failures.findRoute(event) ?? this.sender.deps.route(event)
      // The damper also needs the recoveries that the receiver does not get.
      const isAdmitted = damper.admit(event, isDamping, route?.silenced) && route !== undefined
      const routed = { event: this.sender.withLink(event), ...route! }
      if (isAdmitted && !routed.silenced) progress.remember(routed, failures)
      return { ...routed, isAdmitted }
    })
  }

  /** @returns true if more work may be ready immediately */
  private async send(step: Step, page: EventPage, signal: AbortSignal): Promise<boolean> {
    const { store, progress } = step
    const { sender } = this
    const batch = page.events.slice(0, MAX_BATCH_SIZE).map(({ event }) => event)
    const isUrgent = (event: Event) => this.hasUrgentLane(step) && isTrackedByDamper(event)
    if (batch.some(({ subject }) => progress.urgent.find(subject)) && batch.some(isUrgent)) {
      await this.urgent.take(store, progress, batch.filter(isUrgent))
      return true
    }
    await progress.save(store)
    const isDamping = sender.deps.isDamping?.() === true
    const routed = this.routeBatch(progress, batch, isDamping)
    const outgoing = routed.filter(({ isAdmitted, silenced }) => isAdmitted && !silenced)
    if (outgoing.length > 0) await sender.deps.flushStore()
    const tries = this.backoff.failures + 1
    const sent = await this.deliver(step, outgoing, signal, isUrgent)
    // The batch is done up to the first notification that was not accepted, permanently rejected or silenced.
    const firstUnsent = outgoing[sent.accepted + (sent.refused ? 1 : 0)]
    const done = firstUnsent ? routed.slice(0, routed.indexOf(firstUnsent)) : routed
    if (done.length > 0) {
      for (const { event, silenced } of done) progress.damper.admit(event, isDamping, silenced)
      for (const notification of outgoing.slice(0, sent.accepted)) progress.remember(notification)
      const refused = sent.refused && outgoing[sent.accepted]
      const toRecord = (entry: RoutedEvent) =>
        entry === refused
          ? sender.giveUp(entry, tries, sent.problem!)
          : sender.toRecord(entry, entry.silenced ? 'silenced' : 'sent', tries)
      const records = done.filter((entry) => entry.isAdmitted && !sent.held?.has(entry)).map(toRecord)
      const isComplete = !page.hasMore && done.length === page.events.length
      await progress.save(store, isComplete ? page.end : parseCursor(done.at(-1)!.event.id)!, records)
    }
    if (sent.problem === undefined || sent.refused) return page.hasMore || done.length < page.events.length
    await this.urgent.take(store, progress, batch.slice(done.length).filter(isUrgent))
    return false
  }

  /** @param isUrgent true for an event that is not skipped if it is refused */
  private async deliver(
    { progress }: Step,
    notifications: readonly Notification[],
    signal: AbortSignal,
    isUrgent: (event: Event) => boolean = () => false,
  ): Promise<SendResult> {
    const { channel, integration, log, requireDuty, hasUntriedServer } = this.sender.deps
    if (notifications.length === 0) return { accepted: 0 }
    await requireDuty?.()
    const startedAt = performance.now()
    const { refused, ...sent } = await this.sender.attempt(notifications, () =>
      (progress.backlog ?? channel).send(notifications, signal),
    )
    const { accepted, problem, held } = sent
    log.debug(`${integration}: ${accepted} of ${notifications.length} notifications accepted`)
    const isSkipped = refused && !hasUntriedServer?.() && !isUrgent(notifications[accepted]!.event)
    const hasProgress = accepted > (held?.size ?? 0)
    if (problem !== undefined && !isSkipped) {
      this.backoff.recordFailure(problem, startedAt, accepted > 0)
      this.outcomes.push({ kind: 'failed', problem, hasProgress })
      return sent
    }
    this.backoff.recordSuccess()
    this.outcomes.push({ kind: isSkipped ? 'refused' : hasProgress ? 'delivered' : 'idle' })
    return isSkipped ? { ...sent, refused } : sent
  }
}
