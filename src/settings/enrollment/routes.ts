import type { AdminRoute } from '../../protocol/core/route.ts'
import { namedRequest } from '../framework/routes.ts'

export const addEnrollmentTokenRoute = {
  path: '/v1/enrolment/tokens/add',
  role: 'administrator',
  auditName: 'netq add enrollment-token',
  ...namedRequest,
} satisfies AdminRoute

export const deleteEnrollmentTokenRoute = {
  path: '/v1/enrolment/tokens/delete',
  role: 'administrator',
  auditName: 'netq del enrollment-token',
  ...namedRequest,
} satisfies AdminRoute

/** `hostname` may be a pattern. `fingerprint` is that of the agent's secret. */
export const acceptAgentRoute = {
  path: '/v1/enrolment/accept',
  role: 'administrator',
  auditName: 'netq accept agent',
  schema: (z) => z.object({ hostname: z.string().min(1), fingerprint: z.unknown().optional() }),
  invalid: { code: 'host-missing', facts: {} },
} satisfies AdminRoute

export const revokeAgentRoute = {
  path: '/v1/enrolment/revoke',
  role: 'administrator',
  auditName: 'netq revoke agent',
  schema: (z) => z.object({ hostname: z.string().min(1).max(253) }),
  invalid: { code: 'host-missing', facts: {} },
} satisfies AdminRoute
