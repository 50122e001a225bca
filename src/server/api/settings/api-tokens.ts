import type { IncomingMessage } from 'node:http'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { commandResults, formatCommandResults } from '../../../model/messages/results.ts'
import { type JsonRequest, WARNING_HEADER } from '../../../model/protocol/local-api.ts'
import {
  type ApiToken,
  TOKEN_NAME_PATTERN,
  type TokenEdit,
  type TokenOutcome,
} from '../../../model/settings/api-token.ts'
import {
  applySettingEdit,
  generateApiToken,
  hashApiToken,
  readApiTokens,
} from '../../../store/settings/api-tokens.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { formatTable } from '../../../text/format/table.ts'
import {
  fetchClusterSize,
  type LocalStoreDeps,
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  runOnMaster,
} from '../core/master-forward.ts'

export interface SettingsDeps extends MasterForwardDeps {
  /** The name of the account that asks. */
  userOf(request: IncomingMessage): string
}

/** A call about a token, or about what else has a name. */
export interface NamedSettingRoute {
  readonly Body: JsonRequest & { readonly name?: unknown }
}

/** `netq config ts add|show|del api-token`. */
export function registerApiTokenRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  server.post<NamedSettingRoute>('/v1/tokens/add', async (request, reply) => {
    const token = parseTokenRequest(deps, request)
    const { name } = token
    const text = generateApiToken()
    const outcome = await writeSetting(deps, { do: 'add', digest: hashApiToken(text), token })
    if (outcome === 'TAKEN') throw new ApiError(apiErrors.create('token-taken', { name }))
    if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-tokens'))
    return replyWithToken(reply, request.body, 'api-token-made', { name, token: text })
  })
  registerDeleteRoute(server, deps, '/v1/tokens/delete', ['del', 'no-token', 'api-token-deleted'])
  server.post<{ Body: JsonRequest }>('/v1/tokens/show', async (request, reply) => {
    const tokens = await listApiTokens(deps)
    const view = { json: () => toTokensJson(tokens), text: () => tokensText(tokens, Date.now()) }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
}

/** A call that deletes what is kept under a name: what it asks for, and what it says. */
export function registerDeleteRoute(
  server: FastifyInstance,
  deps: SettingsDeps,
  path: string,
  [step, unknown, deleted]:
    | readonly ['del', 'no-token', 'api-token-deleted']
    | readonly ['del-moment', 'no-moment', 'moment-deleted']
    | readonly ['del-suppression', 'no-suppression', 'suppression-deleted']
    | readonly ['del-validation', 'no-validation', 'validation-deleted'],
): void {
  server.post<NamedSettingRoute>(path, async (request, reply) => {
    const name = requireSettingName(request.body)
    const outcome = await writeSetting(deps, { do: step, name })
    if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create(unknown, { name }))
    return reply
      .type('text/plain')
      .send(formatCommandResults(request.body, [commandResults.create(deleted, { name })]))
  })
}

/** Shows a new token, this once: alone, so that a program can take it, and what it is for beside it. */
export function replyWithToken(
  reply: FastifyReply,
  command: JsonRequest,
  code: 'api-token-made' | 'enrolment-token-made',
  made: { readonly name: string; readonly token: string },
): FastifyReply {
  const result = commandResults.create(code, made)
  reply.type('text/plain')
  if (command.json) return reply.send(formatCommandResults(command, [result]))
  return reply
    .header(WARNING_HEADER, encodeURIComponent(commandResults.format(result)))
    .send(`${made.token}\n`)
}

/** Those that this server's copy has. Rejects if its Redis does not answer. */
export async function listApiTokens(deps: LocalStoreDeps) {
  const tokens = await readApiTokens(await openLocalStore(deps))
  return tokens.sort((a, b) => naturalCompare(a.name, b.name))
}

/** On this server, the master: what its operator or another server's asks for. Rejects with a sentence. */
export async function applySettingEditLocally(deps: LocalStoreDeps, edit: TokenEdit): Promise<TokenOutcome> {
  return applySettingEdit(await deps.local.redisWithLongTimeout(), await fetchClusterSize(deps), edit)
}

/** `alice on 10.0.0.5`: who asks, and where. */
export const describeRequester = ({ userOf, self }: SettingsDeps, request: IncomingMessage) =>
  `${userOf(request)} on ${self}`

/** Has the master carry it out, whichever server that is. */
export const writeSetting = (deps: MasterForwardDeps, edit: TokenEdit) =>
  runOnMaster(
    deps,
    () => applySettingEditLocally(deps, edit),
    (peers, master) => peers.token(master, edit),
  )

/** What is kept of a token that is asked for now. Throws Declined if its name is none. */
export function parseTokenRequest(
  deps: SettingsDeps,
  { body, raw }: FastifyRequest<NamedSettingRoute>,
): ApiToken {
  const name = requireSettingName(body)
  if (!TOKEN_NAME_PATTERN.test(name)) throw new ApiError(apiErrors.create('bad-token-name'))
  return { name, created: Date.now(), by: describeRequester(deps, raw) }
}

export function requireSettingName(body: { name?: unknown } | undefined): string {
  if (typeof body?.name !== 'string' || body.name === '')
    throw new ApiError(apiErrors.create('token-missing'))
  return body.name
}

export function toTokensJson(tokens: readonly ApiToken[]) {
  return { tokens: tokens.map(({ name, created, by }) => ({ name, created: created / 1000, by })) }
}

function tokensText(tokens: readonly ApiToken[], now: number): string {
  if (tokens.length === 0)
    return 'No API tokens exist. To create one, run: netq config ts add api-token <name>\n'
  const rows = tokens.map(({ name, created, by }) => [name, `${formatAge(now - created)} ago`, by])
  return formatTable(['Name', 'Made', 'By'], rows)
}
