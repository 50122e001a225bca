/** The admin API's routes for the notifier's service and for silences. */

import type { AdminRoute } from '../core/route.ts'
import { describeTokenCaller } from '../core/route.ts'

export const showNotifierRoute = { path: '/v1/notifier/show', role: 'reader' } satisfies AdminRoute

/** Responds with CompletionNames. */
export const notifierNamesRoute = { path: '/v1/notifier/names', role: 'reader' } satisfies AdminRoute

/** Sends a test notification to an integration. */
export const testNotifierRoute = {
  path: '/v1/notifier/test',
  role: 'administrator',
  auditName: 'netq test channel',
  contactsOthers: true,
  schema: (z) => z.object({ integration: z.string() }),
} satisfies AdminRoute

/** Shows how an event would be routed. */
export const explainRoutingRoute = {
  path: '/v1/notifier/explain',
  role: 'reader',
  schema(z) {
    const text = z.string().optional()
    const event = z.object({ hostname: text, type: text, severity: text, message: text })
    return z.object({ event: event.nullish() }).nullish()
  },
} satisfies AdminRoute

export const notifierServiceRoute = {
  path: '/v1/notifier/service',
  role: 'administrator',
  auditName: 'netq config ts start|stop|restart notifier',
  selectAuditName: ({ do: verb }) =>
    ['start', 'stop', 'restart'].includes(String(verb)) ? `netq config ts ${verb} notifier` : undefined,
  isReaderRequest: (body) => body.do === 'status',
  schema: (z) => z.object({ do: z.enum(['start', 'stop', 'status', 'restart']) }),
} satisfies AdminRoute

// These two have their schemas in notifier/config/silence-request-schemas.ts.
// The operations apply them, also to a request by token.

export const addSilenceRoute = {
  path: '/v1/silences/add',
  role: 'operator',
  auditName: 'netq silence',
} satisfies AdminRoute

export const endSilenceRoute = {
  path: '/v1/silences/delete',
  role: 'operator',
  auditName: 'netq unsilence',
} satisfies AdminRoute

/** `request` is the body of the route that `do` names. */
export const silenceByTokenRoute = {
  path: '/v1/silences/by-token',
  role: 'service',
  auditName: 'silence by API token',
  schema: (z) =>
    z.object({
      ...describeTokenCaller(z),
      do: z.enum(['silence', 'unsilence']),
      request: z.record(z.string(), z.unknown()),
    }),
  invalid: 'invalid silence',
} satisfies AdminRoute
