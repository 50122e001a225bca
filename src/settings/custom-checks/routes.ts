import type { AdminRoute } from '../../base/protocol/route.ts'

export const showCustomChecksRoute = { path: '/v1/checks/show', role: 'reader' } satisfies AdminRoute
