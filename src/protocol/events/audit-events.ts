import { type EventBuilder, formatFieldForEvent } from '../../tables/core/event-builder.ts'
import type { EventDraft, TableChange } from '../../tables/core/table.ts'

/** The key of the cluster row `{server}`, which exists while the audit log is forwarded. */
export const AUDIT_SYSLOG_KEY = 'audit-syslog'
/** The key of the cluster row `{server, problem}`, which exists while forwarding has failed for too long. */
export const AUDIT_FAILURE_KEY = 'audit-failure'

/** Another server can end the record as well as no server, so both changes are reported. */
export function toAuditSyslogEvent(
  buildEvent: EventBuilder,
  { before, after }: TableChange,
): EventDraft | undefined {
  const from = formatFieldForEvent(before, 'server')
  const to = formatFieldForEvent(after, 'server')
  if (from === undefined || from === to) return undefined
  const text =
    to === undefined
      ? `the audit log is no longer forwarded to ${from}`
      : `the audit log is now forwarded to ${to} instead of ${from}`
  return buildEvent('WARNING', `${text}; to see who changed that: netq show audit`)
}

export function toAuditFailureEvent(
  buildEvent: EventBuilder,
  { before, after }: TableChange,
): EventDraft | undefined {
  if (!after) return before && buildEvent('INFO', 'forwarding of the audit log no longer fails', true)
  if (before) return undefined
  const server = formatFieldForEvent(after, 'server') ?? 'its syslog server'
  const problem = formatFieldForEvent(after, 'problem') ?? 'unknown error'
  const text = `the audit log cannot be forwarded to ${server}: ${problem}`
  return buildEvent('ERROR', `${text}; for details: netq show audit-syslog`)
}
