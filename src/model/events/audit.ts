/** The entries of the audit log. */

/** How a request reached the server. `system`: netq acted by itself, as in an automatic key rotation. */
export const AUDIT_SOURCES = ['local', 'ssh', 'console', 'api', 'file', 'system'] as const
export type AuditSource = (typeof AUDIT_SOURCES)[number]

/** `unknown`: the command may or may not have taken effect. */
export const AUDIT_RESULTS = ['succeeded', 'failed', 'denied', 'unknown'] as const
export type AuditResult = (typeof AUDIT_RESULTS)[number]

/** What a part of netq reports to the audit log. No field may contain a secret. */
export interface AuditEvent {
  /** An account, a token's name, or `netq` for an action of the system. */
  readonly user: string
  readonly source: AuditSource
  /** The client's IP address. */
  readonly address?: string | undefined
  /** A command or a short noun phrase: `netq config ts add server`, `console login`, `token use`. */
  readonly action: string
  readonly arguments?: Readonly<Record<string, string | number | boolean>>
  readonly result: AuditResult
  /** The code of the error or reason behind the result. */
  readonly code?: string | undefined
  /** The number of occurrences that the event stands for. Default: 1. */
  readonly count?: number
}
