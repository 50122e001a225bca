import type { z } from 'zod'
import { validateWithSchema } from '../schemas.ts'
import { ApiError, apiErrors, type ErrorValue, errorCodeToHttpStatus } from './errors.ts'
import { EXIT } from './exit.ts'
import { createProblem, type ProblemDetails } from './problem.ts'
import { explainWriteRejection } from './write-errors.ts'

/* How what is refused goes over HTTP, at every door: as a problem document (model/messages/problem.ts). */

/** What an error is to whoever asked: one that is not Declined is a fault of this server. */
function classifyError(error: unknown): { readonly status?: number; readonly reason: ErrorValue } {
  if (error instanceof ApiError) return { reason: error.reason }
  const problem = error instanceof Error ? error.message : String(error)
  const { statusCode } = error as { statusCode?: unknown }
  // The question was not well formed, by the word of the HTTP library.
  if (typeof statusCode === 'number' && statusCode < 500)
    return { status: statusCode, reason: apiErrors.create('malformed', { problem }) }
  return { reason: apiErrors.create('failed', { problem }) }
}

/** What needs a master that takes writes is no fault of who asks, nor of a server: it cannot be done now. */
const RETRY_LATER_CODES: readonly string[] = [
  'no-master',
  'nobody-to-keep-it',
  'no-writes',
] satisfies ErrorValue['code'][]

/** The exit status of a command that is declined so; undefined: as the status over HTTP has it. */
export const problemToExitStatus = ({ code }: ProblemDetails) =>
  RETRY_LATER_CODES.includes(code) ? EXIT.indeterminate : undefined

/** The answer over HTTP to who asked for what ended with this error; faults are in their own words. */
export function errorToProblem(error: unknown): ProblemDetails {
  const { reason, status = errorCodeToHttpStatus(reason.code) } = classifyError(error)
  return createProblem(status, reason.code, apiErrors.format(reason), reason.facts)
}

/** The same for an operator, who does not know the words of Redis. */
export function errorToOperatorProblem(error: unknown): ProblemDetails {
  const cause =
    error instanceof Error && !(error instanceof ApiError) ? explainWriteRejection(error.message) : undefined
  return errorToProblem(
    cause === undefined ? error : new ApiError(apiErrors.create('no-writes', { why: cause })),
  )
}

/** What was asked, as its schema has it. Throws Declined if it is something else. */
export function validateRequest<T>(schema: z.ZodType<T>, body: unknown, description: string): T {
  try {
    return validateWithSchema(schema, body, description)
  } catch (error) {
    throw new ApiError(apiErrors.create('malformed', { problem: (error as Error).message }))
  }
}
