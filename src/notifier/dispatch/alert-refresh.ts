import { toFiringEvent } from '../../protocol/events/alert-event.ts'
import { parseStoredAlerts } from '../../store/read/alerts.ts'
import type { Notification } from '../channel.ts'
import type { DeliveryOutcome } from '../duties/delivery-duty.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { HELD_RECHECK_MS } from './backlog-records.ts'
import { Backoff } from './backoff.ts'
import { MAX_ROUND_MS, sendIsolatingFailures } from './isolation.ts'
import type { ReceiverSender } from './receiver-sender.ts'

const REFRESH_INTERVAL_MS = 60_000
/** How long other work may put off a refresh. The receiver expires an alert after an hour. */
const MAX_POSTPONEMENT_MS = 120_000

/** Repeats the open alerts to a receiver that would otherwise expire them. */
export class AlertRefresh {
  readonly backoff: Backoff
  private readonly sender: ReceiverSender
  /** By the monotonic clock. */
  private dueAt = 0
  /** It outlasts a term of the duty, because each failure ends one. */
  private postponedSince: number | undefined

  constructor(sender: ReceiverSender) {
    this.sender = sender
    this.backoff = new Backoff(sender)
  }

  getDelayMs(): number {
    if (!this.sender.deps.channel.refresh) return Infinity
    return Math.max(this.dueAt - performance.now(), this.backoff.remainingMs, HELD_RECHECK_MS)
  }

  restart(): void {
    this.dueAt = 0
  }

  forgetFailures(): void {
    this.backoff.reset()
    this.postponedSince = undefined
  }

  /** Asks to leave the refresh out of this step. Returns false if it has waited too long for that. */
  postpone(): boolean {
    const now = performance.now()
    if (now < this.dueAt) return true
    this.postponedSince ??= now
    return now - this.postponedSince < MAX_POSTPONEMENT_MS
  }

  /** @param isUnsent true for an alert whose page still waits, and must not be overtaken */
  async step(
    store: NotifierStore,
    isUnsent: (id: string) => boolean,
    signal: AbortSignal,
  ): Promise<DeliveryOutcome | undefined> {
    const { sender, backoff } = this
    const { channel, route, integration } = sender.deps
    if (!channel.refresh || performance.now() < this.dueAt || !backoff.isOver) return undefined
    const firing = parseStoredAlerts(await store.readObservations()).flatMap((alert): Notification[] => {
      if (alert.state !== 'firing' || !alert.notification || isUnsent(alert.id)) return []
      const event = { ...toFiringEvent(alert, alert.notification.time, 'informed'), id: `alert-${alert.id}` }
      const routed = route(event)
      return routed && !routed.silenced ? [{ event: sender.withLink(event), filter: routed.filter }] : []
    })
    // An isolated master must not keep alive what its successor has resolved.
    if (firing.length > 0) await store.confirmTerm(integration)
    this.postponedSince = undefined
    const startedAt = performance.now()
    const problems: string[] = []
    const attempt = async (part: readonly Notification[]) => {
      const result = await sender.attempt(part, () => channel.refresh!(part, signal), { isRepeat: true })
      if (result.problem !== undefined) problems.push(result.problem)
      return result
    }
    const mayContinue = () => !sender.isWaiting && performance.now() - startedAt < MAX_ROUND_MS
    await sendIsolatingFailures(firing, attempt, mayContinue)
    const [problem] = problems
    if (problem !== undefined) {
      backoff.recordFailure(problem, startedAt)
      return { kind: 'failed', problem }
    }
    backoff.recordSuccess()
    this.dueAt = performance.now() + REFRESH_INTERVAL_MS
    return firing.length > 0 ? { kind: 'delivered' } : undefined
  }
}
