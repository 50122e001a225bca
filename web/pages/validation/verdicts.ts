import type { StatusLevel } from '../../components/common.tsx'

export type Verdict = 'passed' | 'failed' | 'unknown'
export type DisplayVerdict = Verdict | 'not applicable'

export interface CheckCounts {
  readonly judged: number
  readonly failed: number
  readonly unknown: number
}

export const VERDICT_LEVELS: Readonly<Record<DisplayVerdict, StatusLevel>> = {
  passed: 'good',
  failed: 'bad',
  unknown: 'unknown',
  'not applicable': 'unused',
}
export const WORST_FIRST: readonly DisplayVerdict[] = ['failed', 'unknown', 'passed', 'not applicable']

/** The API reports a check of an unused feature as `unknown` and not applicable. */
export const toDisplayVerdict = (verdict: Verdict, applicable: boolean): DisplayVerdict =>
  applicable ? verdict : 'not applicable'

/** Always includes the counts, so that a check with no data is not mistaken for a healthy network. */
export function formatCounts({ judged, failed, unknown }: CheckCounts): string {
  if (judged + unknown === 0) return 'nothing to check'
  const parts = [`${judged} checked`, failed > 0 && `${failed} failed`, unknown > 0 && `${unknown} unknown`]
  return parts.filter(Boolean).join(', ')
}
