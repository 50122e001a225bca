import { ApiError, apiErrors } from '../protocol/messages/errors.ts'
import {
  type CounterSample,
  type CounterValues,
  computeCounterIncrease,
  mapCounters,
} from '../protocol/stats/counter-increases.ts'
import { SAMPLE_INTERVALS_MS } from '../protocol/stats/samples.ts'
import type { SampleTimeRange } from './sample-archive.ts'

/** Samples further apart have a gap between them. Its traffic is known only in total, so it has no rate. */
export const MAX_SAMPLE_SPACING_MS = 4 * SAMPLE_INTERVALS_MS.interfaces

/** For all series of a result together: 64 ports with 300 steps each. */
const MAX_POINTS = 20_000

/** Throws an API error if a result would have too many points. */
export function requirePointLimit(points: number): void {
  if (points > MAX_POINTS) throw new ApiError(apiErrors.create('many-points', { points, max: MAX_POINTS }))
}

/** A range in intervals of equal length. The last one may extend beyond it. */
export interface Steps extends SampleTimeRange {
  readonly stepMs: number
  readonly count: number
}

export interface StepRates {
  /** The time that the rates are measured over. */
  readonly coveredMs: number
  /** Per second. Undefined in a gap. */
  readonly rates: CounterValues | undefined
}

/**
 * Computes the mean rates of each step. The increase between two samples counts toward the step in which it
 * ends, so none is lost between steps.
 */
export function computeStepRates(samples: readonly CounterSample[], steps: Omit<Steps, 'to'>): StepRates[] {
  const sums = Array.from({ length: steps.count }, () => ({ coveredMs: 0, totals: mapCounters(() => 0) }))
  for (let i = 1; i < samples.length; i++) {
    const before = samples[i - 1]!
    const after = samples[i]!
    const sum = sums[Math.ceil((after.time - steps.from) / steps.stepMs) - 1]
    if (!sum || after.time - before.time > MAX_SAMPLE_SPACING_MS) continue
    const increase = computeCounterIncrease(before.counters, after.counters)
    sum.coveredMs += after.time - before.time
    sum.totals = mapCounters((counter) => sum.totals[counter] + increase[counter])
  }
  return sums.map(({ coveredMs, totals }) => ({
    coveredMs,
    rates: coveredMs > 0 ? mapCounters((counter) => (1000 * totals[counter]) / coveredMs) : undefined,
  }))
}
