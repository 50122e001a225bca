import type { IncomingMessage } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { parseDuration } from '../../base/text/parse/time.ts'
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
import { type AlertRequest, acceptAlert } from './alert-acceptance.ts'
import type { BaselineRouteDeps } from './baseline.ts'

export interface AcknowledgmentDeps extends MasterForwardDeps, BaselineRouteDeps {
  readonly audit: Pick<AuditRecorder, 'begin'>
  /** Returns the person behind a request: the console's user, or the account that ran sudo. */
  resolvePerson(request: IncomingMessage): string
}

interface AcknowledgmentRequest {
  readonly id?: unknown
  readonly comment?: unknown
  readonly for?: unknown
}

const REFUSAL_CODES = { UNKNOWN: 'no-alert', PENDING: 'alert-pending', RESOLVED: 'alert-resolved' } as const

/** Registers the routes of `netq ack|unack|accept alert`, and of their counterparts in the REST API. */
export function registerAcknowledgmentRoutes(server: FastifyInstance, deps: AcknowledgmentDeps): void {
  for (const [verb, route] of [
    ['ack', acknowledgeAlertRoute],
    ['unack', unacknowledgeAlertRoute],
  ] as const) {
    serveRoute(server, route, async ({ raw, body, input }, reply) => {
      const user = deps.resolvePerson(raw)
      const { id } = await editAcknowledgment(deps, verb, input, user)
      const result =
        verb === 'ack'
          ? commandResults.create('alert-acknowledged', { id, user })
          : commandResults.create('alert-unacknowledged', { id })
      return replyWithCommandResults(reply, body, result)
    })
  }
  serveRoute(server, acceptAlertRoute, async ({ raw, body, input }, reply) => {
    const { results } = await acceptAlert(deps, parseRequest(input), deps.resolvePerson(raw))
    return replyWithCommandResults(reply, body, ...results)
  })
  serveRoute(server, alertByTokenRoute, async ({ input }) => {
    const { token, address, do: verb, ...request } = input
    const call = { token, address, action: `netq ${verb} alert`, request }
    if (verb === 'accept') {
      const accept = (user: string) => acceptAlert(deps, parseRequest(request), user)
      const { id, acknowledgment, isResolved, results } = await runTokenChange(deps, 'accept', call, accept)
      return {
        id,
        state: isResolved ? 'resolved' : 'acknowledged',
        acknowledgment: toAcknowledgmentJson(acknowledgment),
        results: results.map(commandResults.toMessage),
      }
    }
    const { id, acknowledgment } = await runTokenChange(deps, 'acknowledge', call, (user) =>
      editAcknowledgment(deps, verb, request, user),
    )
    return acknowledgment
      ? { id, state: 'acknowledged', acknowledgment: toAcknowledgmentJson(acknowledgment) }
      : { id, state: 'firing', acknowledgment: null }
  })
}

/** Throws ApiError. */
export function parseAlertId(text: unknown): string {
  const id = alertIdSchema.safeParse(text).data?.replace(/^0+(?=\d)/, '')
  if (id === undefined) throw new ApiError(apiErrors.create('bad-alert-id'))
  return id
}

function parseRequest(request: AcknowledgmentRequest): AlertRequest {
  const id = parseAlertId(request.id)
  const comment = commentSchema.safeParse(request.comment ?? '').data
  if (comment === undefined)
    throw new ApiError(apiErrors.create('bad-alert-comment', { maxChars: MAX_COMMENT_CHARS }))
  const parsed = { id, ...(comment !== '' && { comment }) }
  if (request.for === undefined) return parsed
  const forMs = typeof request.for === 'string' ? parseDuration(request.for) : undefined
  if (!forMs || !Number.isSafeInteger(forMs) || forMs < 0)
    throw new ApiError(apiErrors.create('bad-acceptance-span'))
  return { ...parsed, forMs }
}

/** Resolves once a replica has the change. If it throws ApiError, nothing was changed. */
async function editAcknowledgment(
  deps: MasterForwardDeps,
  verb: 'ack' | 'unack',
  request: AcknowledgmentRequest,
  user: string,
): Promise<{ readonly id: string; readonly acknowledgment?: AlertAcknowledgment }> {
  const { id, comment } = parseRequest(request)
  const acknowledgment = { user, time: Date.now(), ...(comment !== undefined && { comment }) }
  const edit = { id, ...(verb === 'ack' && { acknowledgment }) }
  const { outcome } = await writeSetting(deps, 'alertAcknowledgment', edit)
  if (outcome !== 'OK') throw new ApiError(apiErrors.create(REFUSAL_CODES[outcome], { id }))
  return edit
}
