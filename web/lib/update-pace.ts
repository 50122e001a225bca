/** Decides how often a page that shows the present repeats its queries. */

/** What one update has cost. */
export interface UpdateCost {
  readonly paths: readonly string[]
  readonly durationMs: number
  readonly chars: number
}

/** A page keeps the server busy for at most one part in `waitFactor`. */
const USUAL_PACE = { minDelayMs: 5000, waitFactor: 20 }
/** For the queries that share a thread with the checks behind alerts, or with the search for their causes. */
const CAREFUL_PACE = { minDelayMs: 15_000, waitFactor: 50 }
const SHARES_ALERT_THREAD = /^\/api\/v1\/(check-(?!cluster)|flows|endpoints|impact|baseline)/
/** 100 KB/s, which spares a VPN link and the browser's main thread. */
const MAX_CHARS_PER_MS = 100

export function getUpdateDelayMs({ paths, durationMs, chars }: UpdateCost): number {
  const pace = paths.some((path) => SHARES_ALERT_THREAD.test(path)) ? CAREFUL_PACE : USUAL_PACE
  return Math.max(pace.minDelayMs, pace.waitFactor * durationMs, chars / MAX_CHARS_PER_MS)
}

/** False for a range that has ended. */
export function endsNow(path: string): boolean {
  const params = new URLSearchParams(path.split('?')[1])
  return (params.get('and') ?? params.get('text-endtime') ?? 'now') === 'now'
}
