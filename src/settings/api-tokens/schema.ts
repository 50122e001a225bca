import { z } from 'zod'
import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { SETTING_NAME_PATTERN } from '../../protocol/values/schemas.ts'
import {
  MAX_CREATION_LEAD_MS,
  type NamedSettingDefinition,
  type NamedSettingRecord,
  namedRecordSchema,
} from '../framework/named-setting.ts'
import { apiTokenRoutes } from '../record-routes.ts'
import { DEFAULT_TOKEN_SCOPES, SCOPES_WITH_HISTORY, TOKEN_SCOPES, type TokenScope } from './scopes.ts'

/** The stored metadata of an API token. The token itself is never stored. */
export interface ApiToken extends NamedSettingRecord {
  /** Absent means DEFAULT_TOKEN_SCOPES. */
  readonly scopes?: readonly TokenScope[]
  /** The expiry in epoch milliseconds. */
  readonly until?: number
  /** Null if it was never used. Absent if unknown, because release 0.1.0 did not record it. */
  readonly lastUse?: { readonly at: number; readonly address: string } | null
}

interface ApiTokenRequest {
  readonly scopes?: unknown
  readonly forMs?: unknown
}

const MAX_LIFETIME_MS = 10 * 366 * 86_400_000

/** Returns true if the token has a limit that release 0.1.0 does not know. */
export const isRestrictedToken = ({ scopes, until }: ApiToken): boolean =>
  scopes !== undefined || until !== undefined

/** A token from the future counts as expired, because it would outlive its lifetime by the clock's error. */
export const isExpiredToken = ({ created = 0, until }: Partial<ApiToken>, now: number): boolean =>
  until !== undefined && (until <= now || created > now + MAX_CREATION_LEAD_MS)

export const apiTokenSetting: NamedSettingDefinition<ApiToken> = {
  noun: 'api-token',
  key: 'tokens',
  restore: 'never',
  schema: namedRecordSchema.extend({
    scopes: z.exactOptional(z.array(z.enum(TOKEN_SCOPES)).min(1).max(TOKEN_SCOPES.length).readonly()),
    until: z.exactOptional(z.int()),
    lastUse: z.exactOptional(z.null()),
  }),
  maxRecords: 100,
  routes: apiTokenRoutes,
  hasToken: true,
  codes: { taken: 'token-taken', full: 'many-tokens', unknown: 'no-token', deleted: 'api-token-deleted' },
  parseRequest(base, { scopes, forMs }: ApiTokenRequest) {
    if (!SETTING_NAME_PATTERN.test(base.name)) throw new ApiError(apiErrors.create('bad-token-name'))
    return {
      ...base,
      ...(scopes === undefined ? {} : { scopes: parseScopes(scopes) }),
      ...(forMs === undefined ? {} : { until: base.created + parseLifetimeMs(forMs) }),
      lastUse: null,
    }
  },
  describeAdded: ({ name, scopes, until }, token) =>
    commandResults.create('api-token-made', {
      name,
      token,
      ...(scopes && { scopes }),
      ...(until === undefined ? {} : { expires: formatIsoSeconds(until) }),
    }),
  compare: (a, b) => naturalCompare(a.name, b.name),
  toJson: ({ name, created, by, scopes = DEFAULT_TOKEN_SCOPES, until, lastUse }) => ({
    name,
    created: created / 1000,
    by,
    scopes,
    expires: until === undefined ? null : until / 1000,
    lastUsed: lastUse ? lastUse.at / 1000 : null,
    lastUsedFrom: lastUse?.address ?? null,
    neverUsed: lastUse === null,
  }),
  columns: [
    { header: 'Name', cell: ({ name }) => name },
    { header: 'Made', cell: ({ created }, now) => `${formatAge(now - created)} ago` },
    { header: 'By', cell: ({ by }) => by },
    { header: 'Scope', cell: ({ scopes = DEFAULT_TOKEN_SCOPES }) => scopes.join(',') },
    { header: 'Expires', cell: formatExpiry },
    { header: 'Last Used', cell: formatLastUse },
  ],
  emptyText: 'No API tokens are configured. To create one, run: netq add api-token <name>',
}

function parseScopes(typed: unknown): TokenScope[] {
  const words = typeof typed === 'string' ? typed.split(',') : []
  const scopes = TOKEN_SCOPES.filter((scope) => words.includes(scope))
  if (scopes.length === 0 || scopes.length < new Set(words).size)
    throw new ApiError(apiErrors.create('bad-token-scope', { known: TOKEN_SCOPES }))
  if (scopes.includes('history') && !scopes.some((scope) => SCOPES_WITH_HISTORY.includes(scope)))
    throw new ApiError(apiErrors.create('history-scope-alone'))
  return scopes
}

function parseLifetimeMs(forMs: unknown): number {
  const lifetime = z.int().min(1).max(MAX_LIFETIME_MS).safeParse(forMs)
  if (!lifetime.success) throw new ApiError(apiErrors.create('bad-token-expiry'))
  return lifetime.data
}

function formatExpiry(token: ApiToken, now: number): string {
  if (token.until === undefined) return 'never'
  return isExpiredToken(token, now) ? 'expired' : formatIsoSeconds(token.until)
}

function formatLastUse({ lastUse }: ApiToken, now: number): string {
  if (lastUse) return `${formatAge(now - lastUse.at)} ago from ${lastUse.address}`
  return lastUse === null ? 'never' : 'unknown'
}
