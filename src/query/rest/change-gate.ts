import type { IncomingMessage } from 'node:http'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import { changeByTokenRoute } from '../../protocol/change-gate/routes.ts'
import { forwardChange, readChangeBody } from './forward-change.ts'
import {
  changeBeginRoute,
  changeEndRoute,
  changeRoute,
  type RestWriteRoute,
  toPathPattern,
} from './write-routes.ts'

const OPERATIONS = [
  { verb: 'begin', method: 'POST', route: changeBeginRoute },
  { verb: 'end', method: 'POST', route: changeEndRoute },
  { verb: 'delete', method: 'DELETE', route: changeRoute },
].map((operation) => ({ ...operation, pattern: toPathPattern(operation.route) }))

/** cts-auth holds a request to end a change while the network settles. */
const HOLD_MS = 43_000

interface ChangeGateCall {
  readonly name: string
  readonly verb: string
}

export function parseChangeGateCall(
  method: string | undefined,
  path: string,
): (ChangeGateCall & { readonly route: RestWriteRoute }) | undefined {
  for (const operation of OPERATIONS) {
    const name = operation.method === method && operation.pattern.exec(path)?.[1]
    if (name) return { name, verb: operation.verb, route: operation.route }
  }
  return undefined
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
