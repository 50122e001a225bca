import { createContext } from 'preact'
import { useContext, useEffect, useState } from 'preact/hooks'
import { hasRole } from '../../src/access/definitions/roles.ts'
import type { ConsoleSession } from '../../src/console/definitions/console-api.ts'
import { getElapsedMs } from './elapsed-time.ts'
import { queueIfHistorical } from './history-queue.ts'
import { useLocation } from './router.ts'
import { syncServerClock } from './server-clock.ts'

const NO_SESSION: ConsoleSession = { user: '', administers: false, role: 'reader', server: '', version: '' }

/** The logged-in user. Pages use it to hide actions; the server enforces the permissions. */
export const SessionContext = createContext(NO_SESSION)

export const useSession = () => useContext(SessionContext)

/** Returns true if the user may acknowledge, accept and silence. */
export const useMayOperate = () => hasRole(useSession().role, 'operator')

/** Long enough for history queries. */
const DEFAULT_TIMEOUT_MS = 60_000

/** A failed request, with a message suitable for display. */
export class FetchError extends Error {
  /** HTTP status, or 0 if the server did not respond. */
  readonly status: number
  readonly facts: object | undefined
  readonly code: string | undefined

  constructor(status: number, message: string, facts?: object, code?: string) {
    super(message)
    this.code = code
    this.facts = facts
    this.status = status
  }
}

let onLoggedOut = (_reason: string | undefined) => {}
/** Sets the function to call when the server rejects the session, with the server's reason if it has one. */
export const setLogoutHandler = (handler: typeof onLoggedOut) => {
  onLoggedOut = handler
}

/** Fetches JSON from this server. Throws FetchError. */
export function fetchConsoleJson<T>(
  path: string,
  init: RequestInit = {},
  timeoutMs = DEFAULT_TIMEOUT_MS,
): Promise<T> {
  return queueIfHistorical(path, async () => {
    const response = await fetchOrThrow(path, { ...init, signal: AbortSignal.timeout(timeoutMs) })
    const data = await response.json().catch(() => undefined)
    if (data === undefined)
      throw new FetchError(response.status, `${location.host} returned an invalid response.`)
    return data as T
  })
}

/** Returns a successful response, whose body may still be streaming. Throws FetchError. */
export async function fetchOrThrow(path: string, init: RequestInit): Promise<Response> {
  const sentAt = getElapsedMs()
  const response = await fetch(path, init).catch(() => undefined)
  if (!response) throw new FetchError(0, `${location.host} is not responding.`)
  syncServerClock(response.headers, getElapsedMs() - sentAt)
  if (response.ok) return response
  const { code, detail, facts } = ((await response.json().catch(() => undefined)) ?? {}) as {
    code?: string
    detail?: unknown
    facts?: { ended?: string }
  }
  if (response.status === 401) onLoggedOut(facts?.ended && String(detail))
  throw new FetchError(
    response.status,
    typeof detail === 'string' ? detail : `${location.host} returned an invalid response.`,
    facts,
    code,
  )
}

export interface FetchState<T> {
  readonly data?: T
  readonly error?: FetchError
  /** A request is in flight; `data` may hold the previous response. */
  readonly loading: boolean
}

/** The request time of each non-polling fetch on the current page. */
const activeFetches = new Set<{ readonly at: number }>()

/** Returns undefined if the page has no such fetch. */
export const getOldestDataAgeMs = () =>
  activeFetches.size === 0 ? undefined : getElapsedMs() - Math.min(...[...activeFetches].map(({ at }) => at))

/**
 * Fetches a URL whenever it changes or the user navigates to the page again. Does nothing if `path` is
 * undefined.
 * @param refreshKey change it to force a new fetch
 */
export function useFetch<T>(path: string | undefined, refreshKey = 0): FetchState<T> {
  const [state, setState] = useState<FetchState<T> & Partial<Record<'key' | 'path', string | undefined>>>({
    loading: true,
  })
  const { visit } = useLocation()
  const requestKey = path && `${visit} ${path}`
  useEffect(() => {
    if (path === undefined) return
    const entry = { at: getElapsedMs() }
    activeFetches.add(entry)
    const update = (result: FetchState<T>) =>
      activeFetches.has(entry) && setState({ ...result, key: requestKey, path })
    fetchConsoleJson<T>(path).then(
      (data) => update({ data, loading: false }),
      (error: FetchError) => update({ error, loading: false }),
    )
    return () => {
      activeFetches.delete(entry)
    }
  }, [requestKey, refreshKey])
  if (state.key === requestKey) return state
  // Keep showing the previous data while reloading, but never data for another node or time.
  return { ...(state.path === path ? state : {}), loading: path !== undefined }
}

export interface PollState<T> {
  readonly data?: T
  readonly error?: FetchError
  /** Time since the last successful response. */
  readonly ageMs: number
  /** Polls now, such as after a change. */
  refresh(): void
}

/**
 * Polls a URL. The last good data is kept when a request fails.
 * @param intervalMs a function of the latest result must be the same one at each render
 * @param load replaces the single fetch; it receives the previous result
 */
export function usePolling<T>(
  path: string,
  intervalMs: number | ((latest: NoInfer<T> | undefined) => number),
  timeoutMs: number,
  load: (previous: T | undefined) => Promise<T> = () => fetchConsoleJson<T>(path, {}, timeoutMs),
): PollState<T> {
  const [polled, setPolled] = useState<{ data?: T; error?: FetchError; at: number; path: string }>({
    at: getElapsedMs(),
    path,
  })
  const [refreshCount, setRefreshCount] = useState(0)
  const [now, setNow] = useState(getElapsedMs())
  useEffect(() => {
    let timer: number | undefined
    let isActive = true
    let latest: T | undefined
    let dueAt = Number.POSITIVE_INFINITY
    const poll = async () => {
      clearTimeout(timer)
      dueAt = Number.POSITIVE_INFINITY
      const state = await load(latest).then(
        (data) => ({ data, at: getElapsedMs(), path }),
        (error: FetchError) => ({ error }),
      )
      if (!isActive) return
      if ('data' in state) latest = state.data
      setPolled((previous) => ('data' in state ? state : { ...previous, ...state }))
      const delayMs = typeof intervalMs === 'number' ? intervalMs : intervalMs(latest)
      dueAt = getElapsedMs() + delayMs
      timer = window.setTimeout(poll, delayMs)
    }
    // Timers stand still while a laptop sleeps, and are throttled in a hidden tab.
    const tick = () => {
      setNow(getElapsedMs())
      if (getElapsedMs() > dueAt) poll()
    }
    poll()
    const ticker = setInterval(tick, 1000)
    document.addEventListener('visibilitychange', tick)
    return () => {
      isActive = false
      clearTimeout(timer)
      clearInterval(ticker)
      document.removeEventListener('visibilitychange', tick)
    }
  }, [path, intervalMs, timeoutMs, refreshCount])
  // The data of the previous URL is discarded, and not shown even until this effect has run.
  useEffect(() => setPolled((old) => (old.path === path ? old : { at: getElapsedMs(), path })), [path])
  const refresh = () => setRefreshCount((count) => count + 1)
  const { at, path: polledPath, ...rest } = polled
  return polledPath === path ? { ...rest, ageMs: Math.max(0, now - at), refresh } : { ageMs: 0, refresh }
}
