import type { AdminRoute } from '../core/route.ts'
import { describeTokenCaller } from '../core/route.ts'

// These three have their schemas in requests.ts. The operations apply them, also to a request by token.

export const beginChangeRoute = {
  path: '/v1/change/begin',
  role: 'operator',
  auditName: 'netq change begin',
} satisfies AdminRoute

export const endChangeRoute = {
  path: '/v1/change/end',
  role: 'operator',
  auditName: 'netq change end',
} satisfies AdminRoute

export const deleteChangeRoute = {
  path: '/v1/change/delete',
  role: 'operator',
  auditName: 'netq change delete',
} satisfies AdminRoute

/** `request` is the body of the route that `do` names. */
export const changeByTokenRoute = {
  path: '/v1/change/by-token',
  role: 'service',
  auditName: 'change by API token',
  schema: (z) =>
    z.object({
      ...describeTokenCaller(z),
      do: z.enum(['begin', 'end', 'delete']),
      request: z.record(z.string(), z.unknown()),
    }),
  invalid: 'invalid change',
} satisfies AdminRoute
