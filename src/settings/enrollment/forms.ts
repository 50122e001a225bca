import type { AdminAction } from '../../console/definitions/console-api.ts'

/** A form on the console's cluster page. */
export const APPROVE_AGENT_ACTION: AdminAction = {
  title: 'Approve an agent',
  description:
    'Allows the pending agent of a new or reinstalled node to report under its requested hostname.',
  fields: {
    host: { label: 'Host', completeAfter: ['config', 'ts', 'accept', 'agent'] },
    // Required: otherwise another agent could claim the name between the preview and the confirmation.
    fingerprint: { label: 'Fingerprint', hint: 'see: netq show enrollment' },
  },
  toWords: ({ host = '', fingerprint = '' }) => [
    'config',
    'ts',
    'accept',
    'agent',
    host,
    'fingerprint',
    fingerprint,
  ],
  hasPreview: true,
  isDestructive: true,
}
