/** The routes of netq-history, on its Unix socket. */

import { peerRequestSchemas } from '../cluster/peer.ts'
import type { Route } from '../core/route.ts'

/** Answers a peer's HistoryPeerRequest, which cts-auth passes on. */
export const readHistoryRoute = {
  path: '/v1/past',
  schema: () => peerRequestSchemas.past,
  invalid: 'invalid history request',
} satisfies Route

/** Responds with HistoryStats. */
export const historyStatsRoute = { path: '/v1/past/figures' } satisfies Route

/** Reports a corrupt chunk by its ID, and responds once the chunk is excluded. */
export const reportCorruptChunkRoute = {
  path: '/v1/past/damaged',
  schema: (z) => z.object({ id: z.int() }),
  invalid: 'invalid chunk ID',
} satisfies Route
