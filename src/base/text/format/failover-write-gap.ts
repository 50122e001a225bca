import { formatAge } from './duration.ts'

/** The time during which the cluster accepted no writes because the master changed. */
export interface FailoverWriteGap {
  /** Duration in milliseconds. */
  readonly gap: number
  /** True if measured between two agent writes; otherwise an upper bound derived from master heartbeats. */
  readonly exact: boolean
  /** True if writes had stopped earlier, as in a full shutdown, so the gap is not the failover's cost. */
  readonly stopped: boolean
}

/** Formats a write gap consistently for all output: `81 ms`, `at most 2501 ms`, `outage of at most 1m:5s`. */
export function formatWriteGap({ gap, exact, stopped }: FailoverWriteGap): string {
  const length = gap < 60_000 ? `${Math.round(gap)} ms` : formatAge(gap)
  return `${stopped ? 'outage of ' : ''}${exact ? '' : 'at most '}${length}`
}
