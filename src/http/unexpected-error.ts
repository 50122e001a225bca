import { describeUnexpectedError, isProgrammingError, type Logger } from '../base/platform/log.ts'
import { createProblem, type ProblemDetails } from '../protocol/messages/problem.ts'

/** Marks a failure as a bug when its type does not, such as one that a worker thread reported. */
export class UnexpectedError extends Error {}

/**
 * Returns true if the error indicates a bug rather than an outage. Outages are thrown as Error or as a netq
 * or library subclass of it, never as one of the types that the JavaScript runtime itself throws.
 */
export function isUnexpectedError(error: unknown): boolean {
  return error instanceof UnexpectedError || isProgrammingError(error)
}

/**
 * Logs a bug with its stack and returns the problem to send. The problem omits the error's text, because the
 * client may be unauthenticated.
 */
export function reportUnexpectedError(error: unknown, log: Pick<Logger, 'error'>): ProblemDetails {
  log.error(`internal error while handling a request: ${describeUnexpectedError(error)}`)
  return createProblem(500, 'internal-error', 'Internal error in netq. See the service log for details.')
}
