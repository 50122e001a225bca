import type { IncomingMessage } from 'node:http'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { Declined, refusals } from '../../../model/messages/errors.ts'
import { done, doneText } from '../../../model/messages/results.ts'
import { type JsonRequest, NOTE_HEADER } from '../../../model/protocol/local-api.ts'
import {
  type ApiToken,
  TOKEN_NAME,
  type TokenEdit,
  type TokenOutcome,
} from '../../../model/settings/api-token.ts'
import { digestOf, editTokens, newToken, tokensIn } from '../../../store/settings/api-tokens.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { formatTable } from '../../../text/format/table.ts'
import {
  atTheMaster,
  copyHere,
  howManyServers,
  type KeptParts,
  type StoreParts,
  showCopy,
} from '../core/master-forward.ts'

export interface TokenParts extends KeptParts {
  /** The name of the account that asks. */
  userOf(call: IncomingMessage): string
}

/** A call about a token, or about what else has a name. */
export interface Named {
  readonly Body: JsonRequest & { readonly name?: unknown }
}

/** `netq config ts add|show|del api-token`. */
export function tokensApi(server: FastifyInstance, parts: TokenParts): void {
  server.post<Named>('/v1/tokens/add', async (call, reply) => {
    const token = tokenAsked(parts, call)
    const { name } = token
    const text = newToken()
    const outcome = await keep(parts, { do: 'add', digest: digestOf(text), token })
    if (outcome === 'TAKEN') throw new Declined(refusals.of('token-taken', { name }))
    if (outcome === 'FULL') throw new Declined(refusals.of('many-tokens'))
    return sendToken(reply, call.body, 'api-token-made', { name, token: text })
  })
  deletesByName(server, parts, '/v1/tokens/delete', ['del', 'no-token', 'api-token-deleted'])
  server.post<{ Body: JsonRequest }>('/v1/tokens/show', async (call, reply) => {
    const tokens = await tokensHere(parts)
    const shown = { json: () => tokensJson(tokens), text: () => tokensText(tokens, Date.now()) }
    return showCopy(parts, reply, call.body, shown)
  })
}

/** A call that deletes what is kept under a name: what it asks for, and what it says. */
export function deletesByName(
  server: FastifyInstance,
  parts: TokenParts,
  path: string,
  [step, unknown, deleted]:
    | readonly ['del', 'no-token', 'api-token-deleted']
    | readonly ['del-moment', 'no-moment', 'moment-deleted']
    | readonly ['del-suppression', 'no-suppression', 'suppression-deleted']
    | readonly ['del-validation', 'no-validation', 'validation-deleted'],
): void {
  server.post<Named>(path, async (call, reply) => {
    const name = nameIn(call.body)
    const outcome = await keep(parts, { do: step, name })
    if (outcome === 'UNKNOWN') throw new Declined(refusals.of(unknown, { name }))
    return reply.type('text/plain').send(doneText(call.body, [done.of(deleted, { name })]))
  })
}

/** Shows a new token, this once: alone, so that a program can take it, and what it is for beside it. */
export function sendToken(
  reply: FastifyReply,
  asked: JsonRequest,
  code: 'api-token-made' | 'enrolment-token-made',
  made: { readonly name: string; readonly token: string },
): FastifyReply {
  const said = done.of(code, made)
  reply.type('text/plain')
  if (asked.json) return reply.send(doneText(asked, [said]))
  return reply.header(NOTE_HEADER, encodeURIComponent(done.words(said))).send(`${made.token}\n`)
}

/** Those that this server's copy has. Rejects if its Redis does not answer. */
export async function tokensHere(parts: StoreParts) {
  const tokens = await tokensIn(await copyHere(parts))
  return tokens.sort((a, b) => naturalCompare(a.name, b.name))
}

/** On this server, the master: what its operator or another server's asks for. Rejects with a sentence. */
export async function editHere(parts: StoreParts, edit: TokenEdit): Promise<TokenOutcome> {
  return editTokens(await parts.local.patientRedis(), await howManyServers(parts), edit)
}

/** `alice on 10.0.0.5`: who asks, and where. */
export const whoAsks = ({ userOf, self }: TokenParts, call: IncomingMessage) => `${userOf(call)} on ${self}`

/** Has the master carry it out, whichever server that is. */
export const keep = (parts: KeptParts, edit: TokenEdit) =>
  atTheMaster(
    parts,
    () => editHere(parts, edit),
    (peers, master) => peers.token(master, edit),
  )

/** What is kept of a token that is asked for now. Throws Declined if its name is none. */
export function tokenAsked(parts: TokenParts, { body, raw }: FastifyRequest<Named>): ApiToken {
  const name = nameIn(body)
  if (!TOKEN_NAME.test(name)) throw new Declined(refusals.of('bad-token-name'))
  return { name, created: Date.now(), by: whoAsks(parts, raw) }
}

export function nameIn(body: { name?: unknown } | undefined): string {
  if (typeof body?.name !== 'string' || body.name === '') throw new Declined(refusals.of('token-missing'))
  return body.name
}

export function tokensJson(tokens: readonly ApiToken[]) {
  return { tokens: tokens.map(({ name, created, by }) => ({ name, created: created / 1000, by })) }
}

function tokensText(tokens: readonly ApiToken[], now: number): string {
  if (tokens.length === 0)
    return 'There is no token for the REST API. To make one: netq config ts add api-token <name>\n'
  const rows = tokens.map(({ name, created, by }) => [name, `${formatAge(now - created)} ago`, by])
  return formatTable(['Name', 'Made', 'By'], rows)
}
