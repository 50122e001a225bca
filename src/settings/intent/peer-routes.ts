import { z } from 'zod'
import { MAX_CHECK_INPUT_CHARS } from '../framework/configuration.ts'

/** Forwards the intent to the master. */
export const intentWriteRoute = {
  path: '/v1/settings/intent',
  // The rules as JSON. Empty text deletes them.
  request: z.object({ text: z.string().max(MAX_CHECK_INPUT_CHARS) }),
  response: z.object({}),
  bodyLimit: 4 * MAX_CHECK_INPUT_CHARS,
}
