import { createBatchingChannel, type DeliveryResult } from './adaptive-batcher.ts'
import { isCaUnused, UNUSED_CA_ISSUE } from './ca.ts'
import { HttpPoster } from './http-post.ts'
import {
  defineIntegration,
  httpUrlSchema,
  integrationEntrySchema,
  singleLineTextSchema,
} from './integration-type.ts'
import { proxySchema } from './proxy.ts'
import { buildSlackBlocks, formatSlackText } from './slack-format.ts'
import type { Notification } from './types.ts'

/** A relay may answer blocks with an error that looks temporary, which must not hold back a page for good. */
const MAX_FAILURES_WITH_BLOCKS = 2

/** Sends all pending events as one message, because a Slack webhook accepts about one per second. */
export const slackIntegration = defineIntegration({
  type: 'slack',
  secrets: ['webhook', 'url'],
  schema: (zod) =>
    integrationEntrySchema(zod, 'slack', {
      webhook: httpUrlSchema(zod, 'webhook').describe("the URL of Slack's incoming webhook"),
      tag: singleLineTextSchema(zod, 'tag').describe('appended to every message, such as @netops').optional(),
      url: httpUrlSchema(zod, 'url').describe('a relay to post to instead').optional(),
      proxy: proxySchema(zod).optional(),
    }).refine(({ ca, url, webhook }) => !isCaUnused(ca, url ?? webhook), UNUSED_CA_ISSUE),
  createChannel(settings, context) {
    const { webhook, url, tag } = settings
    const poster = new HttpPoster(url ?? webhook, settings, context)
    // `link_names` turns `@name` in the tag into a mention.
    const options = { unfurl_links: false, ...(tag === undefined ? {} : { link_names: true }) }
    let failures = 0
    async function deliver(batch: readonly Notification[], signal: AbortSignal): Promise<DeliveryResult> {
      const message = { text: formatSlackText(batch, tag), ...options }
      const blocks = failures < MAX_FAILURES_WITH_BLOCKS ? buildSlackBlocks(batch, tag) : undefined
      let result = await poster.post(JSON.stringify({ ...message, blocks }), signal)
      if (blocks && result.outcome === 'refused') result = await poster.post(JSON.stringify(message), signal)
      failures = result.outcome === 'retry' ? failures + 1 : 0
      return result
    }
    return createBatchingChannel(deliver, () => poster.close())
  },
})
