import { fetchConsoleJson, type PollState, usePolling } from './api.ts'

/** Long enough for a history query that waits for others. */
const TIMEOUT_MS = 60_000

/**
 * Polls a REST query. Does nothing if `url` is undefined.
 * @param isFinal true for a query of the past, which is repeated only until it succeeds and never ages
 */
export function useQuery<T>(url: string | undefined, intervalMs: number, isFinal: boolean): PollState<T> {
  const state = usePolling<T | undefined>(url ?? '', intervalMs, TIMEOUT_MS, async (previous) =>
    url === undefined || (isFinal && previous) ? previous : fetchConsoleJson<T>(url, {}, TIMEOUT_MS),
  ) as PollState<T>
  return isFinal ? { ...state, ageMs: 0 } : state
}
