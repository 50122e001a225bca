import type { IncomingMessage } from 'node:http'
import { getRemoteAddress } from '../../http/connection-limiter.ts'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import {
  TOKEN_ACKNOWLEDGMENT_PATH,
  type TokenAcknowledgmentRequest,
} from '../../model/protocol/alert-acknowledgment.ts'
import { readBodyText } from '../../platform/net/body.ts'
import { requestUnixSocket } from '../../platform/net/unix-http-client.ts'
import { parseJsonObject } from '../../platform/versioned-files.ts'
import { readBearerToken } from '../service/token-authenticator.ts'
import { REST_PATH_PREFIX } from './routes.ts'

export const ACKNOWLEDGMENT_PATH_TEMPLATE = `${REST_PATH_PREFIX}alerts/{id}/acknowledgment`
const PATH_PATTERN = new RegExp(`^${ACKNOWLEDGMENT_PATH_TEMPLATE.replace('{id}', '([^/]{1,100})')}$`)

const MAX_BODY_BYTES = 8192
/** cts-auth polls its peers, forwards to the master and waits for a replica. */
const FORWARD_TIMEOUT_MS = 15_000

/** Returns the alert whose acknowledgment the path names, if it names one. */
export const parseAcknowledgmentPath = (path: string): string | undefined => PATH_PATTERN.exec(path)?.[1]

/** Passes an authorized request to the local cts-auth, which alone may write, and returns its response. */
export async function forwardAcknowledgment(
  ctsAuthSocket: string,
  incoming: IncomingMessage,
  id: string,
): Promise<HttpReply> {
  const request: TokenAcknowledgmentRequest = {
    token: readBearerToken(incoming)!,
    address: getRemoteAddress(incoming.socket),
    do: incoming.method === 'POST' ? 'ack' : 'unack',
    id,
    comment: await readComment(incoming),
  }
  try {
    const response = await requestUnixSocket(ctsAuthSocket, {
      path: TOKEN_ACKNOWLEDGMENT_PATH,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(request),
      idleTimeoutMs: FORWARD_TIMEOUT_MS,
    })
    const body = `${await readBodyText(response.body, MAX_BODY_BYTES)}\n`
    return { status: response.status, type: response.getHeader('content-type')!.split(';')[0]!, body }
  } catch (cause) {
    const problem = 'cts-auth on this server did not respond, so the change may not have been saved'
    throw new Error(`${problem}. Repeat the request on another server`, { cause })
  }
}

async function readComment(incoming: IncomingMessage): Promise<unknown> {
  const text = await readBodyText(incoming, MAX_BODY_BYTES)
  if (text === undefined) {
    const detail = `The body may have at most ${MAX_BODY_BYTES} bytes. Nothing was changed.`
    throw new HttpError(413, 'body-too-large', detail, { connection: 'close' })
  }
  const body = text === '' ? {} : parseJsonObject(text)
  const hasQuery = incoming.url!.includes('?')
  if (!hasQuery && body && Object.keys(body).every((key) => key === 'comment')) return body.comment
  const detail = 'The request takes only an optional JSON body: {"comment": "text"}. Nothing was changed.'
  throw new HttpError(400, 'bad-parameter', detail)
}
