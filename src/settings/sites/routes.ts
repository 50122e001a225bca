import type { AdminRoute, Zod } from '../../protocol/core/route.ts'
import { defineRecordRoutes } from '../framework/routes.ts'

const recordRoutes = defineRecordRoutes('sites', 'site')

function describeSiteRequest(z: Zod) {
  const list = z.array(z.string().max(200)).max(10).optional()
  return z.object({
    local: z.boolean().optional(),
    addresses: list,
    fingerprint: list,
    token: z.string().optional(),
  })
}

const siteRequest = { schema: describeSiteRequest, invalid: 'invalid site' }

export const siteRoutes = {
  ...recordRoutes,
  add: { ...recordRoutes.add, contactsOthers: true, ...siteRequest },
  set: {
    path: '/v1/sites/set',
    role: 'administrator',
    auditName: 'netq set site',
    contactsOthers: true,
    ...siteRequest,
  },
} satisfies Record<string, AdminRoute>
