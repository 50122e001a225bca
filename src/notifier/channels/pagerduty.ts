import type { Notification, SendResult } from '../channel.ts'
import { AdaptiveBatcher, toFailedResult } from './adaptive-batcher.ts'
import { HttpPoster } from './http-post.ts'
import type { IntegrationType } from './integration-type.ts'
import { PagerDutyBacklog, type PagerDutyClient } from './pagerduty-backlog.ts'
import { MAX_INDIVIDUAL_TRIGGERS, PagerDutyBudget, RESERVE_INTERVAL_MS } from './pagerduty-budget.ts'
import { getBurstName, getIncidentName, toPagerDutyBurst, toPagerDutyEvent } from './pagerduty-format.ts'

/**
 * Sends to the PagerDuty Events API v2. An event triggers an incident for its subject, and a recovery
 * resolves it.
 */
export const pagerDutyIntegration: IntegrationType<'pagerduty'> = {
  tracksIncidents: true,
  createChannel(settings, context) {
    const poster = new HttpPoster(settings.url, settings, context)
    const budget = new PagerDutyBudget()
    const client: PagerDutyClient = {
      server: context.server,
      budget,
      async enqueue(payload, signal) {
        if (budget.countAvailable('trigger') === 0) {
          const problem = "waiting for PagerDuty's rate limit of 120 events per minute"
          return { outcome: 'retry', problem, retryAfterMs: RESERVE_INTERVAL_MS }
        }
        budget.recordRequest(payload.event_action === 'resolve')
        return poster.post(JSON.stringify({ routing_key: settings.api_integration_key, ...payload }), signal)
      },
    }
    const singles = new AdaptiveBatcher(1)
    return {
      incidents: {
        getName: getIncidentName,
        getCombinedName: getBurstName,
        needsCombining: (count) =>
          count > Math.max(1, Math.min(MAX_INDIVIDUAL_TRIGGERS, budget.countAvailable('trigger'))),
        countDueResolves: () => budget.countDueResolves(),
      },
      send(notifications, signal, { combinedIncident } = {}) {
        if (combinedIncident !== undefined)
          return sendCombined(client, notifications, combinedIncident, signal)
        return singles.send(notifications, signal, ([notification]) =>
          client.enqueue(toPagerDutyEvent(notification!), signal),
        )
      },
      createBacklog: (state) => new PagerDutyBacklog(client, state),
      close: () => poster.close(),
    }
  },
}

async function sendCombined(
  client: PagerDutyClient,
  notifications: readonly Notification[],
  name: string,
  signal: AbortSignal,
): Promise<SendResult> {
  const { incident, count } = toPagerDutyBurst(notifications, client.server, name)
  const delivery = await client.enqueue(incident, signal)
  if (delivery.outcome === 'accepted') return { accepted: count }
  // A refusal does not say which of the notifications is invalid.
  return toFailedResult(0, { ...delivery, outcome: 'retry' })
}
