import type { AdminRoute } from '../../protocol/core/route.ts'

export const showCustomChecksRoute = { path: '/v1/checks/show', role: 'reader' } satisfies AdminRoute
