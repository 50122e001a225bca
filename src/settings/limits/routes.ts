import type { AdminRoute } from '../../protocol/core/route.ts'

export const setLimitRoute = {
  path: '/v1/limits/set',
  role: 'administrator',
  auditName: 'netq set limit',
} satisfies AdminRoute

export const showLimitsRoute = { path: '/v1/limits/show', role: 'reader' } satisfies AdminRoute
