import type { AdminAction } from '../../console/definitions/console-api.ts'

/** A form on the console's cluster page. */
export const TEST_CHANNEL_ACTION: AdminAction = {
  title: 'Test a channel',
  description: 'Sends one test notification to the channel.',
  fields: { integration: { label: 'Channel', completeAfter: ['config', 'ts', 'notifier', 'test'] } },
  toWords: ({ integration = '' }) => ['config', 'ts', 'notifier', 'test', integration],
}
