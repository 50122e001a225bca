import type { z } from 'zod'
import { checked } from '../protocol/primitives.ts'
import { Declined, type Refused, refusals, statusOf } from './errors.ts'
import { EXIT } from './exit.ts'
import { type Problem, problemOf } from './problem.ts'
import { whyNoWrite } from './write-errors.ts'

/* How what is refused goes over HTTP, at every door: as a problem document (model/messages/problem.ts). */

/** What an error is to whoever asked: one that is not Declined is a fault of this server. */
function reasonOf(error: unknown): { readonly status?: number; readonly reason: Refused } {
  if (error instanceof Declined) return { reason: error.reason }
  const problem = error instanceof Error ? error.message : String(error)
  const { statusCode } = error as { statusCode?: unknown }
  // The question was not well formed, by the word of the HTTP library.
  if (typeof statusCode === 'number' && statusCode < 500)
    return { status: statusCode, reason: refusals.of('malformed', { problem }) }
  return { reason: refusals.of('failed', { problem }) }
}

/** What needs a master that takes writes is no fault of who asks, nor of a server: it cannot be done now. */
const NOT_NOW: readonly string[] = ['no-master', 'nobody-to-keep-it', 'no-writes'] satisfies Refused['code'][]

/** The exit status of a command that is declined so; undefined: as the status over HTTP has it. */
export const exitOf = ({ code }: Problem) => (NOT_NOW.includes(code) ? EXIT.unjudged : undefined)

/** The answer over HTTP to who asked for what ended with this error; faults are in their own words. */
export function problemFor(error: unknown): Problem {
  const { reason, status = statusOf(reason.code) } = reasonOf(error)
  return problemOf(status, reason.code, refusals.words(reason), reason.facts)
}

/** The same for an operator, who does not know the words of Redis. */
export function problemForOperator(error: unknown): Problem {
  const why = error instanceof Error && !(error instanceof Declined) ? whyNoWrite(error.message) : undefined
  return problemFor(why === undefined ? error : new Declined(refusals.of('no-writes', { why })))
}

/** What was asked, as its schema has it. Throws Declined if it is something else. */
export function wellFormed<T>(schema: z.ZodType<T>, body: unknown, what: string): T {
  try {
    return checked(schema, body, what)
  } catch (error) {
    throw new Declined(refusals.of('malformed', { problem: (error as Error).message }))
  }
}
