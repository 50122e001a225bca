import { createContext } from 'preact'
import { useContext, useEffect, useState } from 'preact/hooks'
import type { ConsoleSession } from '../../src/protocol/console/console-api.ts'
import { hasRole } from '../../src/protocol/values/roles.ts'
import { getElapsedMs } from './elapsed-time.ts'
import { queueIfHistorical } from './history-queue.ts'
import { useLocation } from './router.ts'
import { syncServerClock } from './server-clock.ts'
import { endsNow, getUpdateDelayMs } from './update-pace.ts'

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
export async function fetchConsoleJson<T>(
  path: string,
  init: RequestInit = {},
  timeoutMs = DEFAULT_TIMEOUT_MS,
): Promise<T> {
  return (await fetchMeasured<T>(path, init, timeoutMs)).data
}

function fetchMeasured<T>(path: string, init: RequestInit, timeoutMs: number) {
  return queueIfHistorical(path, async () => {
    const response = await fetchOrThrow(path, { ...init, signal: AbortSignal.timeout(timeoutMs) })
    try {
      const text = await response.text()
      return { data: JSON.parse(text) as T, chars: text.length }
    } catch {
      throw new FetchError(response.status, `${location.host} returned an invalid response.`)
    }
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
  /** The user waits for a request; `data` may hold the previous response. False during an update. */
  readonly loading: boolean
  /** Set if `data` is kept current. It then outlasts an `error`. `lastAt` is by `getElapsedMs`. */
  readonly updates?: { readonly lastAt: number; runNow(): void }
}

export type JsonFetcher = <T>(path: string) => Promise<T>

export interface LoadOptions<T> {
  /** Change it to load again, with the data still shown. */
  readonly refreshKey?: number | string | undefined
  /** Returns true if the result may change. Unless a time is selected, it is then kept current. */
  readonly isLive?: (data: T | undefined) => boolean
}

/**
 * Loads data whenever `key` changes or the user navigates to the page again. Does nothing if `key` is
 * undefined.
 * @param load its fetcher measures what an update costs, and fails once the result is no longer wanted
 */
export function useLoad<T>(
  key: string | undefined,
  load: (fetchJson: JsonFetcher) => Promise<T>,
  { refreshKey, isLive }: LoadOptions<T> = {},
): FetchState<T> {
  const { visit, around } = useLocation()
  const [last, setLast] = useState<{ key: string; visit: number; state: FetchState<T> }>()
  useEffect(() => {
    if (key === undefined) return
    const loader = new DataLoader(
      load,
      (data) => around === undefined && isLive?.(data) === true,
      (state) => setLast({ key, visit, state }),
    )
    loader.start(last?.key === key ? last.state : undefined)
    return () => loader.stop()
  }, [key, visit, refreshKey])
  // Keep showing the previous data while reloading, but never data for another node or time.
  if (!last || last.key !== key) return { loading: key !== undefined }
  // The page's error boundary reports a bug.
  if (last.state.error && !(last.state.error instanceof FetchError)) throw last.state.error
  return last.visit === visit ? last.state : { ...last.state, loading: true }
}

/** Fetches a URL once per visit. */
export const useFetch = <T>(path: string | undefined, refreshKey?: number): FetchState<T> =>
  useLoad(path, (fetchJson) => fetchJson<T>(path!), { refreshKey })

/** Like `useFetch`, but keeps a result of the present current. Pair it with `UpdateStatus`. */
export const useLiveFetch = <T>(path: string | undefined, options: LoadOptions<T> = {}): FetchState<T> =>
  useLoad(path, (fetchJson) => fetchJson<T>(path!), { isLive: () => endsNow(path!), ...options })

/** Runs a load, and repeats it at the pace that its cost allows while the tab is visible. */
class DataLoader<T> {
  private readonly load: (fetchJson: JsonFetcher) => Promise<T>
  private readonly isLive: (data: T | undefined) => boolean
  private readonly onState: (state: FetchState<T>) => void
  private state: FetchState<T> = { loading: true }
  private ticker: number | undefined
  private isRunning = false
  private isStopped = false

  constructor(
    load: DataLoader<T>['load'],
    isLive: DataLoader<T>['isLive'],
    onState: DataLoader<T>['onState'],
  ) {
    this.load = load
    this.isLive = isLive
    this.onState = onState
  }

  /** @param previous what the page already shows */
  start(previous: FetchState<T> | undefined): void {
    if (previous) this.state = previous
    this.run()
  }

  stop(): void {
    this.isStopped = true
    clearInterval(this.ticker)
  }

  private async run(): Promise<void> {
    if (this.isRunning || this.isStopped) return
    this.isRunning = true
    const startedAt = getElapsedMs()
    const cost = { paths: [] as string[], chars: 0 }
    const fetchJson: JsonFetcher = async <R>(path: string) => {
      if (this.isStopped) throw new FetchError(0, 'The request was canceled.')
      cost.paths.push(path)
      const { data, chars } = await fetchMeasured<R>(path, {}, DEFAULT_TIMEOUT_MS)
      cost.chars += chars
      return data
    }
    const state = await this.load(fetchJson).then(
      (data) => this.toLoaded(data),
      (error: FetchError) => this.toFailed(error),
    )
    this.isRunning = false
    if (this.isStopped) return
    this.state = state
    this.onState(state)
    this.schedule(getUpdateDelayMs({ ...cost, durationMs: getElapsedMs() - startedAt }))
  }

  private toLoaded(data: T): FetchState<T> {
    const updates = { lastAt: getElapsedMs(), runNow: () => void this.run() }
    return { data, loading: false, ...(this.isLive(data) && { updates }) }
  }

  private toFailed(error: FetchError): FetchState<T> {
    const { updates } = this.state
    if (!updates) return { error, loading: false }
    return { ...this.state, error, updates: { ...updates, runNow: () => void this.run() } }
  }

  private schedule(delayMs: number): void {
    const { data, error } = this.state
    clearInterval(this.ticker)
    // Repeating an invalid request does not help.
    if (!this.isLive(data) || (error?.status === 400 && !data)) return
    const dueAt = getElapsedMs() + delayMs
    // A single timer would stand still while a laptop sleeps.
    this.ticker = window.setInterval(() => {
      if (!document.hidden && getElapsedMs() >= dueAt) this.run()
    }, 1000)
  }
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
