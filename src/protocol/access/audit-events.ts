/** The entries of the audit log. */

/** How a request reached the server. `system`: netq acted by itself, as in an automatic key rotation. */
export const AUDIT_SOURCES = ['local', 'ssh', 'console', 'api', 'file', 'system'] as const
type AuditSource = (typeof AUDIT_SOURCES)[number]

/** `partial`: the command made only some of its changes. `unknown`: it may or may not have taken effect. */
export const AUDIT_RESULTS = ['succeeded', 'partial', 'failed', 'denied', 'unknown'] as const
type AuditResult = (typeof AUDIT_RESULTS)[number]

export type AuditArguments = Readonly<Record<string, string | number | boolean>>

/** Who acted, and from where. */
export interface AuditActor {
  /** An account, a token's name, or `netq` for an action of the system. */
  readonly user: string
  /** The account that the command ran as, if it differs: `root` under sudo. */
  readonly runAs?: string | undefined
  readonly source: AuditSource
  /** The client's IP address. */
  readonly address?: string | undefined
}

/** What a part of netq reports to the audit log. No field may contain a secret. */
export interface AuditEvent extends AuditActor {
  /** A command or a short noun phrase: `netq config ts add server`, `console login`, `token use`. */
  readonly action: string
  readonly arguments?: AuditArguments
  readonly result: AuditResult
  /** The code of the error or reason behind the result. */
  readonly code?: string | undefined
  /** The number of occurrences that the event stands for. Default: 1. */
  readonly count?: number
}

/**
 * An event as it is stored. A command is stored twice under one ID: as `started` before it runs, and then
 * with its result, which is `planned` if it only showed a plan for confirmation.
 */
export interface AuditEntry extends Omit<AuditEvent, 'result'> {
  readonly id: string
  /** In epoch milliseconds, by the clock of `server`. For a command, its start. */
  readonly time: number
  /** The address of the server that recorded the entry. */
  readonly server: string
  readonly result: AuditResult | 'started' | 'planned'
  readonly count: number
}

/** Each category has its own stream and size limit, so that unprivileged clients cannot displace changes. */
export const MAX_AUDIT_ENTRIES = { change: 100_000, access: 100_000, denial: 20_000 } as const
export type AuditCategory = keyof typeof MAX_AUDIT_ENTRIES
export const AUDIT_CATEGORIES = Object.keys(MAX_AUDIT_ENTRIES) as [AuditCategory, ...AuditCategory[]]

/** Logins, logouts and token use are `access`. */
export function classifyAuditEntry({ result, source, action }: AuditEntry): AuditCategory {
  if (result === 'denied') return 'denial'
  return source === 'api' || action.startsWith('console ') ? 'access' : 'change'
}

/** Formats the action with its arguments: `netq set limit name=rows amount=1000`. */
export function formatAuditAction({ action, arguments: args = {} }: AuditEntry): string {
  const quote = (value: unknown) => (/^[^\s"]+$/.test(String(value)) ? String(value) : JSON.stringify(value))
  return [action, ...Object.entries(args).map(([name, value]) => `${name}=${quote(value)}`)].join(' ')
}

export const formatAuditUser = ({ user, runAs }: AuditActor) => (runAs ? `${user} (as ${runAs})` : user)

export const formatAuditSource = ({ source, address }: AuditActor) =>
  address ? `${source} ${address}` : source

/** Returns e.g. `denied (bad-password), 12 times`. */
export const formatAuditResult = ({ result, code, count }: AuditEntry) =>
  `${result}${code ? ` (${code})` : ''}${count > 1 ? `, ${count} times` : ''}`
