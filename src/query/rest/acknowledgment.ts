import type { IncomingMessage } from 'node:http'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import { alertByTokenRoute } from '../../protocol/alerts/routes.ts'
import { BASELINE_QUERY_TIMEOUT_MS } from '../../protocol/checks/baseline-commands.ts'
import type { RouteInput } from '../../protocol/core/route.ts'
import { forwardChange, readChangeBody } from './forward-change.ts'
import { acceptanceRoute, acknowledgmentRoute, type RestWriteRoute, toPathPattern } from './write-routes.ts'

const ALERT_ID = '[^/]{1,100}'
const ACKNOWLEDGMENT_PATTERN = toPathPattern(acknowledgmentRoute, ALERT_ID)
const ACCEPTANCE_PATTERN = toPathPattern(acceptanceRoute, ALERT_ID)

type AlertEdit = Pick<RouteInput<typeof alertByTokenRoute>, 'id' | 'do'>

/** Returns undefined for another resource. Throws HttpError for a wrong method. */
export function parseAlertCall(
  method: string | undefined,
  path: string,
): { route: RestWriteRoute; edit: AlertEdit } | undefined {
  const acceptedId = ACCEPTANCE_PATTERN.exec(path)?.[1]
  if (acceptedId !== undefined) {
    if (method === 'POST') return { route: acceptanceRoute, edit: { id: acceptedId, do: 'accept' } }
    throw new HttpError(405, 'only-post', 'An acceptance takes only POST.', { allow: 'POST' })
  }
  const id = ACKNOWLEDGMENT_PATTERN.exec(path)?.[1]
  if (id === undefined) return undefined
  if (method === 'POST' || method === 'DELETE')
    return { route: acknowledgmentRoute, edit: { id, do: method === 'POST' ? 'ack' : 'unack' } }
  throw new HttpError(405, 'only-post-or-delete', 'An acknowledgment accepts only POST and DELETE.', {
    allow: 'POST, DELETE',
  })
}

export async function forwardAcknowledgment(
  ctsAuthSocket: string,
  incoming: IncomingMessage,
  edit: AlertEdit,
): Promise<HttpReply> {
  return forwardChange(ctsAuthSocket, incoming, {
    route: alertByTokenRoute,
    change: { ...edit, comment: await readComment(incoming) },
    extraTimeMs: edit.do === 'accept' ? BASELINE_QUERY_TIMEOUT_MS : 0,
  })
}

async function readComment(incoming: IncomingMessage): Promise<unknown> {
  const body = await readChangeBody(incoming)
  if (body && Object.keys(body).every((key) => key === 'comment')) return body.comment
  const detail = 'The request takes only an optional JSON body: {"comment": "text"}. Nothing was changed.'
  throw new HttpError(400, 'bad-parameter', detail)
}
