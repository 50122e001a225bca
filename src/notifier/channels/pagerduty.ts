import { AdaptiveBatcher } from './adaptive-batcher.ts'
import { HttpPoster } from './http-post.ts'
import type { IntegrationType } from './integration-type.ts'
import { PagerDutyBacklog, type PagerDutyClient } from './pagerduty-backlog.ts'
import { PagerDutyBudget, RESERVE_INTERVAL_MS } from './pagerduty-budget.ts'
import { toPagerDutyEvent } from './pagerduty-format.ts'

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
        budget.recordRequest()
        return poster.post(JSON.stringify({ routing_key: settings.api_integration_key, ...payload }), signal)
      },
    }
    const singles = new AdaptiveBatcher(1)
    return {
      send: (notifications, signal) =>
        singles.send(notifications, signal, ([notification]) =>
          client.enqueue(toPagerDutyEvent(notification!), signal),
        ),
      createBacklog: (state) => new PagerDutyBacklog(client, state),
      close: () => poster.close(),
    }
  },
}
