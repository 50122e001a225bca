import type { IncomingMessage } from 'node:http'
import { getRemoteAddress } from '../../http/connection-limiter.ts'
import { HttpError, type HttpReply } from '../../http/reply.ts'
import {
  TOKEN_ACKNOWLEDGMENT_PATH,
  type TokenAcknowledgmentRequest,
} from '../../model/protocol/alert-acknowledgment.ts'
import { BASELINE_QUERY_TIMEOUT_MS } from '../../model/protocol/baseline-commands.ts'
import { readBodyText } from '../../platform/net/body.ts'
import { requestUnixSocket } from '../../platform/net/unix-http-client.ts'
import { parseJsonObject } from '../../platform/versioned-files.ts'
import { readBearerToken } from '../service/token-authenticator.ts'
import { REST_PATH_PREFIX } from './routes.ts'

export const ACKNOWLEDGMENT_PATH_TEMPLATE = `${REST_PATH_PREFIX}alerts/{id}/acknowledgment`
export const ACCEPTANCE_PATH_TEMPLATE = `${REST_PATH_PREFIX}alerts/{id}/acceptance`
const PATH_PATTERN = new RegExp(`^${REST_PATH_PREFIX}alerts/([^/]{1,100})/(acknowledgment|acceptance)$`)

const MAX_BODY_BYTES = 8192
const MAX_RESPONSE_BYTES = 2 ** 20
/** cts-auth polls its peers, forwards to the master and waits for a replica. */
const FORWARD_TIMEOUT_MS = 15_000

type AlertEdit = Pick<TokenAcknowledgmentRequest, 'id' | 'do'>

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

/** Passes an authorized request to the local cts-auth, which alone may write, and returns its response. */
export async function forwardAcknowledgment(
  ctsAuthSocket: string,
  incoming: IncomingMessage,
  edit: AlertEdit,
): Promise<HttpReply> {
  const request: TokenAcknowledgmentRequest = {
    token: readBearerToken(incoming)!,
    address: getRemoteAddress(incoming.socket),
    ...edit,
    comment: await readComment(incoming),
  }
  try {
    const response = await requestUnixSocket(ctsAuthSocket, {
      path: TOKEN_ACKNOWLEDGMENT_PATH,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(request),
      idleTimeoutMs: FORWARD_TIMEOUT_MS + (edit.do === 'accept' ? BASELINE_QUERY_TIMEOUT_MS : 0),
    })
    const body = `${await readBodyText(response.body, MAX_RESPONSE_BYTES)}\n`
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
