import { createHmac } from 'node:crypto'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { AdaptiveBatcher } from './adaptive-batcher.ts'
import { formatIsoMillis } from './format.ts'
import { postToReceiver } from './http.ts'
import {
  defineIntegrationType,
  httpUrlSchema,
  integrationEntrySchema,
  requiredStringSchema,
} from './integration-type.ts'
import { proxySchema } from './proxy.ts'
import type { Notification } from './types.ts'

/**
 * Any program that takes JSON by HTTP POST:
 * `{version: 1, server, events: [{id, time, hostname, type, severity, message, subject, recovers, filter}]}`,
 * 1 to 500 events in their order, `time` in ISO 8601.
 *
 * How a receiver checks that it came from here, unchanged and recently: with the same secret it computes
 * HMAC-SHA256 over the text of the header `X-Netq-Timestamp` (seconds since the epoch), a dot, and the body's
 * bytes as they came; in hex, after `sha256=`, that is the header `X-Netq-Signature`. It compares in constant
 * time, and refuses a time stamp that is more than five minutes away. An event can come twice (after a lost
 * answer, or from the next master): its `id` is then the same, so a receiver keeps the ids that it has seen.
 * Any status of 2xx takes all events, unless the body says otherwise: `{"ok": false}`, or one of the ways in
 * which chat services say it (notifier/channels/classify-response.ts).
 */
export const webhookIntegration = defineIntegrationType({
  type: 'webhook',
  secrets: ['url', 'secret'],
  schema: (zod) =>
    integrationEntrySchema(zod, 'webhook', {
      url: httpUrlSchema(zod, 'url'),
      /** What the signature is made with. */
      secret: requiredStringSchema(zod, 'secret', 16),
      proxy: proxySchema(zod).optional(),
    }),
  createChannel({ url, secret, proxy }, { server, timeoutMs }) {
    const batcher = new AdaptiveBatcher(500)
    return {
      send: (notifications, signal) =>
        batcher.send(notifications, (batch) => {
          const body = toSafeJson({ version: 1, server, events: batch.map(toWebhookEvent) })
          const timestamp = String(Math.floor(Date.now() / 1000))
          const headers = {
            'x-netq-timestamp': timestamp,
            'x-netq-signature': signBody(secret, timestamp, body),
          }
          return postToReceiver({ url, body, headers, proxy, signal, timeoutMs })
        }),
      close: async () => {},
    }
  },
})

function toWebhookEvent({ event, filter }: Notification) {
  const { id, time, hostname, type, severity, message, subject, recovers } = event
  return { id, time: formatIsoMillis(time), hostname, type, severity, message, subject, recovers, filter }
}

function signBody(secret: string, timestamp: string, body: string): string {
  return `sha256=${createHmac('sha256', secret).update(`${timestamp}.${body}`).digest('hex')}`
}
