import { safeTextSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import { serverFacts } from './shared-wording.ts'

export const auditSyslogErrors = {
  ...withHttpStatus(400, {
    'bad-audit-syslog': defineMessage(
      { problem: safeTextSchema },
      (f) => `Invalid syslog server: ${f.problem}. Nothing was changed.`,
    ),
  }),
  ...withHttpStatus(404, {
    'no-audit-syslog': fixedMessage('The audit log is not forwarded. Nothing was changed.'),
  }),
}

export const auditSyslogResults = {
  'audit-syslog-set': defineMessage(
    serverFacts,
    (f) => `The audit log will be forwarded to ${f.server}. To check that it arrives: netq show audit-syslog`,
  ),
  'audit-syslog-deleted': fixedMessage('The audit log is no longer forwarded.'),
}
