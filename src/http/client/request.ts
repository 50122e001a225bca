import { type IncomingMessage, type RequestOptions, request as startRequest } from 'node:http'
import type { Socket } from 'node:net'
import { readBodyText } from '../../base/platform/net/body.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'

/** A server and the way to reach it. Without an agent, each request uses a new connection. */
export interface Destination
  extends Pick<
    RequestOptions,
    'host' | 'port' | 'defaultPort' | 'protocol' | 'hostname' | 'auth' | 'agent' | 'createConnection'
  > {
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>>
  /** Runs before each request, also on a kept connection. If it throws, nothing is sent. */
  readonly verifySocket?: (socket: Socket) => void
}

/** A timeout that is omitted does not apply. */
export interface HttpTimeouts {
  /** From the start of the request to the end of the response body. */
  readonly totalMs?: number
  /** From the start of the request to the response head or the first `102 Processing`. */
  readonly firstResponseMs?: number
  /** From the first `102 Processing` to the response head, so that more of them extend nothing. */
  readonly processingMs?: number
  /** Silence on the connection, at any stage. */
  readonly idleMs?: number
  /** Silence on the connection after the response head. */
  readonly bodyIdleMs?: number
}

export interface HttpRequest {
  readonly path: string
  /** The default is POST with a body, and GET without. */
  readonly method?: string
  /** Header names must be lowercase. */
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | undefined
  /** A body to send as JSON. */
  readonly json?: object | undefined
  readonly timeouts?: HttpTimeouts
  /** Replaces HttpTimeoutError. */
  readonly createTimeoutError?: (timeout: keyof HttpTimeouts) => Error
  /** Ends the request at any stage, with the signal's reason as the error. */
  readonly signal?: AbortSignal | undefined
  /** Called once the connection has been verified. `isReused` is true if it has carried a request before. */
  readonly onConnected?: (isReused: boolean) => void
  /** Called for the first `102 Processing` only. */
  readonly onProcessing?: () => void
}

export class HttpTimeoutError extends Error {
  readonly code = 'ETIMEDOUT'
}

/**
 * Sends one request, and resolves when the response head arrives. It follows no redirects and never retries.
 * The caller must read or destroy the response, which reports any later failure to its reader. After a
 * request with an `upgrade` header and the status 101, the caller owns `response.socket`.
 */
export async function sendRequest(destination: Destination, request: HttpRequest): Promise<IncomingMessage> {
  const { json, signal, timeouts = {} } = request
  signal?.throwIfAborted()
  const body = json === undefined ? request.body : JSON.stringify(json)
  const outgoing = startRequest({
    ...destination,
    agent: destination.agent ?? (destination.createConnection ? undefined : false),
    path: request.path,
    method: request.method ?? (body === undefined ? 'GET' : 'POST'),
    headers: {
      ...(json && { 'content-type': 'application/json' }),
      ...request.headers,
      ...destination.headers,
    },
  })
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
  let response: IncomingMessage | undefined

  const fail = (error: Error) => {
    release()
    // A request that waits for a connection or a proxy's tunnel emits its error only after it gets one.
    reject(error)
    // The connection of a response that has been read is back in the pool, and stays there.
    if (response?.readableEnded) return
    response?.destroy(error)
    outgoing.destroy(error)
  }
  const abort = () => fail(signal?.reason)
  const timeOut = (name: keyof HttpTimeouts) =>
    fail(
      request.createTimeoutError?.(name) ??
        new HttpTimeoutError(`no response within ${timeouts[name]! / 1000} s`),
    )
  const startTimer = (name: keyof HttpTimeouts) =>
    timeouts[name] === undefined ? undefined : setTimeout(timeOut, timeouts[name], name)
  const totalTimer = startTimer('totalMs')
  let headTimer = startTimer('firstResponseMs')
  const release = () => {
    clearTimeout(totalTimer)
    clearTimeout(headTimer)
    signal?.removeEventListener('abort', abort)
  }

  signal?.addEventListener('abort', abort)
  if (timeouts.idleMs) outgoing.setTimeout(timeouts.idleMs, () => timeOut('idleMs'))
  outgoing.on('error', (error) => {
    // A response that has arrived in full is valid, whatever becomes of its connection.
    if (!response?.complete) fail(error)
  })
  // Node writes the request only after this event.
  outgoing.once('socket', (socket) => {
    try {
      destination.verifySocket?.(socket)
    } catch (error) {
      return fail(error as Error)
    }
    request.onConnected?.(outgoing.reusedSocket)
  })
  outgoing.once('information', () => {
    clearTimeout(headTimer)
    headTimer = startTimer('processingMs')
    request.onProcessing?.()
  })
  outgoing.once('response', (incoming) => {
    response = incoming
    clearTimeout(headTimer)
    if (timeouts.bodyIdleMs) incoming.setTimeout(timeouts.bodyIdleMs, () => timeOut('bodyIdleMs'))
    resolve(incoming.once('close', release))
  })
  if (request.headers?.upgrade)
    outgoing.once('upgrade', (incoming) => {
      release()
      resolve(incoming)
    })
  outgoing.end(body)
  return promise
}

/** Reads the whole response body. Rejects if it exceeds `maxBytes`. */
export async function readResponseBody(
  response: IncomingMessage,
  maxBytes: number,
  peerName: string,
): Promise<string> {
  const text = await readBodyText(response, maxBytes)
  if (text === undefined)
    throw new Error(`the response from ${peerName} exceeds ${formatSiUnits(maxBytes, 'B')}`)
  return text
}
