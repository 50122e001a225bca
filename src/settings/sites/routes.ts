import type { AdminRoute } from '../../contracts/protocol/route.ts'
import { defineRecordRoutes } from '../framework/routes.ts'

const recordRoutes = defineRecordRoutes('sites', 'site')

export const siteRoutes = {
  ...recordRoutes,
  add: { ...recordRoutes.add, contactsOthers: true },
  set: {
    path: '/v1/sites/set',
    role: 'administrator',
    auditName: 'netq config ts set site',
    contactsOthers: true,
  },
} satisfies Record<string, AdminRoute>
