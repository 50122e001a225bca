import type { AdminRoute } from '../../protocol/core/route.ts'

export const setSsoRoute = {
  path: '/v1/sso/set',
  role: 'administrator',
  auditName: 'netq set sso',
  contactsOthers: true,
} satisfies AdminRoute

export const deleteSsoRoute = {
  path: '/v1/sso/delete',
  role: 'administrator',
  auditName: 'netq del sso',
} satisfies AdminRoute

export const showSsoRoute = { path: '/v1/sso/show', role: 'reader' } satisfies AdminRoute
