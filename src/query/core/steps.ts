import { parseDuration } from '../../base/text/parse/time.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { SAMPLE_INTERVALS_MS, type SampleKind } from '../../protocol/stats/samples.ts'
import type { Steps } from '../../stats/rate-series.ts'
import type { QueryParams } from './handler.ts'
import { parseStatsRange } from './interface-usage.ts'
import { numberSchema, timestampSchema } from './json-schema.ts'

const DEFAULT_RANGE_MS = 3_600_000
const DEFAULT_STEPS = 60

export const STEPS_SCHEMA_FIELDS = { from: timestampSchema, to: timestampSchema, stepSeconds: numberSchema }

/** Divides the range of a time series query into steps. Throws an API error if they are too short. */
export function planSteps(args: QueryParams['args'], now: number, kind: SampleKind): Steps {
  const { from, to } = parseStatsRange(args, now, DEFAULT_RANGE_MS)
  // Two sampling intervals, so that every step has a sample.
  const minStepMs = 2 * SAMPLE_INTERVALS_MS[kind]
  const lengthMs = Math.max(1, to - 1 - from)
  const stepMs =
    args.span === undefined
      ? minStepMs * Math.ceil(lengthMs / DEFAULT_STEPS / minStepMs)
      : (parseDuration(String(args.span)) ?? 0)
  if (stepMs < minStepMs) throw new ApiError(apiErrors.create('short-step', { seconds: minStepMs / 1000 }))
  return { from, to, stepMs, count: Math.ceil(lengthMs / stepMs) }
}

export const toStepsJson = ({ from, to, stepMs }: Steps) => ({
  from: from / 1000,
  to: (to - 1) / 1000,
  stepSeconds: stepMs / 1000,
})
