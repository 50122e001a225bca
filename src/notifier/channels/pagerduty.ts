import { createHash } from 'node:crypto'
import { AdaptiveBatcher, type DeliveryResult } from './adaptive-batcher.ts'
import {
  formatIsoMillis,
  formatSeverityCounts,
  formatTypeCounts,
  getHighestSeverity,
  toSingleLine,
  truncateMessage,
} from './format.ts'
import { postToReceiver } from './http.ts'
import {
  defineIntegrationType,
  httpUrlSchema,
  integrationEntrySchema,
  requiredStringSchema,
} from './integration-type.ts'
import { proxySchema } from './proxy.ts'
import type { Notification, SendResult } from './types.ts'

/**
 * PagerDuty takes 512 KB an event; what is around the list of a burst's events is less than the difference.
 */
const MAX_BURST_BYTES = 500 * 1024

/** The event of the API for one notification, without its routing key. */
export function toPagerDutyEvent({ event, filter }: Notification) {
  const dedup = { dedup_key: toDedupKey(event.subject) }
  if (event.recovers) return { event_action: 'resolve', ...dedup }
  return {
    event_action: 'trigger',
    ...dedup,
    payload: {
      summary: formatSummary(event.message),
      source: event.hostname || 'netq',
      severity: event.severity.toLowerCase(),
      timestamp: formatIsoMillis(event.time),
      class: event.type,
      component: toSingleLine(event.subject),
      custom_details: { id: event.id, filter: toSingleLine(filter), message: formatDetail(event.message) },
    },
  }
}

/**
 * One event of the API for many notifications, with the ids and messages of all that fit into it.
 * @returns `count`: how many are in it, from the first
 */
export function toPagerDutyBurst(notifications: readonly Notification[], server: string) {
  const events: string[] = []
  let bytes = 0
  for (const { event } of notifications) {
    const line = `${event.id} ${formatIsoMillis(event.time)} ${event.severity} ${formatDetail(event.message)}`
    bytes += Buffer.byteLength(JSON.stringify(line)) + 1
    if (bytes > MAX_BURST_BYTES) break
    events.push(line)
  }
  const included = notifications.slice(0, events.length)
  const incident = {
    event_action: 'trigger',
    dedup_key: toDedupKey(`netq burst ${included[0]?.event.id}`),
    payload: {
      summary: formatSummary(
        `${included.length} events: ${formatSeverityCounts(included)} (${formatTypeCounts(included)})`,
      ),
      source: server,
      severity: getHighestSeverity(included).toLowerCase(),
      timestamp: formatIsoMillis(included[0]?.event.time ?? 0),
      class: 'burst',
      custom_details: { events },
    },
  }
  return { incident, count: included.length }
}

/** PagerDuty takes keys of up to 255 characters; a longer one is told by its hash. */
function toDedupKey(subject: string): string {
  return subject.length <= 255 ? subject : `sha256 ${createHash('sha256').update(subject).digest('hex')}`
}

/** PagerDuty takes up to 1,024 characters. */
const formatSummary = (message: string) => truncateMessage(toSingleLine(message), 1024) || '(no message)'

const formatDetail = (message: string) => truncateMessage(toSingleLine(message), 10_000)

/** PagerDuty answers 429 to about this many events a second: more than that are told as one incident. */
const MAX_INDIVIDUAL_EVENTS = 50

/**
 * PagerDuty's Events API v2. An event opens an incident for its subject, or closes it if it is the end of the
 * trouble.
 *
 * More than 50 that are pending become one incident with all of them. What closed in a burst is closed first,
 * one subject at a time, as an incident from before the burst may be open for it; the burst's own incident
 * comes last, so that a repeat after a failure never opens a second one (its key is the first event's id,
 * which stays the first one pending).
 */
export const pagerDutyIntegration = defineIntegrationType({
  type: 'pagerduty',
  tracksIncidents: true,
  secrets: ['api_access_key', 'api_integration_key'],
  schema: (zod) =>
    integrationEntrySchema(zod, 'pagerduty', {
      /** The routing key: which service the incidents are for. */
      api_integration_key: requiredStringSchema(zod, 'api_integration_key'),
      /**
       * In files from NetQ. Version 2 of the API asks for the integration key alone, so it is kept and never
       * sent.
       */
      api_access_key: requiredStringSchema(zod, 'api_access_key').optional(),
      url: httpUrlSchema(zod, 'url').default('https://events.pagerduty.com/v2/enqueue'),
      proxy: proxySchema(zod).optional(),
    }),
  createChannel({ api_integration_key: key, url, proxy }, { server, timeoutMs }) {
    const enqueue = (incident: object, signal: AbortSignal): Promise<DeliveryResult> =>
      postToReceiver({
        url,
        body: JSON.stringify({ routing_key: key, ...incident }),
        proxy,
        signal,
        timeoutMs,
      })
    return new PagerDutyChannel(server, enqueue)
  },
})

type Enqueue = (incident: object, signal: AbortSignal) => Promise<DeliveryResult>

class PagerDutyChannel {
  private readonly server: string
  private readonly enqueue: Enqueue
  private readonly singles = new AdaptiveBatcher(1)
  private readonly bursts = new AdaptiveBatcher(500)
  /**
   * Ids of the ends that were sent of a burst that is not taken yet: without them 429 would make it begin
   * again for ever.
   */
  private readonly resolvedIds = new Set<string>()

  constructor(server: string, enqueue: Enqueue) {
    this.server = server
    this.enqueue = enqueue
  }

  send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    if (notifications.length <= MAX_INDIVIDUAL_EVENTS) {
      return this.singles.send(notifications, ([notification]) => this.sendSingle(notification!, signal))
    }
    return this.bursts.send(notifications, (batch) =>
      batch.length === 1 ? this.sendSingle(batch[0]!, signal) : this.sendBurst(batch, signal),
    )
  }

  async close(): Promise<void> {}

  private sendSingle(notification: Notification, signal: AbortSignal): Promise<DeliveryResult> {
    return this.enqueue(toPagerDutyEvent(notification), signal)
  }

  private async sendBurst(batch: readonly Notification[], signal: AbortSignal): Promise<DeliveryResult> {
    const { incident, count } = toPagerDutyBurst(batch, this.server)
    const included = batch.slice(0, count)
    const hasProblem = included.some(({ event }) => !event.recovers)
    for (const recovery of findRecoveries(included)) {
      if (this.resolvedIds.has(recovery.event.id)) continue
      const delivery = await this.sendSingle(recovery, signal)
      if (delivery.outcome === 'retry') return delivery
      // Otherwise it is in the burst's incident all the same.
      if (delivery.outcome === 'refused' && !hasProblem) return delivery
      this.resolvedIds.add(recovery.event.id)
    }
    // Nobody is to be woken by ends alone.
    const delivery = hasProblem ? await this.enqueue(incident, signal) : ({ outcome: 'accepted' } as const)
    if (delivery.outcome !== 'accepted') return delivery
    this.resolvedIds.clear()
    return { outcome: 'accepted', count }
  }
}

/** The last event of every subject whose trouble is over at the end of the burst. */
function findRecoveries(notifications: readonly Notification[]): Notification[] {
  const last = new Map(notifications.map((notification) => [notification.event.subject, notification]))
  return [...last.values()].filter(({ event }) => event.recovers)
}
