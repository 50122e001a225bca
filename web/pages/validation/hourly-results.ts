import type { AlertsResponse } from '../../../src/protocol/alerts/api-alerts.ts'

export const STRIP_HOURS = 24
export const HOUR_MS = 3_600_000
export const BEST_TO_WORST = ['passed', 'unknown', 'failed']

/** The worst result of a check in each clock hour, oldest first. Undefined if the check did not run. */
export type HourlyCheckResults = readonly (string | undefined)[]

/** A check's result, such as a row of `validation-history`. The time is in epoch seconds. */
export interface RecordedVerdict {
  readonly name: string
  readonly verdict: string
  readonly time: number
}

/** Returns the start of the strip whose last bar contains `until`. Both are epoch milliseconds. */
export const toStripStart = (until: number) => (Math.floor(until / HOUR_MS) - STRIP_HOURS + 1) * HOUR_MS

/**
 * Returns the results of the continuous checks: the current ones, and a failure for each hour in which a
 * check was a condition of an alert.
 * @param until in epoch milliseconds, like `start`; open conditions last until then
 */
export function listContinuousRuns(
  { alerts, evaluation }: AlertsResponse,
  start: number,
  until: number,
): RecordedVerdict[] {
  const checks = evaluation?.current ? evaluation.checks : []
  const runs = checks.map(
    ({ check, verdict }): RecordedVerdict => ({ name: check, verdict, time: until / 1000 }),
  )
  for (const { conditions, resolvedAt } of alerts)
    for (const { source, name, since, clearedAt } of conditions) {
      if (source !== 'check') continue
      const end = Math.min(until, 1000 * (clearedAt ?? resolvedAt ?? Number.POSITIVE_INFINITY))
      const firstHour = Math.floor(Math.max(start, 1000 * since) / HOUR_MS) * HOUR_MS
      for (let hour = firstHour; hour <= end; hour += HOUR_MS)
        runs.push({ name, verdict: 'failed', time: hour / 1000 })
    }
  return runs
}

/** Keeps the worst run of each check and hour since `start`, so that merging a run twice changes nothing. */
export function keepWorstRuns(runs: readonly RecordedVerdict[], start: number): RecordedVerdict[] {
  const worst = new Map<string, RecordedVerdict>()
  for (const { name, verdict, time } of runs) {
    const key = `${Math.floor((time * 1000) / HOUR_MS)} ${name}`
    const isWorse = BEST_TO_WORST.indexOf(verdict) > BEST_TO_WORST.indexOf(worst.get(key)?.verdict ?? '')
    if (isWorse && time * 1000 >= start) worst.set(key, { name, verdict, time })
  }
  return [...worst.values()]
}

/** Returns the strip of each check that has run since `start`. */
export function toStrips(runs: readonly RecordedVerdict[], start: number): Map<string, HourlyCheckResults> {
  const strips = new Map<string, (string | undefined)[]>()
  for (const { name, verdict, time } of keepWorstRuns(runs, start)) {
    const hour = Math.floor((time * 1000 - start) / HOUR_MS)
    const strip = strips.get(name) ?? Array.from({ length: STRIP_HOURS })
    if (hour < STRIP_HOURS) strips.set(name, strip.with(hour, verdict))
  }
  return strips
}
