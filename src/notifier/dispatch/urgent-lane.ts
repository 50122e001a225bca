import type { StoredAlert, StoredCondition } from '../../protocol/alerts/alert.ts'
import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import type { Event, Notification } from '../channel.ts'
import type { DeliveryOutcome } from '../duties/delivery-duty.ts'
import { isCursorBefore, parseCursor } from '../store/cursor.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { Backoff, isTooOld } from './backoff.ts'
import { isTrackedByDamper } from './cluster-damper.ts'
import type { EventProgress } from './event-progress.ts'
import { MAX_ROUND_MS } from './isolation.ts'
import type { ReceiverSender } from './receiver-sender.ts'
import { sendSuperseding } from './superseding.ts'
import type { UrgentSubject } from './urgent-events.ts'

/**
 * Gives the events about the telemetry servers the guarantees of an alert, because they stand for one. They
 * normally go with the log. Once that has failed or fallen behind, they wait here, in order by subject.
 */
export class UrgentLane {
  readonly backoff: Backoff
  private readonly sender: ReceiverSender

  constructor(sender: ReceiverSender) {
    this.sender = sender
    this.backoff = new Backoff(sender)
  }

  /** Takes the failures of firing alerts that the cursor has not reached. The log may no longer have them. */
  async takeOverdue(
    store: NotifierStore,
    progress: EventProgress,
    alerts: readonly StoredAlert[],
  ): Promise<void> {
    const overdue = listOpenConditions(alerts.filter(({ state }) => state === 'firing'))
      .flatMap(toFailureEvent)
      .filter((event) => isCursorBefore(progress.cursor, parseCursor(event.id)!))
      .filter((event) => !progress.urgent.isTaken(event))
    await this.take(store, progress, overdue)
  }

  /** After a gap in the log, ends the failures that no alert has any longer. */
  async takeLostRecoveries(
    store: NotifierStore,
    progress: EventProgress,
    alerts: readonly StoredAlert[],
    gap: Event,
  ): Promise<void> {
    const open = new Set(listOpenConditions(alerts).map(({ key }) => key))
    const ended = progress.openFailures.listWithKind().filter(({ subject }) => !open.has(subject))
    const recoveries = ended.map(({ subject, kind }, index): Event => {
      const [type = '', hostname = '', ...object] = subject.split(' ')
      const message = `CLUSTER: ${object.join(' ')}: its alert has ended`
      const id = `${gap.id}-end${index}`
      return { id, time: gap.time, hostname, type, kind, severity: 'INFO', message, subject, recovers: true }
    })
    await this.take(store, progress, recoveries.filter(isTrackedByDamper))
  }

  /** Routes and damps events ahead of the cursor, as the log's lane would have done. */
  async take(store: NotifierStore, progress: EventProgress, events: readonly Event[]): Promise<void> {
    if (events.length === 0) return
    const isDamping = this.sender.deps.isDamping?.() === true
    const records = events.flatMap((event) => {
      const route = progress.route(event)
      progress.urgent.markTaken(event)
      if (!progress.damper.admit(event, isDamping, route?.silenced) || !route) return []
      if (route.silenced) return this.sender.toRecord({ event, filter: route.filter }, 'silenced', 0)
      return this.add(progress, event, route.filter)
    })
    await progress.save(store, progress.cursor, records)
  }

  /** @returns the records of the events that no longer fit */
  add(progress: EventProgress, event: Event, filter: string): DeliveryRecord[] {
    progress.remember({ event, filter })
    return progress.urgent.add({ event, filter }).map((lost) => this.sender.toRecord(lost, 'missed', 0))
  }

  listDue({ urgent }: EventProgress): UrgentSubject[] {
    if (this.sender.isWaiting) return []
    const isFresh = ({ trouble, hasNew }: UrgentSubject) => !trouble || hasNew
    const failed = this.backoff.isOver ? urgent.waiting.filter((entry) => !isFresh(entry)) : []
    return [...urgent.waiting.filter(isFresh), ...failed]
  }

  /** Sends each subject on its own, so that a refused one holds up no other. */
  async step(
    store: NotifierStore,
    progress: EventProgress,
    signal: AbortSignal,
  ): Promise<DeliveryOutcome | undefined> {
    const { sender, backoff } = this
    if (!progress.urgent.trouble) backoff.reset()
    const due = this.listDue(progress)
    if (due.length === 0) return undefined
    const isRetry = backoff.isOver
    await progress.save(store)
    await sender.deps.flushStore()
    const startedAt = performance.now()
    let problem: string | undefined
    for (const entry of due) {
      problem = (await this.send(store, progress, entry, signal)) ?? problem
      if (sender.isWaiting || performance.now() - startedAt > MAX_ROUND_MS) break
    }
    if (problem === undefined) return { kind: 'delivered' }
    if (isRetry) backoff.recordFailure(problem, startedAt)
    return { kind: 'failed', problem }
  }

  /** @returns the problem, if the subject has failed */
  private async send(
    store: NotifierStore,
    progress: EventProgress,
    entry: UrgentSubject,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { sender } = this
    const { notifications, trouble } = entry
    const attempt = async (part: readonly Notification[]) => {
      await sender.deps.requireDuty?.()
      return sender.attempt(part, () => (progress.backlog ?? sender.deps.channel).send(part, signal))
    }
    const mayContinue = () => !signal.aborted && !sender.isWaiting
    const result = await sendSuperseding(notifications, attempt, mayContinue)
    const { accepted, held, superseded, waiting, problem } = result
    const tries = this.backoff.failures + 1
    // The subject may have been failing since before its first waiting event.
    const isExpired =
      problem !== undefined &&
      trouble !== undefined &&
      isTooOld(Math.max(trouble.since, waiting[0]!.event.time))
    const lost = isExpired ? [...superseded, { notification: waiting[0]!, problem }] : superseded
    progress.urgent.settle(entry, accepted.length + lost.length, problem)
    await progress.save(store, progress.cursor, [
      ...lost.map((one) => sender.giveUp(one.notification, tries, one.problem)),
      ...accepted.filter((one) => !held.has(one)).map((one) => sender.toRecord(one, 'sent', tries)),
    ])
    return problem
  }
}

const listOpenConditions = (alerts: readonly StoredAlert[]): StoredCondition[] =>
  alerts
    .filter(({ state }) => state !== 'resolved')
    .flatMap(({ conditions }) => conditions)
    .filter(({ isSentAsEvent, clearedAt }) => isSentAsEvent && clearedAt === undefined)

function toFailureEvent(condition: StoredCondition): Event[] {
  const { event, since: time, hostname, name: type, severity, message, key: subject } = condition
  return event ? [{ ...event, time, hostname, type, severity, message, subject, recovers: false }] : []
}
