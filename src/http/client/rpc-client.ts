import { readBodyText } from '../../base/platform/net/body.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { parseErrorResponse } from '../../base/text/parse/error-response.ts'
import { sendToUnixSocket } from './unix-socket.ts'

/** Generous, because cts-auth may query its peers first. */
const DEFAULT_TIMEOUT_MS = 5000
/** The responses collected for a support archive are about 100 kB. */
const MAX_RESPONSE_BYTES = 16_000_000

interface CallOptions<T> {
  readonly headers?: Readonly<Record<string, string>>
  readonly maxBytes?: number
  readonly signal?: AbortSignal
  /** Validates the response, which may come from another release. Without it, any JSON is accepted. */
  readonly schema?: { parse(value: unknown): T }
}

/** POSTs JSON to a local daemon's unix socket and returns its JSON response. Rejects on any failure. */
export async function callDaemon<T>(
  socketPath: string,
  path: string,
  body: object = {},
  timeoutMs = DEFAULT_TIMEOUT_MS,
  { maxBytes = MAX_RESPONSE_BYTES, schema, headers = {}, signal }: CallOptions<T> = {},
): Promise<T> {
  const fail = (error: Error): never => {
    throw toReadableError(error, socketPath, timeoutMs)
  }
  const request = { path, headers, json: body, timeouts: { idleMs: timeoutMs }, signal }
  const response = await sendToUnixSocket(socketPath, request).catch(fail)
  const text = await readBodyText(response.body, maxBytes).catch(fail)
  if (text === undefined)
    throw new Error(`${socketPath} sent a response larger than ${formatSiUnits(maxBytes, 'B')}`)
  if (response.status !== 200)
    throw new Error(parseErrorResponse(text).sentence || `HTTP status ${response.status}`)
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    throw new Error(`${socketPath} sent a response that is not valid JSON`)
  }
  try {
    return schema ? schema.parse(value) : (value as T)
  } catch {
    throw new Error(`${socketPath} sent an unexpected response to ${path}`)
  }
}

/** Replaces errno codes with text for operators. */
function toReadableError(error: NodeJS.ErrnoException, socketPath: string, timeoutMs: number): Error {
  const descriptions: Partial<Record<string, string>> = {
    ENOENT: 'does not exist',
    ECONNREFUSED: 'refused the connection',
    ECONNRESET: 'closed the connection',
    ETIMEDOUT: `did not respond within ${timeoutMs / 1000} s`,
  }
  const { code = '' } = (error.cause ?? error) as NodeJS.ErrnoException
  const description = descriptions[code]
  return description === undefined ? error : new Error(`${socketPath} ${description}`, { cause: error })
}
