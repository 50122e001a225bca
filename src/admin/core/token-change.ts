import { maskArguments } from '../../access/audit/mask-arguments.ts'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import type { AuditActor } from '../../protocol/access/audit-events.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { type ApiToken, isExpiredToken } from '../../settings/api-tokens/schema.ts'
import { TOKEN_AUTHOR_PREFIX } from '../../settings/framework/named-setting.ts'
import { readApiToken } from '../../store/settings/tokens.ts'
import { type LocalStoreDeps, openLocalStore } from './forward-to-master.ts'

const REFUSAL_CODES = {
  acknowledge: 'token-cannot-acknowledge',
  accept: 'token-cannot-accept',
  silence: 'token-cannot-silence',
  change: 'token-cannot-change',
  configure: 'token-cannot-configure',
} as const

interface TokenCall {
  readonly token: string
  readonly address: string
  /** The name and the arguments of the change in the audit log. */
  readonly action: string
  readonly request: object
}

/** Runs and audits a change that netqd has passed on. Throws ApiError unless the token has the scope. */
export async function runTokenChange<Result>(
  deps: LocalStoreDeps & { readonly audit: Pick<AuditRecorder, 'begin'> },
  scope: keyof typeof REFUSAL_CODES,
  { token: text, address, action, request }: TokenCall,
  change: (user: string, actor: AuditActor) => Promise<Result>,
): Promise<Result> {
  const token = await requireTokenScope(deps, scope, text)
  const actor: AuditActor = { user: token.name, source: 'api', address }
  const finishAudit = await deps.audit.begin({ ...actor, action, arguments: maskArguments(request) })
  try {
    const result = await change(`${TOKEN_AUTHOR_PREFIX}${token.name}`, actor)
    await finishAudit({ result: 'succeeded' })
    return result
  } catch (error) {
    await finishAudit(
      error instanceof ApiError ? { result: 'failed', code: error.reason.code } : { result: 'unknown' },
    )
    throw error
  }
}

export async function requireTokenScope(
  deps: LocalStoreDeps,
  scope: keyof typeof REFUSAL_CODES,
  text: string,
): Promise<ApiToken> {
  const token = await readApiToken(await openLocalStore(deps), text)
  if (!token?.scopes?.includes(scope) || isExpiredToken(token, Date.now()))
    throw new ApiError(apiErrors.create(REFUSAL_CODES[scope]))
  return token
}
