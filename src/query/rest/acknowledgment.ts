import type { IncomingMessage } from 'node:http'
import { HttpError, type HttpReply } from '../../base/http/reply.ts'
import type { RouteInput } from '../../base/protocol/route.ts'
import { alertByTokenRoute } from '../../detect/definitions/alerts/routes.ts'
import { BASELINE_QUERY_TIMEOUT_MS } from '../../detect/definitions/baseline-commands.ts'
import { REST_PATH_PREFIX } from '../definitions/routes.ts'
import { forwardChange, readChangeBody } from './forward-change.ts'

export const ACKNOWLEDGMENT_PATH_TEMPLATE = `${REST_PATH_PREFIX}alerts/{id}/acknowledgment`
export const ACCEPTANCE_PATH_TEMPLATE = `${REST_PATH_PREFIX}alerts/{id}/acceptance`
const PATH_PATTERN = new RegExp(`^${REST_PATH_PREFIX}alerts/([^/]{1,100})/(acknowledgment|acceptance)$`)

type AlertEdit = Pick<RouteInput<typeof alertByTokenRoute>, 'id' | 'do'>

/** Returns undefined for another resource. Throws HttpError for a wrong method. */
export function parseAlertEdit(method: string | undefined, path: string): AlertEdit | undefined {
  const [, id, resource] = PATH_PATTERN.exec(path) ?? []
  if (id === undefined) return undefined
  if (resource === 'acceptance') {
    if (method === 'POST') return { id, do: 'accept' }
    throw new HttpError(405, 'only-post', 'An acceptance takes only POST.', { allow: 'POST' })
  }
  if (method === 'POST' || method === 'DELETE') return { id, do: method === 'POST' ? 'ack' : 'unack' }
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
