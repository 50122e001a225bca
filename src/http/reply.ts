import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Readable } from 'node:stream'
import { finished, pipeline } from 'node:stream/promises'
import { errorToProblem } from '../model/messages/error-http.ts'
import { ApiError } from '../model/messages/errors.ts'
import { createProblem, PROBLEM_CONTENT_TYPE, type ProblemDetails } from '../model/messages/problem.ts'
import { EXIT_HEADER, WARNING_HEADER } from '../model/protocol/local-api.ts'
import { errorMessage, type Log } from '../platform/log.ts'
import { ensurePeriod } from '../text/format/punctuate.ts'
import { toSafeJson } from '../text/format/safe-json.ts'
import { OverloadedError } from './request-queue.ts'

/** One answer of netqd. */
export interface HttpReply {
  readonly status: number
  readonly type: string
  readonly body: string | Readable
  /** Why there is no answer; it is the body then. */
  readonly problem?: ProblemDetails
  /** What the operator should know before believing the answer, a line each, without the last line end. */
  readonly warningText?: string
  /** The exit status of the command (exit.ts), if not 0. */
  readonly exitStatus?: number
  readonly headers?: Readonly<Record<string, string>>
}

/** There is no answer, for this reason. */
export function toProblemReply(
  reason: ProblemDetails,
  extra: Pick<HttpReply, 'warningText' | 'exitStatus' | 'headers'> = {},
): HttpReply {
  const problem = { ...reason, detail: ensurePeriod(reason.detail) }
  return {
    ...extra,
    status: problem.status,
    type: PROBLEM_CONTENT_TYPE,
    body: `${toSafeJson(problem)}\n`,
    problem,
  }
}

/** After how many seconds something may be there again that is missing. */
const RETRY_AFTER_SECONDS = 5

/** The answer to a question that ended with this error. */
export function toErrorReply(error: unknown, log: Log): HttpReply {
  if (error instanceof ApiError) return toProblemReply(errorToProblem(error))
  const [code, seconds] =
    error instanceof OverloadedError
      ? ['busy', error.retryAfterSeconds]
      : ['unavailable', RETRY_AFTER_SECONDS]
  if (code === 'unavailable') log.warning(errorMessage(error))
  return toProblemReply(createProblem(503, code, errorMessage(error)), {
    headers: { 'retry-after': String(seconds) },
  })
}

/** As whoever asked understands it: a former version shows a refusal as it comes, and gets the sentence. */
export function negotiateReply({ headers }: IncomingMessage, reply: HttpReply): HttpReply {
  if (!reply.problem || headers.accept?.includes(PROBLEM_CONTENT_TYPE)) return reply
  return { ...reply, type: 'text/plain', body: `${reply.problem.detail}\n` }
}

/** Rejects if the answer cannot be sent to its end. */
export async function sendReply(response: ServerResponse, reply: HttpReply): Promise<void> {
  const { status, type, body, warningText, exitStatus, headers = {} } = reply
  response.statusCode = status
  response.setHeader('content-type', type)
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
  if (warningText !== undefined) response.setHeader(WARNING_HEADER, encodeWarningHeader(warningText))
  if (exitStatus !== undefined) response.setHeader(EXIT_HEADER, exitStatus)
  if (typeof body !== 'string') return pipeline(body, response)
  response.end(body)
  await finished(response)
}

/** What a header may have, in bytes: Node's own HTTP refuses an answer of which all of them have 16 KB. */
const MAX_WARNING_HEADER_BYTES = 8000

/** The note as a header has it, without the lines that would make it too long. */
function encodeWarningHeader(warningText: string): string {
  const lines = warningText.split('\n')
  const encoded = encodeURIComponent(warningText)
  if (encoded.length <= MAX_WARNING_HEADER_BYTES) return encoded
  const omittedNotice = 'More warnings were omitted. Add `json` to the command to see them all.'
  while (
    lines.length > 0 &&
    encodeURIComponent([...lines, omittedNotice].join('\n')).length > MAX_WARNING_HEADER_BYTES
  )
    lines.pop()
  return encodeURIComponent([...lines, omittedNotice].join('\n'))
}
