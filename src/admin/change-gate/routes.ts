import type { IncomingMessage } from 'node:http'
import type { FastifyInstance, FastifyReply } from 'fastify'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { deleteRequestSchema, parseChangeRequest } from '../../protocol/change-gate/requests.ts'
import {
  beginChangeRoute,
  changeByTokenRoute,
  deleteChangeRoute,
  endChangeRoute,
} from '../../protocol/change-gate/routes.ts'
import { type CommandResult, commandResults } from '../../protocol/messages/command-results.ts'
import { replyWithCommandResults } from '../core/forward-to-master.ts'
import { requireTokenScope, runTokenChange } from '../core/token-change.ts'
import { beginChange } from './begin.ts'
import { endChange } from './end.ts'
import {
  awaitMasterTime,
  type ChangeCaller,
  type ChangeGateDeps,
  removeChange,
  requireChange,
} from './records.ts'

interface ChangeGateRouteDeps extends ChangeGateDeps {
  readonly audit: Pick<AuditRecorder, 'begin'>
  resolvePerson(request: IncomingMessage): string
}

const HTTP_ACCEPTED = 202
const OPERATIONS = { begin: beginChange, end: endChange, delete: deleteChange }

/** Registers the routes of `netq change begin|end|delete`, and of their counterparts in the REST API. */
export function registerChangeGateRoutes(server: FastifyInstance, deps: ChangeGateRouteDeps): void {
  for (const [route, operate] of [
    [beginChangeRoute, beginChange],
    [endChangeRoute, endChange],
    [deleteChangeRoute, deleteChange],
  ] as const) {
    serveRoute(server, route, async ({ raw, body }, reply) => {
      const { json: _, ...request } = body ?? {}
      const outcome = await operate(deps, request, toCaller(deps.resolvePerson(raw), true, reply))
      return Array.isArray(outcome) ? replyWithCommandResults(reply, body, ...outcome) : outcome
    })
  }
  serveRoute(server, changeByTokenRoute, ({ input }, reply) => {
    const { do: verb, ...call } = input
    return runTokenChange(deps, 'change', { ...call, action: `netq change ${verb}` }, async (user) => {
      const token = await requireTokenScope(deps, 'change', call.token)
      const caller = toCaller(user, token.scopes!.includes('accept'), reply)
      const outcome = await OPERATIONS[verb](deps, call.request, caller)
      if (Array.isArray(outcome)) return { results: outcome.map(commandResults.toMessage) }
      if (outcome.state === 'settling') reply.code(HTTP_ACCEPTED)
      return outcome
    })
  })
}

const toCaller = (user: string, mayAccept: boolean, reply: FastifyReply): ChangeCaller => ({
  user,
  mayAccept,
  isConnected: () => !reply.raw.destroyed,
})

async function deleteChange(deps: ChangeGateDeps, body: object): Promise<CommandResult[]> {
  const { name } = parseChangeRequest(deleteRequestSchema, body)
  await awaitMasterTime(deps)
  await removeChange(deps, await requireChange(deps, name))
  return [commandResults.create('change-deleted', { name })]
}
