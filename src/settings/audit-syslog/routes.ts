import type { AdminRoute } from '../../protocol/core/route.ts'

export const setAuditSyslogRoute = {
  path: '/v1/audit-syslog/set',
  role: 'administrator',
  auditName: 'netq set audit-syslog',
  contactsOthers: true,
} satisfies AdminRoute

export const deleteAuditSyslogRoute = {
  path: '/v1/audit-syslog/delete',
  role: 'administrator',
  auditName: 'netq del audit-syslog',
} satisfies AdminRoute

export const showAuditSyslogRoute = { path: '/v1/audit-syslog/show', role: 'reader' } satisfies AdminRoute
