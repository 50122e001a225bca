import { type IncomingMessage, request } from 'node:http'
import { formatSiUnits } from '../../text/format/units.ts'
import { parseProblem } from '../../text/parse/problem.ts'
import { readBodyText } from './body.ts'

/** Generous, because cts-auth may query its peers first. */
const DEFAULT_TIMEOUT_MS = 5000
/** The responses collected for a support archive are about 100 kB. */
const MAX_RESPONSE_BYTES = 16_000_000

interface ResponseOptions<T> {
  readonly maxBytes?: number
  /** Validates the response, which may come from another release. Without it, any JSON is accepted. */
  readonly schema?: { parse(value: unknown): T }
}

/** POSTs JSON to a local daemon's unix socket and returns its JSON response. Rejects on any failure. */
export function callDaemon<T>(
  socketPath: string,
  path: string,
  body: object = {},
  timeoutMs = DEFAULT_TIMEOUT_MS,
  { maxBytes = MAX_RESPONSE_BYTES, schema }: ResponseOptions<T> = {},
): Promise<T> {
  return new Promise((resolve, reject) => {
    const headers = { 'content-type': 'application/json' }
    // Use a new connection: a pooled one could close mid-request, and would not show whether the daemon still
    // accepts connections.
    const options = { socketPath, path, method: 'POST', timeout: timeoutMs, headers, agent: false }
    const call = request(options, (response) => {
      readResponse(response, socketPath, path, { maxBytes, schema }).then(resolve, reject)
    })
    call.on('timeout', () =>
      call.destroy(new Error(`${socketPath} did not respond within ${timeoutMs / 1000} s`)),
    )
    call.on('error', (error) => reject(toReadableError(error, socketPath)))
    call.end(JSON.stringify(body))
  })
}

/** Replaces errno codes with text for operators. */
function toReadableError(error: Error & { code?: string }, socketPath: string): Error {
  const descriptions = {
    ENOENT: 'does not exist',
    ECONNREFUSED: 'refused the connection',
    ECONNRESET: 'closed the connection',
  }
  const description = Object.entries(descriptions).find(([code]) => code === error.code)?.[1]
  return description === undefined ? error : new Error(`${socketPath} ${description}`, { cause: error })
}

async function readResponse<T>(
  response: IncomingMessage,
  socketPath: string,
  path: string,
  { maxBytes, schema }: { maxBytes: number; schema: ResponseOptions<T>['schema'] },
): Promise<T> {
  const text = await readBodyText(response, maxBytes)
  if (text === undefined)
    throw new Error(`${socketPath} sent a response larger than ${formatSiUnits(maxBytes, 'B')}`)
  if (response.statusCode !== 200)
    throw new Error(parseProblem(text).sentence || `HTTP status ${response.statusCode}`)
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
