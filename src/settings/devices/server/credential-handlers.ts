import { isDeepStrictEqual } from 'node:util'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { type CommandResult, commandResults } from '../../../contracts/messages/command-results.ts'
import { validateRequest } from '../../../contracts/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  type SettingView,
  writeSetting,
} from '../../../server/api/core/forward-to-master.ts'
import { requireProtocol } from '../../../server/api/core/require-protocol.ts'
import { readCredentials, readDevices } from '../../../store/settings/devices.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { formatShortList } from '../../../text/format/short-list.ts'
import { formatTable } from '../../../text/format/table.ts'
import { SETTING_NAME_PATTERN } from '../../framework/named-setting.ts'
import {
  buildNamedRecord,
  type NamedSettingRoute,
  requireSettingName,
  type SettingsDeps,
} from '../../framework/server/named-settings.ts'
import { isSnmpLogin, MAX_CREDENTIALS } from '../credential.ts'
import { isTokenDevice, toHeldDevice } from '../device-hold.ts'
import { describeLoginMismatch } from '../drivers.ts'
import { describeLogin, parseLogin } from '../parse-login.ts'
import { type Device, listUsedCredentials } from '../schema.ts'

/** The values are pairs in a list, all of which the audit log hides. */
const addRequestSchema = z.object({ type: z.string(), values: z.array(z.tuple([z.string(), z.string()])) })

/** Registers the routes of `netq add|del credential` and `netq show credentials`. */
export function registerCredentialRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  server.post<NamedSettingRoute>('/v1/credentials/add', async (request, reply) => {
    const base = buildNamedRecord(deps, request)
    const { name } = base
    if (!SETTING_NAME_PATTERN.test(name)) throw new ApiError(apiErrors.create('bad-credential'))
    const { type, values } = validateRequest(addRequestSchema, request.body, 'invalid credential')
    const login = parseLogin(type, Object.fromEntries(values))
    await requireProtocol(deps, PROTOCOL_VERSIONS[isSnmpLogin(login) ? 'devices' : 'commandDrivers'])
    // An older master would drop it.
    if ('enable' in login) await requireProtocol(deps, PROTOCOL_VERSIONS.configuration)
    const store = await openLocalStore(deps)
    const users = (await readDevices(store)).filter((device) => listUsedCredentials(device).includes(name))
    for (const device of users) {
      const mismatch = describeLoginMismatch(device.driver, login.type)
      const problem = `It is used by ${device.name}, and ${mismatch}. Give the new credential another name`
      if (mismatch) throw new ApiError(apiErrors.create('bad-credential', { problem }))
    }
    const previous = (await readCredentials(store)).filter((credential) => credential.name === name)
    // An older poller would not hold them.
    if (users.some(isTokenDevice) && !isDeepStrictEqual(previous[0]?.login, login))
      await requireProtocol(deps, PROTOCOL_VERSIONS.tokenGuards)
    // Pollers notice a rotation by a later time, and the servers' clocks may differ.
    const created = Math.max(base.created, ...[...previous, ...users].map((record) => record.created + 1))
    const credential = { ...base, created, login }
    const { outcome, others } = await writeSetting(deps, 'devices', { do: 'put-credential', credential })
    if (outcome === 'FULL')
      throw new ApiError(apiErrors.create('many-credentials', { limit: MAX_CREDENTIALS }))
    const result =
      outcome === 'ADDED'
        ? commandResults.create('credential-added', { name })
        : commandResults.create('credential-replaced', { name, devices: users.length })
    return replyWithCommandResults(reply, request.body, result, ...describeHeldDevices(others, users))
  })
  server.post<NamedSettingRoute>('/v1/credentials/delete', async (request, reply) => {
    const name = requireSettingName(request.body)
    await requireProtocol(deps, PROTOCOL_VERSIONS.devices)
    const { outcome, others } = await writeSetting(deps, 'devices', { do: 'del-credential', name })
    if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-credential', { name }))
    if (outcome === 'USED') {
      const devices = formatShortList(others.toSorted(naturalCompare))
      throw new ApiError(apiErrors.create('credential-in-use', { name, devices }))
    }
    return replyWithCommandResults(reply, request.body, commandResults.create('credential-deleted', { name }))
  })
  server.post<NamedSettingRoute>('/v1/credentials/show', async ({ body }, reply) =>
    replyFromLocalStore(deps, reply, body, await fetchCredentialView(deps)),
  )
}

/** @param known this replica's devices, which may lack one that a token has just added */
function describeHeldDevices(names: readonly string[], known: readonly Device[]): CommandResult[] {
  const byName = new Map(known.map((device) => [device.name, device]))
  return names.toSorted(naturalCompare).map((name) => {
    const device = byName.get(name) ?? { name, address: 'the address in netq show devices' }
    return commandResults.create('device-held', toHeldDevice(device))
  })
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
