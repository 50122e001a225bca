import { randomUUID } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { commandResults } from '../../../contracts/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import type { JsonFlagRequest } from '../../../contracts/protocol/local-api.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import { parseCertificates } from '../../../platform/net/trusted-cas.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../../../server/api/core/forward-to-master.ts'
import { requireProtocol } from '../../../server/api/core/require-protocol.ts'
import { checkProvider } from '../../../server/auth/sso/provider.ts'
import { listRedirectUris } from '../../../server/auth/sso/redirect-uris.ts'
import { readNamedRecord } from '../../../store/settings/read.ts'
import { formatAge, formatDuration } from '../../../text/format/duration.ts'
import { toPrintable } from '../../../text/format/table.ts'
import { buildDeleteEdit, buildReplaceEdit } from '../../framework/registry.ts'
import type { SettingsDeps } from '../../framework/server/named-settings.ts'
import { SSO_RECORD_NAME, type SsoOptions, type SsoSetting, ssoOptionsSchema, ssoSetting } from '../schema.ts'

interface SsoSettingDeps extends SettingsDeps {
  listServers(): readonly string[]
}

/** The command's keywords, where they differ from the fields of the request. */
const KEYWORD_BY_FIELD: Readonly<Record<string, string>> = {
  clientId: 'client-id',
  groupsClaim: 'groups-claim',
  nameClaim: 'name-claim',
  urls: 'url',
  lifetimeMs: 'lifetime',
}

const refuse = (problem: string) => new ApiError(apiErrors.create('bad-sso', { problem }))

export const readSsoSetting = async (deps: LocalStoreDeps): Promise<SsoSetting | undefined> =>
  readNamedRecord(await openLocalStore(deps), ssoSetting, SSO_RECORD_NAME)

/** Registers the routes of `netq config ts set|del|show sso`. */
export function registerSsoSettingRoutes(server: FastifyInstance, deps: SsoSettingDeps): void {
  server.post<{ Body: JsonFlagRequest }>('/v1/sso/set', async ({ body, raw }, reply) => {
    const by = `${deps.resolveUser(raw)} on ${deps.self}`
    const previous = await readSsoSetting(deps)
    const options = parseSsoOptions(body, previous)
    await requireProtocol(deps, PROTOCOL_VERSIONS.logins)
    await checkProvider(options).catch((error: Error) => Promise.reject(refuse(error.message)))
    const setting = { name: SSO_RECORD_NAME, created: Date.now(), by, ...options, revision: randomUUID() }
    const { outcome } = await writeSetting(deps, 'named', buildReplaceEdit(ssoSetting, setting, previous))
    if (outcome !== 'OK') throw refuse('the setting was changed at the same time; run the command again')
    const redirectUris = listRedirectUris(setting, deps.listServers())
    const results = [
      commandResults.create('sso-set', { issuer: setting.issuer, redirectUris }),
      ...(previous ? [commandResults.create('sso-sessions-ended')] : []),
    ]
    return replyWithCommandResults(reply, body, ...results)
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/sso/delete', async ({ body }, reply) => {
    if (!(await readSsoSetting(deps))) throw new ApiError(apiErrors.create('no-sso'))
    const { outcome } = await writeSetting(deps, 'named', buildDeleteEdit(ssoSetting, SSO_RECORD_NAME))
    if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-sso'))
    const results = [commandResults.create('sso-deleted'), commandResults.create('sso-sessions-ended')]
    return replyWithCommandResults(reply, body, ...results)
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/sso/show', async ({ body }, reply) => {
    const setting = await readSsoSetting(deps)
    const sso = setting ? toSsoJson(setting, deps.listServers()) : null
    return replyFromLocalStore(deps, reply, body, { json: () => ({ sso }), text: () => formatSso(sso) })
  })
}

/** Throws ApiError. Without a secret, the previous one is kept, but never for another provider or client. */
export function parseSsoOptions(body: unknown, previous: SsoOptions | undefined): SsoOptions {
  const { data, error } = ssoOptionsSchema.safeParse(body)
  if (!data) {
    const { path, message } = error.issues[0]!
    const field = String(path[0] ?? 'request')
    throw refuse(`${KEYWORD_BY_FIELD[field] ?? field} ${message}`)
  }
  if (data.administrators.length + data.operators.length + data.readers.length === 0)
    throw refuse('give the groups of at least one of administrators, operators and readers')
  const isSameClient = previous?.issuer === data.issuer && previous.clientId === data.clientId
  const secret =
    data.auth === 'none' ? undefined : (data.secret ?? (isSameClient ? previous.secret : undefined))
  if (secret === undefined && data.auth !== 'none')
    throw refuse(
      'give the client secret at the prompt or on standard input, or add `auth none` for a public client',
    )
  // Only the certificates are stored, even if the file also has a private key.
  const ca = data.ca && parseCertificates(data.ca)?.join('')
  if (data.ca !== undefined && !ca) throw refuse('the CA file must contain valid certificates in PEM format')
  return { ...data, secret, ca }
}

/** Names each field, so that the secret cannot slip in. */
function toSsoJson(setting: SsoSetting, servers: readonly string[]) {
  const { issuer, clientId, scopes, groupsClaim, administrators, operators, readers, by } = setting
  return {
    issuer,
    clientId,
    auth: setting.auth ?? 'auto',
    ca: (parseCertificates(setting.ca ?? '') ?? []).map(({ subject = '' }) => subject.replaceAll('\n', ', ')),
    scopes,
    groupsClaim,
    nameClaim: setting.nameClaim ?? null,
    administrators,
    operators,
    readers,
    lifetimeSeconds: setting.lifetimeMs / 1000,
    redirectUris: listRedirectUris(setting, servers),
    created: setting.created / 1000,
    by,
  }
}

const AUTH_TEXTS = {
  auto: 'secret, sent as the provider advertises',
  basic: 'secret, sent as client_secret_basic',
  post: 'secret, sent as client_secret_post',
  none: 'none (public client)',
}

function formatSso(sso: ReturnType<typeof toSsoJson> | null): string {
  if (!sso) return 'Single sign-on is off. To set it up, see: netq help set sso\n'
  const formatList = (items: readonly string[]) => items.map((item) => item.replaceAll(',', '\\,')).join(', ')
  const lines = [
    `Issuer: ${sso.issuer}`,
    `Client ID: ${sso.clientId}`,
    `Client authentication: ${AUTH_TEXTS[sso.auth as keyof typeof AUTH_TEXTS]}`,
    `Trusted CAs: ${sso.ca.join('; ') || "the system's"}`,
    `Scopes: ${formatList(sso.scopes)}`,
    `Groups claim: ${sso.groupsClaim}`,
    `Name claim: ${sso.nameClaim ?? 'preferred_username, or else email'}`,
    `Administrators: ${formatList(sso.administrators) || '-'}`,
    `Operators: ${formatList(sso.operators) || '-'}`,
    `Readers: ${formatList(sso.readers) || '-'}`,
    `Session lifetime: ${formatDuration(1000 * sso.lifetimeSeconds)}`,
    `Changed: ${formatAge(Math.max(0, Date.now() - 1000 * sso.created))} ago by ${sso.by}`,
    'Redirect URIs:',
    ...sso.redirectUris.map((uri) => `  ${uri}`),
  ]
  return lines.map((line) => `${toPrintable(line)}\n`).join('')
}
