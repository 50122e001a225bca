/** The routes by which netqd passes on what its clients present. The CLI does not load this file. */

import type { AdminRoute } from '../core/route.ts'
import { tokenUseReportSchema } from './token-use.ts'

/** Reports the requests that presented an API token. */
export const reportTokenUseRoute = {
  path: '/v1/tokens/used',
  role: 'service',
  schema: () => tokenUseReportSchema,
  invalid: 'invalid token report',
} satisfies AdminRoute
