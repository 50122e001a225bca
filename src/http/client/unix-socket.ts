import type { IncomingHttpHeaders } from 'node:http'
import { connect } from 'node:net'
import { errorMessage } from '../../base/platform/log.ts'
import { type HttpRequest, sendRequest } from './request.ts'

export interface UnixSocketResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  /** Throws if it ends early. To close the connection, iterate it or abort the request's signal. */
  readonly body: AsyncIterable<Buffer>
}

/**
 * Sends a request to a local daemon, and words Node's errors for operators. Every request uses a new
 * connection: a kept one could close mid-request, and would not show whether the daemon still accepts any.
 *
 * Rejects with an errno error: the system's own, ETIMEDOUT for a timeout, or ECONNRESET if the connection
 * closes before the response head.
 */
export async function sendToUnixSocket(
  socketPath: string,
  request: HttpRequest,
): Promise<UnixSocketResponse> {
  try {
    // Without an agent, a request takes less CPU. The default port keeps `:80` out of the Host header.
    const destination = { createConnection: () => connect({ path: socketPath }), defaultPort: 80 }
    const response = await sendRequest(destination, request)
    return { status: response.statusCode!, headers: response.headers, body: explainInterruption(response) }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (isClosedByServer(error))
      throw Object.assign(new Error('connection closed without a response'), { code })
    if (/^HPE_/.test(`${code}`)) throw new Error('invalid HTTP response')
    // Some paths and header values come from remote clients, so Node's TypeError does not indicate a bug.
    if (code === 'ERR_INVALID_CHAR' || code === 'ERR_UNESCAPED_CHARACTERS')
      throw new Error('invalid character in an HTTP request head')
    throw error
  }
}

async function* explainInterruption(body: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* body
  } catch (cause) {
    if (isClosedByServer(cause)) throw new Error('the response was interrupted')
    throw new Error(`the response was interrupted (${errorMessage(cause)})`, { cause })
  }
}

/** Node reports an orderly close that comes too early as ECONNRESET, without a system call. */
function isClosedByServer(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException
  return code === 'ECONNRESET' && !syscall
}
