import type { Notification } from '../channel.ts'
import { createBatchingChannel, type DeliveryResult } from './adaptive-batcher.ts'
import { HttpPoster } from './http-post.ts'
import type { IntegrationType } from './integration-type.ts'
import { buildSlackBlocks, formatSlackText } from './slack-format.ts'

/** A relay may answer blocks with an error that looks temporary, which must not hold back a page for good. */
const MAX_FAILURES_WITH_BLOCKS = 2

/** Sends all pending events as one message, because a Slack webhook accepts about one per second. */
export const slackIntegration: IntegrationType<'slack'> = {
  createChannel(settings, context) {
    const { webhook, url } = settings
    const poster = new HttpPoster(url ?? webhook, settings, context)
    let failures = 0
    async function deliver(batch: readonly Notification[], signal: AbortSignal): Promise<DeliveryResult> {
      // The summary of missed alerts wakes nobody.
      const tag = batch.every(({ event }) => event.missedAlerts) ? undefined : settings.tag
      // `link_names` turns `@name` in the tag into a mention.
      const options = { unfurl_links: false, ...(tag === undefined ? {} : { link_names: true }) }
      const message = { text: formatSlackText(batch, tag), ...options }
      const blocks = failures < MAX_FAILURES_WITH_BLOCKS ? buildSlackBlocks(batch, tag) : undefined
      let result = await poster.post(JSON.stringify({ ...message, blocks }), signal)
      if (blocks && result.outcome === 'refused') result = await poster.post(JSON.stringify(message), signal)
      failures = result.outcome === 'retry' ? failures + 1 : 0
      return result
    }
    return createBatchingChannel(deliver, () => poster.close())
  },
}
