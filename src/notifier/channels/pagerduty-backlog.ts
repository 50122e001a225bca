import { isNotice } from '../../protocol/alerts/notifications.ts'
import type { Backlog, Notification, SendResult, SettledNotification } from '../channel.ts'
import { evictOldest } from '../evict-oldest.ts'
import { type DeliveryResult, toFailedResult } from './adaptive-batcher.ts'
import { MAX_INDIVIDUAL_TRIGGERS, type PagerDutyBudget } from './pagerduty-budget.ts'
import {
  getBurstName,
  getIncidentName,
  toPagerDutyBurst,
  toPagerDutyEvent,
  toPagerDutyResolve,
} from './pagerduty-format.ts'

/** These bound the stored state. The incident of a forgotten burst stays open. */
const MAX_HELD_RECOVERIES = 5000
const MAX_OPEN_BURSTS = 100
/** Leaves room for the other recoveries, which would otherwise stop the queue and the triggers in it. */
const MAX_HELD_WITH_PRECAUTIONS = 4000
/** As PagerDuty recommends. */
const RETRY_INTERVAL_MS = 30_000

export interface PagerDutyClient {
  readonly server: string
  readonly budget: PagerDutyBudget
  enqueue(payload: { readonly event_action: string }, signal: AbortSignal): Promise<DeliveryResult>
}

interface HeldRecovery {
  readonly notification: Notification
  /** It probably has no incident, because a burst or an alert reported its failure. It goes last. */
  readonly isPrecaution: boolean
  /** It resolves the incident that an escalation replaced. It is not an event, so it is not recorded. */
  readonly isSuperseded?: true
}

interface StoredBacklog {
  readonly recoveries?: readonly HeldRecovery[]
  readonly bursts?: readonly (readonly [key: string, subjects: readonly string[]])[]
}

/**
 * Sends triggers at once, and holds recoveries back until the rate limit has room for them. It resolves the
 * incident of a burst when all of its failures have recovered.
 */
export class PagerDutyBacklog implements Backlog {
  private readonly client: PagerDutyClient
  /** By incident name. */
  private readonly recoveries: Map<string, HeldRecovery>
  /** The incident names of the open failures, by the `dedup_key` of their burst. */
  private readonly bursts: Map<string, Set<string>>
  private readonly settled: SettledNotification[] = []
  private notBefore = 0
  private failure: string | undefined

  constructor(client: PagerDutyClient, state: string) {
    const { recoveries = [], bursts = [] } = JSON.parse(state || '{}') as StoredBacklog
    this.client = client
    this.recoveries = new Map(recoveries.map((held) => [getIncidentName(held.notification.event), held]))
    this.bursts = new Map(bursts.map(([key, subjects]) => [key, new Set(subjects)]))
  }

  get problem(): string | undefined {
    return this.failure
  }

