import type { z } from 'zod'
import { validateWithSchema } from '../values/schemas.ts'
import { ApiError, apiErrors, type ErrorValue, errorCodeToHttpStatus } from './errors.ts'
import { EXIT_STATUS } from './exit-status.ts'
import { createProblem, type ProblemDetails } from './problem.ts'
import { explainWriteRejection } from './write-errors.ts'

/* Converts errors to problem documents (problem.ts) for all HTTP listeners. */

/** Classifies an error for the client. Anything but an ApiError or a malformed request is a server fault. */
function classifyError(error: unknown): { readonly status?: number; readonly reason: ErrorValue } {
  if (error instanceof ApiError) return { reason: error.reason }
  const problem = error instanceof Error ? error.message : String(error)
  const { statusCode } = error as { statusCode?: unknown }
  // The HTTP framework rejected the request.
  if (typeof statusCode === 'number' && statusCode < 500)
    return { status: statusCode, reason: apiErrors.create('malformed', { problem }) }
  return { reason: apiErrors.create('failed', { problem }) }
}

/** These errors mean that the cluster cannot accept writes at the moment, not that the request is wrong. */
const RETRY_LATER_CODES: readonly string[] = [
  'no-master',
  'nobody-to-keep-it',
  'no-writes',
] satisfies ErrorValue['code'][]

/** Returns the exit status for a problem, or undefined if it follows from the HTTP status. */
export function problemToExitStatus({ code }: ProblemDetails): number | undefined {
  // Status 1 would mean that a check has failed.
  if (code === 'not-a-reader') return EXIT_STATUS.failed
  return RETRY_LATER_CODES.includes(code) ? EXIT_STATUS.indeterminate : undefined
}

/** Converts an error to its HTTP response. An unexpected error keeps its own message. */
export function errorToProblem(error: unknown): ProblemDetails {
  const { reason, status = errorCodeToHttpStatus(reason.code) } = classifyError(error)
  return createProblem(status, reason.code, apiErrors.format(reason), reason.facts)
}

/** Like errorToProblem, but explains Redis write rejections in an operator's terms. */
export function errorToOperatorProblem(error: unknown): ProblemDetails {
  const cause =
    error instanceof Error && !(error instanceof ApiError) ? explainWriteRejection(error.message) : undefined
  return errorToProblem(
    cause === undefined ? error : new ApiError(apiErrors.create('no-writes', { why: cause })),
  )
}

/** Validates a request body. Throws ApiError if it does not match the schema. */
export function validateRequest<T>(schema: z.ZodType<T>, body: unknown, description: string): T {
  try {
    return validateWithSchema(schema, body, description)
  } catch (error) {
    throw new ApiError(apiErrors.create('malformed', { problem: (error as Error).message }))
  }
}
