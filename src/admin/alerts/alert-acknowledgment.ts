import type { IncomingMessage } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { alertIdSchema, commentSchema } from '../../protocol/alerts/acknowledgment.ts'
import {
  type AlertAcknowledgment,
  MAX_COMMENT_CHARS,
  toAcknowledgmentJson,
} from '../../protocol/alerts/alert.ts'
import {
  acceptAlertRoute,
  acknowledgeAlertRoute,
  alertByTokenRoute,
  unacknowledgeAlertRoute,
} from '../../protocol/alerts/routes.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { type MasterForwardDeps, replyWithCommandResults, writeSetting } from '../core/forward-to-master.ts'
import { runTokenChange } from '../core/token-change.ts'
import { completeAcceptance } from './alert-acceptance.ts'
import type { BaselineRouteDeps } from './baseline.ts'

export interface AcknowledgmentDeps extends MasterForwardDeps, BaselineRouteDeps {
  readonly audit: Pick<AuditRecorder, 'begin'>
  /** Returns the person behind a request: the console's user, or the account that ran sudo. */
  resolvePerson(request: IncomingMessage): string
}

interface AcknowledgmentRequest {
  readonly id?: unknown
  readonly comment?: unknown
}

const REFUSAL_CODES = { UNKNOWN: 'no-alert', PENDING: 'alert-pending', RESOLVED: 'alert-resolved' } as const

/** Registers the routes of `netq ack|unack|accept alert`, and of their counterparts in the REST API. */
export function registerAcknowledgmentRoutes(server: FastifyInstance, deps: AcknowledgmentDeps): void {
  for (const [verb, route] of [
    ['ack', acknowledgeAlertRoute],
    ['unack', unacknowledgeAlertRoute],
    ['accept', acceptAlertRoute],
  ] as const) {
    serveRoute(server, route, async ({ raw, body, input }, reply) => {
      const user = deps.resolvePerson(raw)
      const { id } = await editAcknowledgment(deps, verb, input, user)
      if (verb === 'accept')
        return replyWithCommandResults(reply, body, ...(await completeAcceptance(deps, id, user)).results)
      const result =
        verb === 'ack'
          ? commandResults.create('alert-acknowledged', { id, user })
          : commandResults.create('alert-unacknowledged', { id })
      return replyWithCommandResults(reply, body, result)
    })
  }
  serveRoute(server, alertByTokenRoute, async ({ input }) => {
    const { token, address, do: verb, ...request } = input
    const scope = verb === 'accept' ? 'accept' : 'acknowledge'
    const call = { token, address, action: `netq ${verb} alert`, request }
    const { id, acknowledgment } = await runTokenChange(deps, scope, call, (user) =>
      editAcknowledgment(deps, verb, request, user),
    )
    if (acknowledgment?.isAcceptance) {
      const { isResolved, results } = await completeAcceptance(deps, id, acknowledgment.user)
      return {
        id,
        state: isResolved ? 'resolved' : 'acknowledged',
        acknowledgment: toAcknowledgmentJson(acknowledgment),
        results: results.map(commandResults.toMessage),
      }
    }
    return acknowledgment
      ? { id, state: 'acknowledged', acknowledgment: toAcknowledgmentJson(acknowledgment) }
      : { id, state: 'firing', acknowledgment: null }
  })
}

/** Resolves once a replica has the change. If it throws ApiError, nothing was changed. */
async function editAcknowledgment(
  deps: MasterForwardDeps,
  verb: 'ack' | 'unack' | 'accept',
  request: AcknowledgmentRequest,
  user: string,
): Promise<{ readonly id: string; readonly acknowledgment?: AlertAcknowledgment }> {
  const id = alertIdSchema.safeParse(request.id).data?.replace(/^0+(?=\d)/, '')
  if (id === undefined) throw new ApiError(apiErrors.create('bad-alert-id'))
  const comment = commentSchema.safeParse(request.comment ?? '').data
  if (comment === undefined)
    throw new ApiError(apiErrors.create('bad-alert-comment', { maxChars: MAX_COMMENT_CHARS }))
  const acknowledgment: AlertAcknowledgment = {
    user,
    time: Date.now(),
    ...(comment !== '' && { comment }),
    ...(verb === 'accept' && { isAcceptance: true }),
  }
  const edit = { id, ...(verb !== 'unack' && { acknowledgment }) }
  const { outcome } = await writeSetting(deps, 'alertAcknowledgment', edit)
  if (outcome !== 'OK') throw new ApiError(apiErrors.create(REFUSAL_CODES[outcome], { id }))
  return edit
}
