import type { AdminRoute } from '../../protocol/core/route.ts'

/** The body is a NotifierConfigEdit. */
export const editNotifierRoute = {
  path: '/v1/notifier/edit',
  role: 'administrator',
  auditName: 'netq add|del notifier',
  selectAuditName: (body) => `netq ${String(body.do).startsWith('del') ? 'del' : 'add'} notifier`,
} satisfies AdminRoute
