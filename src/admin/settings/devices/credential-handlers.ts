import type { FastifyInstance } from 'fastify'
import { formatAge } from '../../../base/text/format/duration.ts'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import { formatTable } from '../../../base/text/format/table.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { SETTING_NAME_PATTERN } from '../../../protocol/values/schemas.ts'
import {
  addCredentialRoute,
  deleteCredentialRoute,
  showCredentialsRoute,
} from '../../../settings/devices/routes.ts'
import { listUsedCredentials } from '../../../settings/devices/schema.ts'
import { readCredentials, readDevices } from '../../../store/settings/devices.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  type SettingView,
} from '../../core/forward-to-master.ts'
import { editSection } from '../framework/edit-loop.ts'
import { buildNamedRecord, requireSettingName, type SettingsDeps } from '../framework/named-settings.ts'
import { deleteCredential, putCredential } from './edits.ts'
import { describeLogin, parseLogin } from './parse-login.ts'

/** Registers the routes of `netq add|del credential` and `netq show credentials`. */
export function registerCredentialRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  serveRoute(server, addCredentialRoute, async (request, reply) => {
    const base = buildNamedRecord(deps, request.raw, requireSettingName(request.body))
    const { name } = base
    if (!SETTING_NAME_PATTERN.test(name)) throw new ApiError(apiErrors.create('bad-credential'))
    const { type, values } = request.input
    const login = parseLogin(type, Object.fromEntries(values))
    const results = await editSection(deps, (context) => putCredential(context, base, login))
    return replyWithCommandResults(reply, request.body, ...results)
  })
  serveRoute(server, deleteCredentialRoute, async (request, reply) => {
    const { name } = request.input
    await editSection(deps, (context) => deleteCredential(context, name))
    return replyWithCommandResults(reply, request.body, commandResults.create('credential-deleted', { name }))
  })
  serveRoute(server, showCredentialsRoute, async ({ body }, reply) =>
    replyFromLocalStore(deps, reply, body, await fetchCredentialView(deps)),
  )
}

async function fetchCredentialView(deps: LocalStoreDeps): Promise<SettingView> {
  const store = await openLocalStore(deps)
  const uses = (await readDevices(store)).flatMap((device) =>
    listUsedCredentials(device).map((credential) => ({ ...device, credential })),
  )
  const users = Map.groupBy(uses, ({ credential }) => credential)
  const credentials = (await readCredentials(store)).map(({ name, login, created, by }) => ({
    name,
    type: login.type,
    protocols: describeLogin(login),
    devices: (users.get(name) ?? []).map((device) => device.name),
    created: created / 1000,
    by,
  }))
  const rows = credentials.map(({ name, type, protocols, devices, created, by }) => [
    ...[name, type, protocols.join(', ') || '-', formatShortList(devices) || '-'],
    ...[`${formatAge(Math.max(0, Date.now() - 1000 * created))} ago`, by],
  ])
  return {
    json: () => ({ credentials }),
    text: () =>
      rows.length === 0
        ? 'No credentials exist. To add one, run: netq add credential <name> snmp-v2c\n'
        : formatTable(['Name', 'Type', 'Protocols', 'Used By', 'Changed', 'By'], rows),
  }
}
