import type { IncomingMessage } from 'node:http'
import { readBodyText } from '../../base/platform/net/body.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { sendToUnixSocket } from '../../http/client/unix-socket.ts'
import { getRemoteAddress } from '../../http/connection-limiter.ts'
import { requireShallowJson } from '../../http/json-depth.ts'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import type { AdminRoute } from '../../protocol/core/route.ts'
import { MAX_CONFIGURATION_BYTES } from '../../settings/framework/configuration.ts'
import { readBearerToken } from '../service/token-authenticator.ts'

const MAX_BODY_BYTES = 8192
const MAX_RESPONSE_BYTES = 4 * MAX_CONFIGURATION_BYTES
/** cts-auth polls its peers, forwards to the master and waits for a replica. */
const FORWARD_TIMEOUT_MS = 15_000

/** Passes an authorized change to the local cts-auth, which alone may write, and returns its response. */
export async function forwardChange(
  ctsAuthSocket: string,
  incoming: IncomingMessage,
  { route, change, extraTimeMs = 0 }: { route: AdminRoute; change: object; extraTimeMs?: number },
): Promise<HttpReply> {
  const caller = { token: readBearerToken(incoming)!, address: getRemoteAddress(incoming.socket) }
  const json = { ...requireShallowJson(change), ...caller }
  try {
    const response = await sendToUnixSocket(ctsAuthSocket, {
      path: route.path,
      json,
      timeouts: { idleMs: FORWARD_TIMEOUT_MS + extraTimeMs },
    })
    const body = `${await readBodyText(response.body, MAX_RESPONSE_BYTES)}\n`
    return { status: response.status, type: response.headers['content-type']!.split(';')[0]!, body }
  } catch (cause) {
    const problem = 'cts-auth on this server did not respond, so the change may not have been saved'
    throw new Error(`${problem}. Repeat the request on another server`, { cause })
  }
}

/** Returns undefined unless the body is empty or a JSON object, and the URL has no query. */
export async function readChangeBody(
  incoming: IncomingMessage,
): Promise<Record<string, unknown> | undefined> {
  const text = await readChangeText(incoming, MAX_BODY_BYTES)
  if (incoming.url!.includes('?')) return undefined
  return text === '' ? {} : parseJsonObject(text)
}

export async function readChangeText(incoming: IncomingMessage, maxBytes: number): Promise<string> {
  const text = await readBodyText(incoming, maxBytes)
  if (text === undefined) {
    const detail = `The body may have at most ${maxBytes} bytes. Nothing was changed.`
    throw new HttpError(413, 'body-too-large', detail, { connection: 'close' })
  }
  return text
}
