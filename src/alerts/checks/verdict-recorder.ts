import { BATCH_MS, STABLE_MS } from '../../protocol/alerts/timing.ts'
import {
  findOpenGap,
  isSameQuestion,
  type Verdict,
  type VerdictGap,
  type VerdictRecord,
  type VerdictState,
} from '../../protocol/checks/verdict-record.ts'

/** For a description in which only numbers have changed. It may contain an age, which does in every run. */
const DESCRIPTION_MS = 600_000
const BEST_TO_WORST = ['passed', 'unknown', 'failed']

/**
 * Returns the state after one more evaluation. A record that need not be written keeps its identity.
 * @param verdicts by subject; undefined while the checks give none
 */
export function recordVerdicts(
  state: VerdictState,
  verdicts: Readonly<Record<string, Verdict>> | undefined,
  now: number,
): VerdictState {
  if (!verdicts) return state
  const records = new Map<string, VerdictRecord>()
  const gap = findEndedGap(state, now)
  for (const [subject, verdict] of Object.entries(verdicts)) {
    const stored = state.records.get(subject)
    const last = stored && isSameQuestion(stored, verdict) ? stored : undefined
    const isKept = last && !isFuture(last.at, now) && Math.max(0, now - last.at) < getHoldMs(last, verdict)
    records.set(subject, isKept ? last : toRecord(verdict, last, now))
  }
  return { records, gap: gap ?? state.gap, recordedUntil: now }
}

/** True for a time from before the clock was set back. The clocks of two masters may differ a little. */
const isFuture = (time: number, now: number) => time - now > STABLE_MS

function findEndedGap(state: VerdictState, now: number): VerdictGap | undefined {
  // A step of the clock that is undone must not leave a gap in the time to come.
  if (state.gap && isFuture(state.gap.until, now)) return { from: Math.min(state.gap.from, now), until: now }
  if (state.records.size === 0 || !findOpenGap(state, now)) return undefined
  // A migrated record has no time up to which it held.
  const from = state.recordedUntil ?? Math.min(...state.records.values().map(({ at }) => at))
  return { from, until: now }
}

/**
 * Returns for how long a record stays although the verdict differs from it. A worse one is never delayed, so
 * a subject has at most three records within `STABLE_MS`, however often it changes.
 */
function getHoldMs(last: VerdictRecord, next: Verdict): number {
  const worsening = BEST_TO_WORST.indexOf(next.verdict) - BEST_TO_WORST.indexOf(last.verdict)
  if (worsening > 0 || last.every !== next.every) return 0
  if (worsening < 0 || omitNumbers(last.what) !== omitNumbers(next.what)) return STABLE_MS
  if (last.judged !== next.judged || last.failed !== next.failed || last.unknown !== next.unknown)
    return BATCH_MS
  return last.what === next.what ? Infinity : DESCRIPTION_MS
}

const omitNumbers = (text = '') => text.replaceAll(/\d+/g, '')

/** Only a pass ends a failure. */
function toRecord(verdict: Verdict, last: VerdictRecord | undefined, at: number): VerdictRecord {
  const since = last?.since ?? (verdict.verdict === 'failed' ? at : undefined)
  const isFailing = verdict.verdict !== 'passed' && since !== undefined
  return { ...verdict, at, ...(isFailing && { since: Math.min(since, at) }) }
}
