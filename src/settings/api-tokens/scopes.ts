import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { classifyQuery } from '../../protocol/query/specs.ts'

/** The kinds of request that an API token can be limited to. Only the last five change anything. */
export const TOKEN_SCOPES = [
  'show',
  'check',
  'trace',
  'history',
  'sql',
  'metrics',
  'audit',
  'acknowledge',
  'accept',
  'silence',
  'change',
  'configure',
] as const
export type TokenScope = (typeof TOKEN_SCOPES)[number]

/** The scopes of a token that was created without any: reading all telemetry, but not the audit log. */
export const DEFAULT_TOKEN_SCOPES: readonly TokenScope[] = /* @__PURE__ */ TOKEN_SCOPES.filter(
  (scope) => !['audit', 'acknowledge', 'accept', 'silence', 'change', 'configure'].includes(scope),
)

/** `history` only extends these scopes to earlier times. */
export const SCOPES_WITH_HISTORY: readonly TokenScope[] = ['show', 'check', 'trace']

/** Their presence counts, whatever the value, because a client of /v1/show can send any arguments. */
const HISTORY_ARGUMENTS = ['around', 'changes', 'explain', 'against', 'between', 'text-time', 'text-endtime']

/** Lists the scopes that a query requires; a token needs all of them. */
export function listRequiredScopes(request: QueryRequest): TokenScope[] {
  const scope = findQueryScope(request.question)
  if (!SCOPES_WITH_HISTORY.includes(scope)) return [scope]
  const readsHistory =
    classifyQuery(request) === 'past' ||
    request.question === 'change-report' ||
    HISTORY_ARGUMENTS.some((name) => name in request.args)
  return readsHistory ? [scope, 'history'] : [scope]
}

function findQueryScope(question: string): TokenScope {
  if (question === 'audit') return question
  if (/^trace(-|$)/.test(question)) return 'trace'
  if (/^query(-|$)/.test(question)) return 'sql'
  return /^(check|validation)(-|$)/.test(question) ? 'check' : 'show'
}
