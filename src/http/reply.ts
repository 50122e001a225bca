import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Readable } from 'node:stream'
import { finished, pipeline } from 'node:stream/promises'
import { errorMessage, type Logger } from '../base/platform/log.ts'
import { toSafeJson } from '../base/text/format/json.ts'
import { ensurePeriod } from '../base/text/format/plurals-and-periods.ts'
import { EXIT_STATUS_HEADER, WARNING_HEADER } from '../protocol/cluster/local-api.ts'
import { errorToProblem } from '../protocol/messages/error-http.ts'
import { ApiError } from '../protocol/messages/errors.ts'
import { createProblem, PROBLEM_CONTENT_TYPE, type ProblemDetails } from '../protocol/messages/problem.ts'
import { OverloadedError } from './request-queue.ts'
import { isUnexpectedError, reportUnexpectedError } from './unexpected-error.ts'

/** A response of netqd, before it is sent. */
export interface HttpReply {
  readonly status: number
  readonly type: string
  readonly body: string | Readable
  /** The memory that a streamed body holds until it is sent. */
  readonly heldChars?: number
  /** Set for errors; `body` is then this problem document. */
  readonly problem?: ProblemDetails
  /** Warnings about the result, one per line, with no trailing newline. */
  readonly warningText?: string
  /** The CLI exit status, if it is not 0. */
  readonly exitStatus?: number
  readonly headers?: Readonly<Record<string, string>>
}

export function toProblemReply(
  reason: ProblemDetails,
  extra: Pick<HttpReply, 'warningText' | 'exitStatus' | 'headers'> = {},
): HttpReply {
  const problem = { ...reason, detail: ensurePeriod(reason.detail) }
  const body = `${toSafeJson(problem)}\n`
  return { ...extra, status: problem.status, type: PROBLEM_CONTENT_TYPE, body, problem }
}

/** Refuses a request for a reason of HTTP itself, such as its method or its credentials. */
export class HttpError extends Error {
  readonly reply: HttpReply

  constructor(status: number, code: string, detail: string, headers: Record<string, string> = {}) {
    super(detail)
    this.reply = toProblemReply(createProblem(status, code, detail), { headers })
  }
}

/** Suggested retry delay while a dependency is unavailable. */
const RETRY_AFTER_SECONDS = 5

/** Converts a request's error to its response: 503 for overload or an outage, and 500 for a bug. */
export function toErrorReply(error: unknown, log: Pick<Logger, 'warning' | 'error'>): HttpReply {
  if (error instanceof HttpError) return error.reply
  if (error instanceof ApiError) return toProblemReply(errorToProblem(error))
  if (isUnexpectedError(error)) return toProblemReply(reportUnexpectedError(error, log))
  const isOverloaded = error instanceof OverloadedError
  const code = isOverloaded ? 'busy' : 'unavailable'
  const seconds = isOverloaded ? error.retryAfterSeconds : RETRY_AFTER_SECONDS
  if (code === 'unavailable') log.warning(errorMessage(error))
  return toProblemReply(createProblem(503, code, errorMessage(error)), {
    headers: { 'retry-after': String(seconds) },
  })
}

/** Converts an error to plain text for a client that does not accept a problem document, such as curl. */
export function negotiateErrorFormat({ headers }: IncomingMessage, reply: HttpReply): HttpReply {
  if (!reply.problem || headers.accept?.includes(PROBLEM_CONTENT_TYPE)) return reply
  return { ...reply, type: 'text/plain', body: `${reply.problem.detail}\n` }
}

/** Closes a response that can no longer carry an error. Unless that is a bug, the client has gone away. */
export function abortResponse(response: ServerResponse, error: unknown, log: Logger): void {
  if (isUnexpectedError(error)) reportUnexpectedError(error, log)
  else log.debug(errorMessage(error))
  response.destroy()
}

/** Rejects if the response cannot be sent completely. */
export async function sendReply(response: ServerResponse, reply: HttpReply): Promise<void> {
  const { status, type, body, warningText, exitStatus, headers = {} } = reply
  response.statusCode = status
  response.setHeader('content-type', type)
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
  if (warningText !== undefined) response.setHeader(WARNING_HEADER, encodeWarningHeader(warningText))
  if (exitStatus !== undefined) response.setHeader(EXIT_STATUS_HEADER, exitStatus)
  if (typeof body !== 'string') return pipeline(body, response)
  response.end(body)
  await finished(response)
}

/** Node's HTTP client rejects a response whose headers total 16 KB. */
const MAX_WARNING_HEADER_BYTES = 8000

/** Encodes the warnings as a header value, dropping trailing lines that do not fit. */
function encodeWarningHeader(warningText: string): string {
  const lines = warningText.split('\n')
  const encoded = encodeURIComponent(warningText)
  if (encoded.length <= MAX_WARNING_HEADER_BYTES) return encoded
  const omittedNotice = 'More warnings were omitted. Add `json` to the command to see them all.'
  const encode = () => encodeURIComponent([...lines, omittedNotice].join('\n'))
  while (lines.length > 0 && encode().length > MAX_WARNING_HEADER_BYTES) lines.pop()
  return encode()
}
