import type { IncomingMessage } from 'node:http'
import { HttpError, type HttpReply } from '../../base/http/reply.ts'
import { changeByTokenRoute } from '../../detect/definitions/change-gate/routes.ts'
import { REST_PATH_PREFIX } from '../definitions/routes.ts'
import { forwardChange, readChangeBody } from './forward-change.ts'

export const CHANGE_PATH_TEMPLATE = `${REST_PATH_PREFIX}change/{name}`
const PATH_PATTERN = new RegExp(`^${REST_PATH_PREFIX}change/([^/]+)(?:/(begin|end))?$`)
/** cts-auth holds a request to end a change while the network settles. */
const HOLD_MS = 43_000

interface ChangeGateCall {
  readonly name: string
  readonly verb: string
}

export function parseChangeGateCall(method: string | undefined, path: string): ChangeGateCall | undefined {
  const [, name, verb] = PATH_PATTERN.exec(path) ?? []
  return name && method === (verb ? 'POST' : 'DELETE') ? { name, verb: verb ?? 'delete' } : undefined
}

/** Begins, ends or deletes a change. cts-auth validates the fields. */
export async function forwardChangeGateCall(
  ctsAuthSocket: string,
  incoming: IncomingMessage,
  { name, verb }: ChangeGateCall,
  requireSilenceScope: () => void,
): Promise<HttpReply> {
  const body = await readChangeBody(incoming)
  if (!body) {
    const detail =
      'The request takes no query, and its body must be empty or a JSON object. Nothing was changed.'
    throw new HttpError(400, 'bad-parameter', detail)
  }
  if ('silence' in body) requireSilenceScope()
  const change = { do: verb, request: { ...body, name } }
  return forwardChange(ctsAuthSocket, incoming, {
    route: changeByTokenRoute,
    change,
    extraTimeMs: HOLD_MS,
  })
}
