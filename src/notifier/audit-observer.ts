import { formatSyslogUrl } from '../protocol/access/audit-syslog.ts'
import { AUDIT_FAILURE_KEY, AUDIT_SYSLOG_KEY } from '../protocol/events/audit-events.ts'
import type { AuditState } from '../store/read/audit-log.ts'

/** A restart of the syslog server pages nobody. The entries wait in the log meanwhile. */
const FAILURE_HOLD_MS = 5 * 60_000

export type AuditForwardingState = Pick<AuditState, 'syslog' | 'problem' | 'failingSince'>

/** Returns the cluster rows about the forwarding of the audit log, by key. Undefined deletes a row. */
export function observeAuditForwarding(
  { syslog, problem, failingSince }: AuditForwardingState,
  now: number,
  getRow: (key: string) => object | undefined,
): Record<string, object | undefined> {
  if (!syslog) return { [AUDIT_SYSLOG_KEY]: undefined, [AUDIT_FAILURE_KEY]: undefined }
  const server = formatSyslogUrl(syslog)
  if (failingSince === undefined) return { [AUDIT_SYSLOG_KEY]: { server }, [AUDIT_FAILURE_KEY]: undefined }
  const isOverdue = problem !== undefined && Math.abs(now - failingSince) >= FAILURE_HOLD_MS
  // Only a delivery ends a reported failure. A new setting or another error does not.
  const failure = getRow(AUDIT_FAILURE_KEY) ?? (isOverdue ? { server, problem } : undefined)
  return { [AUDIT_SYSLOG_KEY]: { server }, [AUDIT_FAILURE_KEY]: failure }
}
