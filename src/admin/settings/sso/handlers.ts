import type { FastifyInstance } from 'fastify'
import { listRedirectUris } from '../../../access/auth/sso/redirect-uris.ts'
import { formatAge, formatDuration } from '../../../base/text/format/duration.ts'
import { toPrintable } from '../../../base/text/format/table.ts'
import { parseCertificates } from '../../../base/text/net/certificates.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import { deleteSsoRoute, setSsoRoute, showSsoRoute } from '../../../settings/sso/routes.ts'
import { SSO_RECORD_NAME, type SsoSetting, ssoSetting } from '../../../settings/sso/schema.ts'
import { decryptRecord } from '../../../store/secrets/records.ts'
import { readNamedRecord } from '../../../store/settings/read.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
} from '../../core/forward-to-master.ts'
import { editSection } from '../framework/edit-loop.ts'
import type { SettingsDeps } from '../framework/named-settings.ts'
import { deleteSso, setSso } from './section.ts'

interface SsoSettingDeps extends SettingsDeps {
  listServers(): readonly string[]
}

export async function readSsoSetting(deps: LocalStoreDeps): Promise<SsoSetting | undefined> {
  const store = await openLocalStore(deps)
  const setting = await readNamedRecord(store, ssoSetting, SSO_RECORD_NAME)
  return setting && decryptRecord(store.readKey, ssoSetting.key, setting)
}

/** Registers the routes of `netq set|del|show sso`. */
export function registerSsoSettingRoutes(server: FastifyInstance, deps: SsoSettingDeps): void {
  serveRoute(server, setSsoRoute, async ({ body, raw }, reply) => {
    const by = `${deps.resolveUser(raw)} on ${deps.self}`
    const { setting, isReplacement } = await editSection(deps, (context) => setSso(context, body, by))
    const redirectUris = listRedirectUris(setting, deps.listServers())
    const results = [
      commandResults.create('sso-set', { issuer: setting.issuer, redirectUris }),
      ...(isReplacement ? [commandResults.create('sso-sessions-ended')] : []),
    ]
    return replyWithCommandResults(reply, body, ...results)
  })
  serveRoute(server, deleteSsoRoute, async ({ body }, reply) => {
    await editSection(deps, deleteSso)
    const results = [commandResults.create('sso-deleted'), commandResults.create('sso-sessions-ended')]
    return replyWithCommandResults(reply, body, ...results)
  })
  serveRoute(server, showSsoRoute, async ({ body }, reply) => {
    const setting = await readSsoSetting(deps)
    const sso = setting ? toSsoJson(setting, deps.listServers()) : null
    return replyFromLocalStore(deps, reply, body, { json: () => ({ sso }), text: () => formatSso(sso) })
  })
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
