import { z } from 'zod'
import {
  baselineCommandSchema,
  baselineOutcomeSchema,
  MAX_BASELINE_RESPONSE_BYTES,
} from '../../protocol/checks/baseline-commands.ts'
import {
  MAX_HISTORY_BODY_BYTES,
  MAX_NOTIFIER_BODY_BYTES,
  MAX_RESTORE_STAGING_BODY_BYTES,
  MAX_SAMPLES_BODY_BYTES,
  peerRequestSchemas,
  peerResponseSchemas,
} from '../../protocol/cluster/peer.ts'
import type { Route } from '../../protocol/core/route.ts'

/** A route of the API between the servers' cts-auth, on port 9001. A pinned certificate authorizes it. */
export interface PeerRoute<Response = unknown> extends Route {
  /** The default is POST. */
  readonly method?: 'GET'
  readonly response: z.ZodType<Response>
  /** Names the response in errors, as in `10.0.0.6 sent an invalid report`. */
  readonly responseName?: string
  /** Replaces MAX_PEER_RESPONSE_BYTES. */
  readonly maxResponseBytes?: number
  /** A server may use it while it is only proposed as a member, and its admission can still be canceled. */
  readonly isOpenToProposed?: true
}

/** cluster/peers/server.ts says what each does. SETTING_WRITE_RPCS has those of settings. */
export const peerRoutes = {
  report: {
    path: '/v1/report',
    response: peerResponseSchemas.report,
    responseName: 'report',
    method: 'GET',
    isOpenToProposed: true,
  },
  /** A clone may use it too: any certificate that the server knows authorizes it, from any address. */
  health: {
    path: '/v1/health',
    response: peerResponseSchemas.health,
    responseName: 'health report',
    method: 'GET',
  },
  join: {
    path: '/v1/join',
    schema: () => peerRequestSchemas.join,
    response: peerResponseSchemas.join,
    responseName: 'key',
  },
  vote: {
    path: '/v1/vote',
    schema: () => peerRequestSchemas.vote,
    response: peerResponseSchemas.vote,
    responseName: 'vote',
  },
  follow: {
    path: '/v1/follow',
    schema: () => peerRequestSchemas.vote,
    response: peerResponseSchemas.done,
  },
  cancel: {
    path: '/v1/cancel',
    schema: () => peerRequestSchemas.cancel,
    response: peerResponseSchemas.done,
    isOpenToProposed: true,
  },
  failover: {
    path: '/v1/failover',
    schema: () => z.preprocess((body) => body ?? {}, peerRequestSchemas.failover),
    response: peerResponseSchemas.done,
  },
  takeOver: {
    path: '/v1/take-over',
    schema: () => peerRequestSchemas.takeOver,
    response: peerResponseSchemas.done,
  },
  renewSentinel: {
    path: '/v1/renew-sentinel',
    schema: () => peerRequestSchemas.renewSentinel,
    response: peerResponseSchemas.done,
  },
  trust: {
    path: '/v1/trust',
    schema: () => peerRequestSchemas.trust,
    response: peerResponseSchemas.done,
  },
  flush: {
    path: '/v1/flush',
    schema: () => peerRequestSchemas.flush,
    response: peerResponseSchemas.done,
  },
  acceptLoss: {
    path: '/v1/accept-loss',
    response: peerResponseSchemas.acceptLoss,
  },
  stage: {
    path: '/v1/restore/stage',
    schema: () => peerRequestSchemas.stage,
    response: peerResponseSchemas.done,
    maxBodyBytes: MAX_RESTORE_STAGING_BODY_BYTES,
  },
  notifier: {
    path: '/v1/notifier',
    schema: () => peerRequestSchemas.notifier,
    response: peerResponseSchemas.notifier,
    responseName: 'notifier response',
    maxBodyBytes: MAX_NOTIFIER_BODY_BYTES,
    maxResponseBytes: MAX_NOTIFIER_BODY_BYTES,
  },
  decommission: {
    path: '/v1/decommission',
    schema: () => peerRequestSchemas.decommission,
    response: peerResponseSchemas.decommission,
    responseName: 'decommission response',
  },
  baseline: {
    path: '/v1/baseline',
    schema: () => baselineCommandSchema,
    response: baselineOutcomeSchema,
    responseName: 'baseline response',
    maxResponseBytes: MAX_BASELINE_RESPONSE_BYTES,
  },
  stats: {
    path: '/v1/stats',
    schema: () => peerRequestSchemas.stats,
    response: peerResponseSchemas.stats,
    responseName: 'statistics response',
    maxResponseBytes: MAX_SAMPLES_BODY_BYTES,
  },
  history: {
    path: '/v1/past',
    schema: () => peerRequestSchemas.past,
    response: peerResponseSchemas.past,
    responseName: 'history response',
    maxResponseBytes: MAX_HISTORY_BODY_BYTES,
  },
  wakeUp: {
    path: '/v1/hurry',
    response: peerResponseSchemas.done,
    isOpenToProposed: true,
  },
} satisfies Record<string, PeerRoute>

/** An HTTP upgrade on this route turns the connection into one to the server's Redis. */
export const redisRelayRoute = { path: '/v1/redis' } satisfies Route
