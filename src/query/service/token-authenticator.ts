import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { Logger } from '../../base/platform/log.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { getRemoteAddress } from '../../http/connection-limiter.ts'
import { HttpError } from '../../http/reply.ts'
import type { TokenUse } from '../../protocol/access/token-use.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { type ApiToken, isExpiredToken } from '../../settings/api-tokens/schema.ts'
import {
  DEFAULT_TOKEN_SCOPES,
  listRequiredScopes,
  type TokenScope,
} from '../../settings/api-tokens/scopes.ts'

const FAILURE_LOG_INTERVAL_MS = 60_000

/** What a token permits. Clients of the unix socket get a grant without a stored token. */
export type TokenGrant = Pick<ApiToken, 'name' | 'scopes' | 'until'> & Partial<Pick<ApiToken, 'created'>>

export interface TokenAuthenticatorDeps {
  /** Returns undefined for an unknown token. Rejects if it cannot be checked. */
  token(text: string, socket: Socket): Promise<TokenGrant | undefined>
  /** Counts a request for the token's last use and the audit log. */
  recordTokenUse?(use: TokenUse): void
  readonly log: Logger
}

const buildChallenge = (error?: string) => ({
  'www-authenticate': `Bearer realm="netq"${error ? `, error="${error}"` : ''}`,
})

export const readBearerToken = ({ headers }: IncomingMessage): string | undefined =>
  /^Bearer +(\S+) *$/i.exec(headers.authorization ?? '')?.[1]

/** Checks the API token of a request (RFC 6750): first its validity, and then its scope for the query. */
export class TokenAuthenticator {
  private readonly deps: TokenAuthenticatorDeps
  private lastFailureLogAt = Number.NEGATIVE_INFINITY

  constructor(deps: TokenAuthenticatorDeps) {
    this.deps = deps
  }

  /** Throws HttpError unless the request has a token that exists and has not expired. */
  async authenticate(incoming: IncomingMessage): Promise<TokenGrant> {
    const text = readBearerToken(incoming)
    if (text === undefined) {
      const detail = 'An API token is required. To create one, run: netq add api-token <name>'
      throw new HttpError(401, 'no-token', detail, buildChallenge())
    }
    const grant = await this.deps.token(text, incoming.socket)
    if (grant && !isExpiredToken(grant, Date.now())) {
      // Even a malformed request tells its sender that the token is valid.
      this.record(incoming, grant)
      return grant
    }
    this.record(incoming, grant, grant ? 'expired-token' : 'unknown-token')
    this.logFailure(incoming, grant ? `expired API token ${grant.name}` : 'unknown API token')
    const headers = buildChallenge('invalid_token')
    if (!grant)
      throw new HttpError(401, 'unknown-token', 'Unknown API token. It may have been deleted.', headers)
    const problem =
      grant.until! <= Date.now()
        ? `expired at ${formatIsoSeconds(grant.until!)}`
        : `is dated ${formatIsoSeconds(grant.created!)}, so a server's clock is or was wrong`
    const detail = `API token ${grant.name} ${problem}. To create a new one, run: netq add api-token ${grant.name}`
    throw new HttpError(401, 'expired-token', detail, headers)
  }

  /** Throws HttpError unless the token's scopes cover the query. */
  authorize(incoming: IncomingMessage, grant: TokenGrant, request: QueryRequest): void {
    this.requireScopes(incoming, grant, listRequiredScopes(request))
  }

  /** Throws HttpError unless the token has all of these scopes. */
  requireScopes(incoming: IncomingMessage, grant: TokenGrant, required: readonly TokenScope[]): void {
    const { name, scopes = DEFAULT_TOKEN_SCOPES } = grant
    if (required.every((scope) => scopes.includes(scope))) return
    this.record(incoming, grant, 'insufficient-scope')
    const detail = `API token ${name} has the scope ${scopes.join(',')}, and this query needs ${required.join(',')}. To create such a token, run: netq add api-token <name> scope ${required.join(',')}`
    throw new HttpError(403, 'insufficient-scope', detail, buildChallenge('insufficient_scope'))
  }

  /** Checks an accepted request's token again, for a stream. Rejects if it cannot be checked. */
  async isStillValid(incoming: IncomingMessage): Promise<boolean> {
    const grant = await this.deps.token(readBearerToken(incoming) ?? '', incoming.socket)
    if (!grant || isExpiredToken(grant, Date.now())) return false
    this.record(incoming, grant)
    return true
  }

  private record({ socket }: IncomingMessage, grant?: TokenGrant, refusal?: TokenUse['refusal']): void {
    // A closed socket has no address, and a link-local one has a zone.
    const address = getRemoteAddress(socket).replace(/%.*/, '')
    if (address === '') return
    this.deps.recordTokenUse?.({
      ...(grant?.created === undefined ? {} : { token: { name: grant.name, created: grant.created } }),
      ...(refusal && { refusal }),
      address,
      count: 1,
      at: Date.now(),
    })
  }

  private logFailure({ socket }: IncomingMessage, reason: string): void {
    const now = performance.now()
    if (now - this.lastFailureLogAt <= FAILURE_LOG_INTERVAL_MS) return
    this.lastFailureLogAt = now
    this.deps.log.warning(`rejected a REST API request from ${getRemoteAddress(socket)}: ${reason}`)
  }
}
