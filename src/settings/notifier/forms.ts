import type { AdminAction } from '../../protocol/console/console-api.ts'

/** A form on the console's cluster page. */
export const TEST_CHANNEL_ACTION: AdminAction = {
  title: 'Test a channel',
  description: 'Sends one test notification to the channel.',
  fields: { integration: { label: 'Channel', completeAfter: ['test', 'channel'] } },
  toWords: ({ integration = '' }) => ['test', 'channel', integration],
}
