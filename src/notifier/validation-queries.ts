import { z } from 'zod'
import type { ValidationResult } from '../protocol/alerts/validation-result.ts'
import { formatTraceArguments, TRACE_CHECK } from '../settings/validations/saved-trace.ts'
import type { ScheduledValidation } from '../settings/validations/schema.ts'

export type ValidationOutcome = Pick<
  ValidationResult,
  'verdict' | 'judged' | 'failed' | 'unknown' | 'what' | 'command'
>

/** The query that runs a validation, and the schema that turns its response into the outcome. */
export function toValidationQuery({ check, args }: ScheduledValidation) {
  const isTrace = check === TRACE_CHECK
  const schema: z.ZodType<ValidationOutcome> = isTrace
    ? traceResponseSchema.transform((response) => ({
        ...toTraceOutcome(response),
        command: `netq trace ${formatTraceArguments(args)}`,
      }))
    : checkResponseSchema.transform(toCheckOutcome)
  return {
    query: { question: isTrace ? check : `check-${check}`, args: { ...args, json: true as const } },
    schema,
  }
}

const findingsSchema = z.array(z.looseObject({ hostname: z.string(), reason: z.string(), test: z.string() }))

const checkResponseSchema = z.object({
  verdict: z.enum(['passed', 'failed', 'unknown']),
  failedNodes: findingsSchema,
  unknownNodes: findingsSchema,
  judged: z.number(),
})

function toCheckOutcome(response: z.infer<typeof checkResponseSchema>): ValidationOutcome {
  const { verdict, failedNodes, unknownNodes, judged } = response
  const [first] = [...failedNodes, ...unknownNodes]
  return {
    verdict,
    judged,
    failed: failedNodes.length,
    unknown: unknownNodes.length,
    ...(first ? { what: formatFinding(first) } : {}),
  }
}

/** Formats a finding's host, columns and reason, e.g. `leaf01 default swp51: not established`. */
function formatFinding({ hostname, reason, ...columns }: z.infer<typeof findingsSchema>[number]): string {
  const details = Object.entries(columns).filter(([key, text]) => key !== 'test' && typeof text === 'string')
  return `${[hostname, ...details.map(([, value]) => value)].join(' ')}: ${reason}`
}

const traceVerdictSchema = z.enum(['delivered', 'dropped', 'unknown'])
const reasonsSchema = z.array(z.object({ sentence: z.string() }))
const pathsSchema = z.array(
  z.object({
    verdict: traceVerdictSchema,
    errors: reasonsSchema,
    unknown: reasonsSchema,
    hops: z.array(z.object({ hostname: z.string() })),
  }),
)

const traceResponseSchema = z.object({
  verdict: traceVerdictSchema,
  paths: pathsSchema,
  back: z.object({ paths: pathsSchema }).optional(),
})

const VERDICT_BY_TRACE_VERDICT = { delivered: 'passed', dropped: 'failed', unknown: 'unknown' } as const

function toTraceOutcome(response: z.infer<typeof traceResponseSchema>): ValidationOutcome {
  const paths = [...response.paths, ...(response.back?.paths ?? [])]
  const dropped = paths.filter(({ verdict }) => verdict === 'dropped')
  const unknown = paths.filter(({ verdict }) => verdict === 'unknown')
  const verdict = VERDICT_BY_TRACE_VERDICT[response.verdict]
  const counts = { verdict, judged: paths.length, failed: dropped.length, unknown: unknown.length }
  const [first] = [...dropped, ...unknown]
  if (!first) return counts
  const lastHop = first.hops.at(-1)
  const place = [
    first.verdict === 'dropped' ? 'dropped' : 'incomplete',
    ...(lastHop ? [`at ${lastHop.hostname}`] : []),
    ...(response.paths.includes(first) ? [] : ['on the return path']),
  ]
  const reasons = [...first.errors, ...first.unknown].map(({ sentence }) => sentence)
  return { ...counts, what: `${place.join(' ')}: ${reasons.join('; ')}` }
}
