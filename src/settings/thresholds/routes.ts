import type { AdminRoute } from '../../contracts/protocol/route.ts'

export const addThresholdRoute = {
  path: '/v1/thresholds/add',
  role: 'administrator',
  auditName: 'netq add tca',
} satisfies AdminRoute

export const deleteThresholdRoute = {
  path: '/v1/thresholds/delete',
  role: 'administrator',
  auditName: 'netq del tca',
} satisfies AdminRoute