  async send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    const held = new Set<Notification>()
    let accepted = 0
    let maxBurstSize = notifications.length
    let maxIndividual = MAX_INDIVIDUAL_TRIGGERS
    while (accepted < notifications.length) {
      const batch = notifications.slice(accepted, accepted + maxBurstSize)
      const first = batch[0]!
      const isBurst = !first.event.recovers && this.needsBurst(batch, maxIndividual)
      // What does not fit in a burst becomes another one.
      if (isBurst) maxIndividual = 1
      const delivery = first.event.recovers
        ? this.holdRecovery(first, held)
        : await (isBurst ? this.sendBurst(batch, held, signal) : this.sendTrigger(first, signal))
      if (delivery.outcome === 'accepted') accepted += delivery.count ?? 1
      else if (delivery.outcome === 'refused' && isBurst) maxBurstSize = Math.ceil(batch.length / 2)
      else return { ...toFailedResult(accepted, delivery), held }
    }
    return { accepted, held }
  }

  isDue(): boolean {
    if (performance.now() < this.notBefore || this.client.budget.countDueResolves() === 0) return false
    return this.hasResolves()
  }

  async drain(signal: AbortSignal): Promise<SendResult> {
    const dueCount = this.client.budget.countDueResolves()
    let count = 0
    for (; count < dueCount && this.hasResolves(); count++) {
      const delivery = await this.resolveNext(signal)
      this.failure = delivery.outcome === 'retry' ? delivery.problem : undefined
      if (delivery.outcome === 'retry') {
        this.notBefore = performance.now() + Math.max(RETRY_INTERVAL_MS, delivery.retryAfterMs ?? 0)
        return toFailedResult(count, delivery)
      }
    }
    return { accepted: count }
  }

  takeSettled(): SettledNotification[] {
    return this.settled.splice(0)
  }

  serialize(): string {
    if (this.recoveries.size === 0 && this.bursts.size === 0) return ''
    const bursts = [...this.bursts].map(([key, subjects]) => [key, [...subjects]] as const)
    return JSON.stringify({ recoveries: [...this.recoveries.values()], bursts } satisfies StoredBacklog)
  }

  private hasResolves(): boolean {
    return this.recoveries.size > 0 || this.findRecoveredBurst() !== undefined
  }

  private needsBurst(batch: readonly Notification[], maxIndividual: number): boolean {
    const triggers = batch.filter(({ event }) => !event.recovers)
    const resolves = triggers.filter(({ event }) => this.recoveries.has(getIncidentName(event)))
    const available = this.client.budget.countAvailable('trigger') - resolves.length
    return triggers.length > Math.max(1, Math.min(maxIndividual, available))
  }

  private async sendTrigger(notification: Notification, signal: AbortSignal): Promise<DeliveryResult> {
    // Sent later, the resolve of the previous failure would close this one.
    const previous = this.recoveries.get(getIncidentName(notification.event))
    const resolved = previous && (await this.sendResolve(previous, signal))
    if (resolved?.outcome === 'retry') return resolved
    const delivery = await this.client.enqueue(toPagerDutyEvent(notification), signal)
    // Also if it was refused, because the resolution of the alert names only the new severity.
    if (delivery.outcome !== 'retry') this.holdSuperseded(notification)
    return delivery
  }

  private async sendBurst(
    batch: readonly Notification[],
    held: Set<Notification>,
    signal: AbortSignal,
  ): Promise<DeliveryResult> {
    const { incident, count } = toPagerDutyBurst(batch, this.client.server, getBurstName(batch[0]!.event))
    const included = batch.slice(0, count)
    const isAwaited = ({ event }: Notification) => !event.recovers && !isNotice(event)
    const subjects = new Set(included.filter(isAwaited).map(({ event }) => getIncidentName(event)))
    // Before the request, because the incident can be open although the response is lost.
    if (subjects.size > 0) this.bursts.set(incident.dedup_key, subjects)
    evictOldest(this.bursts, MAX_OPEN_BURSTS)
    const delivery = await this.client.enqueue(incident, signal)
    if (delivery.outcome !== 'accepted') return delivery
    for (const [index, notification] of included.entries()) {
      if (isAwaited(notification)) {
        subjects.add(getIncidentName(notification.event))
        this.holdSuperseded(notification)
      } else if (notification.event.recovers && this.holdRecovery(notification, held).outcome !== 'accepted')
        return { outcome: 'accepted', count: index }
    }
    return { outcome: 'accepted', count }
  }

  private holdRecovery(notification: Notification, held: Set<Notification>): DeliveryResult {
    const name = getIncidentName(notification.event)
    const isPrecaution = this.removeFromBursts(name) || notification.isReplacedByAlert === true
    if (this.recoveries.has(name)) return { outcome: 'accepted' }
    const problem = `${this.recoveries.size} recoveries are waiting for PagerDuty's rate limit`
    if (this.recoveries.size < (isPrecaution ? MAX_HELD_WITH_PRECAUTIONS : MAX_HELD_RECOVERIES))
      this.recoveries.set(name, { notification, isPrecaution })
    else if (isPrecaution) this.settled.push({ notification, problem })
    else return { outcome: 'retry', problem }
    held.add(notification)
    return { outcome: 'accepted' }
  }

  /**
   * After an escalation, queues the resolve for the incident of the previous severity. Alerts come this way
   * only until the store's migration, while a server of the last release may continue with this backlog.
   */
  private holdSuperseded({ event, filter }: Notification): void {
    if (!event.alert?.escalatedFrom) return
    const previous = {
      ...event,
      recovers: true,
      alert: { ...event.alert, severity: event.alert.escalatedFrom },
    }
    const name = getIncidentName(previous)
    const isPrecaution = this.removeFromBursts(name)
    this.recoveries.set(name, { notification: { event: previous, filter }, isPrecaution, isSuperseded: true })
  }

  /** Returns true if a burst was waiting for this recovery. */
  private removeFromBursts(name: string): boolean {
    return [...this.bursts.values()].filter((subjects) => subjects.delete(name)).length > 0
  }

  private findRecoveredBurst(): string | undefined {
    return [...this.bursts].find(([, subjects]) => subjects.size === 0)?.[0]
  }

  private async resolveNext(signal: AbortSignal): Promise<DeliveryResult> {
    const burst = this.findRecoveredBurst()
    if (burst === undefined) {
      const recoveries = [...this.recoveries.values()]
      const next = recoveries.find(({ isPrecaution }) => !isPrecaution) ?? recoveries[0]!
      return this.sendResolve(next, signal)
    }
    const delivery = await this.client.enqueue(toPagerDutyResolve(burst), signal)
    if (delivery.outcome !== 'retry') this.bursts.delete(burst)
    return delivery
  }

  private async sendResolve(recovery: HeldRecovery, signal: AbortSignal): Promise<DeliveryResult> {
    const { notification, isSuperseded } = recovery
    const delivery = await this.client.enqueue(toPagerDutyEvent(notification), signal)
    if (delivery.outcome === 'retry') return delivery
    this.failure = undefined
    this.recoveries.delete(getIncidentName(notification.event))
    if (isSuperseded) return delivery
    this.settled.push({ notification, ...(delivery.outcome === 'refused' && { problem: delivery.problem }) })
    return delivery
  }
}
