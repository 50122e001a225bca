import type { IncomingMessage } from 'node:http'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import { alertByTokenRoute, unacceptByTokenRoute } from '../../protocol/alerts/routes.ts'
import { BASELINE_QUERY_TIMEOUT_MS } from '../../protocol/checks/baseline-commands.ts'
import type { RouteInput } from '../../protocol/core/route.ts'
import { forwardChange, readChangeBody } from './forward-change.ts'
import {
  acceptanceRoute,
  acknowledgmentRoute,
  namedAcceptanceRoute,
  type RestWriteRoute,
  toPathPattern,
} from './write-routes.ts'

const ALERT_ID = '[^/]{1,100}'
const ACKNOWLEDGMENT_PATTERN = toPathPattern(acknowledgmentRoute, ALERT_ID)
const ACCEPTANCE_PATTERN = toPathPattern(acceptanceRoute, ALERT_ID)
const NAMED_ACCEPTANCE_PATTERN = toPathPattern(namedAcceptanceRoute, ALERT_ID)

type AlertEdit =
  | Pick<RouteInput<typeof alertByTokenRoute>, 'id' | 'do'>
  | Pick<RouteInput<typeof unacceptByTokenRoute>, 'request'>

/** Returns undefined for another resource. Throws HttpError for a wrong method. */
export function parseAlertCall(
  method: string | undefined,
  path: string,
): { route: RestWriteRoute; edit: AlertEdit } | undefined {
  const name = NAMED_ACCEPTANCE_PATTERN.exec(path)?.[1]
  if (name !== undefined && method === 'DELETE')
    return { route: namedAcceptanceRoute, edit: { request: { name } } }
  const acceptedId = ACCEPTANCE_PATTERN.exec(path)?.[1]
  const id = acceptedId ?? ACKNOWLEDGMENT_PATTERN.exec(path)?.[1]
  if (id === undefined) return undefined
  if (method !== 'POST' && method !== 'DELETE') {
    const detail = `An ${acceptedId ? 'acceptance' : 'acknowledgment'} accepts only POST and DELETE.`
    throw new HttpError(405, 'only-post-or-delete', detail, { allow: 'POST, DELETE' })
  }
  if (acceptedId === undefined)
    return { route: acknowledgmentRoute, edit: { id, do: method === 'POST' ? 'ack' : 'unack' } }
  return {
    route: acceptanceRoute,
    edit: method === 'POST' ? { id, do: 'accept' } : { request: { alert: id } },
  }
}

export async function forwardAcknowledgment(
  ctsAuthSocket: string,
  incoming: IncomingMessage,
  edit: AlertEdit,
): Promise<HttpReply> {
  if ('request' in edit) {
    await readFields(incoming, [], 'no body')
    const extraTimeMs = BASELINE_QUERY_TIMEOUT_MS
    return forwardChange(ctsAuthSocket, incoming, { route: unacceptByTokenRoute, change: edit, extraTimeMs })
  }
  const fields =
    edit.do === 'accept'
      ? await readFields(
          incoming,
          ['comment', 'for'],
          'only an optional JSON body: {"comment": "text", "for": "2h"}',
        )
      : await readFields(incoming, ['comment'], 'only an optional JSON body: {"comment": "text"}')
  return forwardChange(ctsAuthSocket, incoming, {
    route: alertByTokenRoute,
    change: { ...edit, ...fields },
    extraTimeMs: edit.do === 'accept' ? BASELINE_QUERY_TIMEOUT_MS : 0,
  })
}

async function readFields(
  incoming: IncomingMessage,
  keys: readonly string[],
  usage: string,
): Promise<object> {
  const body = await readChangeBody(incoming)
  if (body && Object.keys(body).every((key) => keys.includes(key))) return body
  throw new HttpError(400, 'bad-parameter', `The request takes ${usage}. Nothing was changed.`)
}
