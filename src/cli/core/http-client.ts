import { CLIENT_ADDRESS_HEADER } from '../../protocol/access/login.ts'
import { EXIT_STATUS_HEADER, WARNING_HEADER } from '../../protocol/cluster/local-api.ts'
import { PROBLEM_CONTENT_TYPE } from '../../protocol/messages/problem.ts'
import { requestUnixSocket, type UnixHttpResponse } from './unix-http-client.ts'

/** A streamed HTTP response from a local daemon. */
export interface DaemonResponse extends Omit<UnixHttpResponse, 'getHeader'> {
  readonly contentType: string
  /** A warning to print along with the response. */
  readonly warning?: string
  /** The exit status of the command, if nonzero. */
  readonly exit?: number
}

/** The daemon sent no response. The message is a fragment that follows `ts01: `. */
export class DaemonConnectError extends Error {
  /** The socket does not exist, or this user may not open it. */
  readonly inaccessible: boolean
  /** No process is listening, so the request cannot have been received. */
  readonly notRunning: boolean

  constructor(message: string, cause: NodeJS.ErrnoException) {
    super(message, { cause })
    this.inaccessible = ['EACCES', 'EPERM', 'ENOENT'].includes(cause.code ?? '')
    this.notRunning = ['ENOENT', 'ECONNREFUSED'].includes(cause.code ?? '')
  }
}

/** Timeout after a `102 Processing` response. It exceeds the 55 s that netqd allows a queued query. */
const PROCESSING_TIMEOUT_MS = 60_000

/**
 * POSTs a CLI command to a daemon's unix socket.
 * @param firstByteTimeoutMs time allowed for the response header or a `102 Processing`
 * @param session console session token, if the request is made for a console user
 * @param clientAddress the address of that user's browser
 * @throws DaemonConnectError if no response header arrives
 */
export async function postToDaemon(
  socketPath: string,
  path: string,
  json: unknown,
  firstByteTimeoutMs: number,
  session?: string,
  clientAddress?: string,
): Promise<DaemonResponse> {
  const headers = {
    'content-type': 'application/json',
    accept: PROBLEM_CONTENT_TYPE,
    ...(session === undefined ? {} : { authorization: `Bearer ${session}` }),
    ...(clientAddress === undefined ? {} : { [CLIENT_ADDRESS_HEADER]: clientAddress }),
  }
  const timeouts = { firstByteTimeoutMs, processingTimeoutMs: PROCESSING_TIMEOUT_MS }
  const request = { path, headers, body: JSON.stringify(json), ...timeouts }
  try {
    const { getHeader, ...response } = await requestUnixSocket(socketPath, request)
    const warning = getHeader(WARNING_HEADER)
    const exit = getHeader(EXIT_STATUS_HEADER)
    return {
      ...response,
      contentType: getHeader('content-type') ?? '',
      ...(warning === undefined ? {} : { warning: decodeURIComponent(warning) }),
      ...(exit === undefined ? {} : { exit: Number(exit) }),
    }
  } catch (error) {
    const cause = error as NodeJS.ErrnoException
    throw new DaemonConnectError(describeSocketError(cause, socketPath), cause)
  }
}

function describeSocketError({ code, message }: NodeJS.ErrnoException, socketPath: string): string {
  if (code === 'ENOENT') return `not running: ${socketPath} does not exist`
  if (code === 'ECONNREFUSED') return `not running: connection refused on ${socketPath}`
  if (code === 'EACCES' || code === 'EPERM') return `permission denied on ${socketPath}; try again with sudo`
  if (code === 'EAGAIN') return `too many pending connections on ${socketPath}`
  if (code === 'ECONNRESET' || code === 'EPIPE') return 'connection closed without a response'
  return message
}
