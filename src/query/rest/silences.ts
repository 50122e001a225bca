import type { IncomingMessage } from 'node:http'
import { unescape as decodePercents } from 'node:querystring'
import { HttpError, type HttpReply } from '../../base/http/reply.ts'
import { silenceByTokenRoute } from '../../notifier/definitions/routes.ts'
import { REST_PATH_PREFIX } from '../definitions/routes.ts'
import { forwardChange, readChangeBody } from './forward-change.ts'

export const SILENCES_PATH = `${REST_PATH_PREFIX}silences`
export const SILENCE_PATH_TEMPLATE = `${SILENCES_PATH}/{name}`

export const isSilenceChange = (method: string | undefined, path: string): boolean =>
  method === 'POST' ? path === SILENCES_PATH : method === 'DELETE' && path.startsWith(`${SILENCES_PATH}/`)

/** Adds or ends a silence. cts-auth validates the fields. */
export async function forwardSilenceChange(
  ctsAuthSocket: string,
  incoming: IncomingMessage,
  path: string,
): Promise<HttpReply> {
  const body = await readChangeBody(incoming)
  if (!body) {
    const detail =
      'The request takes no query, and its body must be a JSON object such as {"hostnames": "leaf01", "for": "2h"}. Nothing was changed.'
    throw new HttpError(400, 'bad-parameter', detail)
  }
  const name = decodePercents(path.slice(SILENCES_PATH.length + 1))
  const change =
    incoming.method === 'POST'
      ? { do: 'silence', request: body }
      : { do: 'unsilence', request: { ...body, name } }
  return forwardChange(ctsAuthSocket, incoming, { route: silenceByTokenRoute, change })
}
