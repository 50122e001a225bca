import { AdaptiveBatcher, type DeliveryResult } from '../batches.ts'
import { defineIntegrationType } from '../define.ts'
import { postToReceiver } from '../http.ts'
import { proxySchema } from '../proxy.ts'
import { httpUrlSchema, integrationEntrySchema, requiredStringSchema } from '../schema-fields.ts'
import { formatSlackMessage } from './text.ts'

/**
 * A Slack channel, by its incoming webhook. Everything that is pending goes as one message, as Slack takes
 * about one a second: up to 20 events as they are, more of them as a summary (text.ts).
 */
export const slackIntegration = defineIntegrationType({
  type: 'slack',
  secrets: ['webhook', 'url'],
  schema: (zod) =>
    integrationEntrySchema(zod, 'slack', {
      webhook: httpUrlSchema(zod, 'webhook'),
      /** Put at the end of every message, as it is: `<@netops>` or `@netops`. */
      tag: requiredStringSchema(zod, 'tag').optional(),
      /** Where the messages are sent instead, e.g. a proxy. */
      url: httpUrlSchema(zod, 'url').optional(),
      proxy: proxySchema(zod).optional(),
    }),
  createChannel({ webhook, url, tag, proxy }, { timeoutMs }) {
    const batcher = new AdaptiveBatcher(500)
    return {
      send: (notifications, signal) =>
        batcher.send(notifications, (batch): Promise<DeliveryResult> => {
          const body = JSON.stringify({
            text: formatSlackMessage(batch, tag),
            // Makes `@name` in a tag a mention.
            ...(tag === undefined ? {} : { link_names: true }),
          })
          return postToReceiver({ url: url ?? webhook, body, proxy, signal, timeoutMs })
        }),
      close: async () => {},
    }
  },
})
