/**
 * Requests that a local daemon has cts-auth pass on, because only cts-auth can reach the other servers. The
 * CLI does not load this file.
 */

import { MAX_NOTIFIER_BODY_BYTES, peerRequestSchemas } from '../cluster/peer.ts'
import type { AdminRoute } from '../core/route.ts'

/** netq-stats-pushd fills its gaps from the peer `server`. */
export const relayStatsRoute = {
  path: '/v1/stats/ask',
  role: 'service',
  auditName: 'peer statistics request',
  schema: (z) => peerRequestSchemas.stats.and(z.object({ server: z.unknown().optional() })),
  invalid: 'invalid statistics query',
} satisfies AdminRoute

/** netq-history fills its gaps from the peer `server`. */
export const relayHistoryRoute = {
  path: '/v1/past/ask',
  role: 'service',
  auditName: 'peer history request',
  schema: (z) => peerRequestSchemas.past.and(z.object({ server: z.unknown().optional() })),
  invalid: 'invalid history query',
} satisfies AdminRoute

/** The notifier has the master record the notifications that it sent during a write outage. */
export const recordDeliveriesRoute = {
  path: '/v1/notifier/record',
  role: 'service',
  schema: () => peerRequestSchemas.notifier.options[2],
  invalid: 'invalid notification records',
  maxBodyBytes: MAX_NOTIFIER_BODY_BYTES,
} satisfies AdminRoute
