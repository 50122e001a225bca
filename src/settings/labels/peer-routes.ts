import { z } from 'zod'
import { editOutcomeSchema } from '../framework/named-setting.ts'
import { MAX_STORED_LABEL_CHARS } from './schema.ts'

/** Forwards the labels to the master. */
export const labelsWriteRoute = {
  path: '/v1/settings/labels',
  // Replaces all labels, if `previous` is still their revision. Otherwise the outcome is TAKEN.
  request: z.object({
    previous: z.string().max(36),
    revision: z.uuid(),
    text: z.string().max(MAX_STORED_LABEL_CHARS),
  }),
  response: z.object({ outcome: editOutcomeSchema }),
  bodyLimit: 4 * MAX_STORED_LABEL_CHARS,
}
