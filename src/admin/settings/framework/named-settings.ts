import type { IncomingMessage } from 'node:http'
import type { FastifyInstance, FastifyReply } from 'fastify'
import { formatTable } from '../../../base/text/format/table.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { type JsonFlagRequest, WARNING_HEADER } from '../../../protocol/cluster/local-api.ts'
import { type CommandResult, commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { acceptanceSetting } from '../../../settings/acceptances/schema.ts'
import { isSuppression } from '../../../settings/acceptances/suppression.ts'
import { changeSetting } from '../../../settings/changes/schema.ts'
import type { NamedSettingRecord, NamedSettingView } from '../../../settings/framework/named-setting.ts'
import { LISTED_SETTINGS, NAMED_SETTINGS } from '../../../settings/registry.ts'
import { readNamedRecords, readThresholdRules } from '../../../store/settings/read.ts'
import { generateApiToken, hashApiToken } from '../../../store/settings/tokens.ts'
import {
  type LocalStoreDeps,
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
} from '../../core/forward-to-master.ts'
import { checkHostPatterns } from '../../core/host-patterns.ts'
import { editSection } from './edit-loop.ts'
import { addRecord, deleteRecord } from './records.ts'

export interface SettingsDeps extends MasterForwardDeps {
  /** Returns the name of the account that sent a request. */
  resolveUser(request: IncomingMessage): string
}

/** Registers the routes of `netq add|show|del <noun>` for every named setting. */
export function registerNamedSettingRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  for (const setting of NAMED_SETTINGS) {
    serveRoute(server, setting.routes.add, async (request, reply) => {
      const base = buildNamedRecord(deps, request.raw, request.input.name)
      const record = setting.parseRequest(base, request.body)
      const selections = await checkHostPatterns(deps, setting.listHostPatterns?.(record) ?? [])
      const token = setting.hasToken && generateApiToken()
      const digest = token && hashApiToken(token)
      await editSection(deps, (context) => addRecord(context, setting, record, digest))
      const result = setting.describeAdded(record, token ?? '')
      if (token) return replyWithToken(reply, request.body, result, token)
      return replyWithCommandResults(reply, request.body, result, ...selections)
    })
    registerShowAndDeleteRoutes(server, deps, setting)
  }
}

export function registerShowAndDeleteRoutes(
  server: FastifyInstance,
  deps: SettingsDeps,
  setting: NamedSettingView,
): void {
  const { key, jsonKey = key, codes } = setting
  serveRoute(server, setting.routes.delete, async (request, reply) => {
    const { name } = request.input
    const isDeleted = await editSection(deps, (context) => deleteRecord(context, setting, name))
    if (!isDeleted) throw new ApiError(apiErrors.create(codes.unknown, { name }))
    return replyWithCommandResults(reply, request.body, commandResults.create(codes.deleted, { name }))
  })
  serveRoute(server, setting.routes.show, async (request, reply) => {
    const stored = await readNamedRecords(await openLocalStore(deps), setting)
    const records = setting.withBuiltins?.(stored) ?? stored
    return replyFromLocalStore(deps, reply, request.body, {
      json: () => ({ [jsonKey]: records.map(setting.toJson) }),
      text: () => formatRecords(setting, records, Date.now()),
    })
  })
}

/** Lists the record names by setting, for shell completion. A list is empty if Redis is unreachable. */
export async function listSettingNames(deps: LocalStoreDeps): Promise<Record<string, string[]>> {
  const store = await openLocalStore(deps).catch(() => undefined)
  const names: Record<string, string[]> = {}
  for (const setting of LISTED_SETTINGS.filter(({ routes }) => routes.show.role === 'reader')) {
    const records = store ? await readNamedRecords(store, setting).catch(() => []) : []
    names[setting.key] = records.map(({ name }) => name)
  }
  const rules = store ? await readThresholdRules(store).catch(() => []) : []
  for (const [list, key] of Object.entries({
    changes: changeSetting.key,
    credentials: 'credentials',
    devices: 'devices',
  }))
    names[list] = (await store?.redis.hkeys(store.keys.control(key)).catch(() => []))?.sort() ?? []
  const acceptances = store ? await readNamedRecords(store, acceptanceSetting).catch(() => []) : []
  names.acceptances = acceptances.map(({ name }) => name)
  names.suppressions = acceptances.filter(isSuppression).map(({ name }) => name)
  return { ...names, thresholds: rules.map(({ name }) => name) }
}

/** Sends a new token. As text, the body is only the token, for scripts, and the explanation is a warning. */
export function replyWithToken(
  reply: FastifyReply,
  body: JsonFlagRequest,
  result: CommandResult,
  token: string,
): FastifyReply {
  if (body.json) return replyWithCommandResults(reply, body, result)
  reply.header(WARNING_HEADER, encodeURIComponent(commandResults.format(result)))
  return reply.type('text/plain').send(`${token}\n`)
}

/** Builds the common fields of a new record. */
export function buildNamedRecord(
  { resolveUser, self }: SettingsDeps,
  request: IncomingMessage,
  name: string,
): NamedSettingRecord {
  return { name, created: Date.now(), by: `${resolveUser(request)} on ${self}` }
}

/** For a route whose schema has another error than a missing name has. Throws ApiError. */
export function requireSettingName(body: { name?: unknown } | undefined): string {
  if (typeof body?.name !== 'string' || body.name === '')
    throw new ApiError(apiErrors.create('token-missing'))
  return body.name
}

function formatRecords(
  { columns, emptyText }: NamedSettingView,
  records: readonly NamedSettingRecord[],
  now: number,
): string {
  if (records.length === 0 && emptyText !== undefined) return `${emptyText}\n`
  const headers = columns.map(({ header }) => header)
  const rows = records.map((record) => columns.map(({ cell }) => cell(record, now)))
  return formatTable(headers, rows)
}
