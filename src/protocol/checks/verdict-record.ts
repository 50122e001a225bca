/**
 * What the continuous checks have recorded about a subject: a validation, or a scheduled trace. The
 * monitor lists the subjects, `alerts/checks/verdict-recorder.ts` stores their changes, and `show validation`
 * and `show validation-history` show every recorded subject.
 */

import { STALE_MS } from '../alerts/timing.ts'
import type { ValidationResult, ValidationSchedule, ValidationStatus } from '../alerts/validation-result.ts'

/** A series of its own, so that reading a month of verdicts does not decode the alerts. */
export const VERDICT_SERIES = { host: 'cluster-verdicts', table: 'cluster' } as const
/** The subject follows it. */
export const VERDICT_KEY_PREFIX = 'verdict '
/** The row of the latest `VerdictGap`. The history has the earlier ones. */
export const VERDICT_GAP_KEY = 'verdict-gap'

/** Identifies a subject. Views show it under its name, which has no whitespace. */
export const formatSubject = (name: string) => `validation ${name}`

const toSubjectName = (subject: string) => subject.slice(subject.indexOf(' ') + 1)

/** A subject's current verdict. `every` is the interval of the rows of its history. */
export interface Verdict extends Omit<ValidationResult, 'at' | 'since'> {
  /** What narrows the check, as it was typed. A record of other arguments is not continued. */
  readonly asked?: string
}

/** It holds from `at` until the next record of its subject, except during a gap. */
export interface VerdictRecord extends Verdict, ValidationResult {}

/** A time in which nothing evaluated the checks. In epoch milliseconds. */
export interface VerdictGap {
  readonly from: number
  readonly until: number
}

export interface VerdictState {
  /** By subject. */
  readonly records: ReadonlyMap<string, VerdictRecord>
  readonly gap?: VerdictGap | undefined
  /** When the records were last known to hold. It is part of the alerting status, which is not logged. */
  readonly recordedUntil?: number | undefined
}

/** Sorts the rows of `VERDICT_SERIES`. */
export function parseVerdictRows(rows: Iterable<readonly [key: string, text: string]>): VerdictState {
  const records = new Map<string, VerdictRecord>()
  let gap: VerdictGap | undefined
  for (const [key, text] of rows) {
    if (key === VERDICT_GAP_KEY) gap = JSON.parse(text) as VerdictGap
    else records.set(key.slice(VERDICT_KEY_PREFIX.length), JSON.parse(text) as VerdictRecord)
  }
  return { records, gap }
}

/** Returns the gap that has not ended by `now`, if any. */
export function findOpenGap({ recordedUntil = 0 }: VerdictState, now: number): VerdictGap | undefined {
  return now - recordedUntil > STALE_MS ? { from: recordedUntil, until: Infinity } : undefined
}

/** The result of any subject during a gap. */
export function toUnevaluatedResult({ check, every }: ValidationSchedule, at: number): ValidationResult {
  const what = 'the checks were not evaluated'
  return { check, every, verdict: 'unknown', at, judged: 0, failed: 0, unknown: 0, what }
}

export function toRecordedStatus(subject: string, result: ValidationResult): Required<ValidationStatus> {
  return { name: toSubjectName(subject), check: result.check, every: result.every, result, isRecord: true }
}

/** Returns true if both are of the same check with the same arguments. */
export const isSameQuestion = (a: Pick<Verdict, 'check' | 'asked'>, b: Pick<Verdict, 'check' | 'asked'>) =>
  a.check === b.check && (a.asked ?? '') === (b.asked ?? '')
