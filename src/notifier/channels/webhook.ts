import { createHmac } from 'node:crypto'
import { toSafeJson } from '../../base/text/format/json.ts'
import type { AlertDetails } from '../../protocol/alerts/notifications.ts'
import type { Notification } from '../channel.ts'
import { formatIsoTimeOrEpoch } from '../page/format.ts'
import { createBatchingChannel } from './adaptive-batcher.ts'
import { HttpPoster } from './http-post.ts'
import type { IntegrationType } from './integration-type.ts'

/**
 * Posts JSON to any HTTP endpoint:
 * `{version: 1, server, events: [{id, time, hostname, type, severity, message, subject, recovers, filter}]}`
 * with 1 to 500 events and `time` in ISO 8601. An event of the type `Alert` also has `alert`.
 * `X-Netq-Signature` is `sha256=` and the hex HMAC-SHA256 of the `X-Netq-Timestamp` header (seconds since the
 * epoch), a dot and the raw body. Receivers should compare it in constant time and reject timestamps that are
 * more than five minutes off.
 * An event can arrive twice, after a lost response or a failover, so receivers should deduplicate by `id`.
 * Any 2xx status accepts all events unless the body reports an error (see `classifyResponse`).
 */
export const webhookIntegration: IntegrationType<'webhook'> = {
  createChannel(settings, context) {
    const poster = new HttpPoster(settings.url, settings, context)
    return createBatchingChannel(
      (batch, signal) => {
        const body = toSafeJson({
          version: 1,
          server: context.server,
          events: batch.flatMap(toWebhookEvents),
        })
        const timestamp = String(Math.floor(Date.now() / 1000))
        const signature = signBody(settings.secret, timestamp, body)
        return poster.post(body, signal, { 'x-netq-timestamp': timestamp, 'x-netq-signature': signature })
      },
      () => poster.close(),
    )
  },
}

function toWebhookEvents({ missedPage, event, filter }: Notification) {
  return [missedPage ?? [], event].flat().map((one) => toWebhookEvent({ event: one, filter }))
}

function toWebhookEvent({ event, filter }: Notification) {
  const { id, hostname, type, severity, message, subject, recovers } = event
  const time = formatIsoTimeOrEpoch(event.time)
  const alert = event.alert && toWebhookAlert(event.alert)
  return { id, time, hostname, type, severity, message, subject, recovers, filter, alert }
}

function toWebhookAlert(alert: AlertDetails) {
  const { id, severity, escalatedFrom, summary, cause, labels, conditions, conditionCount, url } = alert
  const since = formatIsoTimeOrEpoch(alert.since)
  return {
    id,
    severity,
    escalatedFrom,
    since,
    summary,
    cause,
    labels,
    conditions,
    conditionCount,
    url,
    correction: alert.isCorrection,
  }
}

function signBody(secret: string, timestamp: string, body: string): string {
  return `sha256=${createHmac('sha256', secret).update(`${timestamp}.${body}`).digest('hex')}`
}
