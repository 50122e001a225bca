import { formatAge } from './duration.ts'

/** For how long no write was taken when the master changed. */
export interface WriteGap {
  /** In milliseconds. */
  readonly gap: number
  /** Whether it lies between two writes of agents; else it is an upper bound, from the marks. */
  readonly exact: boolean
  /**
   * Whether writes had stopped before, e.g. because all servers were stopped: then it is not what the change
   * cost.
   */
  readonly stopped: boolean
}

/**
 * The same words for the same knowledge on every screen: `81 ms`, `at most 2501 ms`, `stop of at most 1m:5s`.
 */
export function formatWriteGap({ gap, exact, stopped }: WriteGap): string {
  const length = gap < 60_000 ? `${Math.round(gap)} ms` : formatAge(gap)
  return `${stopped ? 'outage of ' : ''}${exact ? '' : 'at most '}${length}`
}
