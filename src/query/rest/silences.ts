import type { IncomingMessage } from 'node:http'
import { unescape as decodePercents } from 'node:querystring'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import { silenceByTokenRoute } from '../../protocol/notifier/routes.ts'
import { forwardChange, readChangeBody } from './forward-change.ts'
import { type RestWriteRoute, silenceRoute, silencesRoute, toPathPattern } from './write-routes.ts'

/** The name is the rest of the path, even if it has slashes. cts-auth rejects an empty one. */
const SILENCE_PATTERN = toPathPattern(silenceRoute, '.*')

export function findSilenceRoute(method: string | undefined, path: string): RestWriteRoute | undefined {
  if (method === 'POST' && path === silencesRoute.path) return silencesRoute
  if (method === 'DELETE' && SILENCE_PATTERN.test(path)) return silenceRoute
  return undefined
}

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
  const change =
    incoming.method === 'POST'
      ? { do: 'silence', request: body }
      : { do: 'unsilence', request: { ...body, name: decodePercents(SILENCE_PATTERN.exec(path)![1]!) } }
  return forwardChange(ctsAuthSocket, incoming, { route: silenceByTokenRoute, change })
}
