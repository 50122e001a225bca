import { createContext } from 'preact'
import { useContext, useEffect, useState } from 'preact/hooks'
import type { ConsoleSession } from '../../src/model/protocol/console.ts'
import { useLocation } from './router.ts'

const NO_SESSION: ConsoleSession = { user: '', administers: false, server: '', version: '' }

/** Who is logged in: pages show what that person may do. The server decides it. */
export const SessionContext = createContext(NO_SESSION)

export const useSession = () => useContext(SessionContext)

/** Who has not answered by then is silent, in milliseconds: an answer about the past takes its time. */
const DEFAULT_TIMEOUT_MS = 60_000

/** Why there is no answer, in a sentence. */
export class FetchError extends Error {
  /** Of HTTP; 0: nobody answered. */
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

let onLoggedOut = () => {}
/** Is called when the server does not know the session any more. */
export const setLogoutHandler = (handler: () => void) => {
  onLoggedOut = handler
}

/** The JSON that this server answers. Throws a Refusal. */
export async function fetchConsoleJson<T>(
  path: string,
  init: RequestInit = {},
  timeoutMs = DEFAULT_TIMEOUT_MS,
): Promise<T> {
  const response = await fetchOrThrow(path, { ...init, signal: AbortSignal.timeout(timeoutMs) })
  const data = await response.json().catch(() => undefined)
  if (data === undefined)
    throw new FetchError(response.status, `${location.host} returned an invalid response.`)
  return data as T
}

/** The answer of this server, which may still be coming. Throws a Refusal. */
export async function fetchOrThrow(path: string, init: RequestInit): Promise<Response> {
  const response = await fetch(path, init).catch(() => undefined)
  if (!response) throw new FetchError(0, `${location.host} is not responding.`)
  if (response.ok) return response
  if (response.status === 401) onLoggedOut()
  const { detail } = ((await response.json().catch(() => undefined)) ?? {}) as { detail?: unknown }
  throw new FetchError(
    response.status,
    typeof detail === 'string' ? detail : `${location.host} returned an invalid response.`,
  )
}

export interface FetchState<T> {
  readonly data?: T
  readonly error?: FetchError
  /** Whether another answer is on its way. */
  readonly loading: boolean
}

/** When what is on the page was asked for: an entry for each answer that is not asked for again by itself. */
const activeFetches = new Set<{ readonly at: number }>()

/** How old the oldest of them is, in milliseconds; undefined: there is none. */
export const getOldestDataAgeMs = () =>
  activeFetches.size === 0
    ? undefined
    : performance.now() - Math.min(...[...activeFetches].map(({ at }) => at))

/**
 * The answer to a question, which is asked when it is another than before, and when the reader goes to this
 * page once more. Undefined: nothing is asked.
 * @param refreshKey another one asks once more
 */
export function useFetch<T>(path: string | undefined, refreshKey = 0): FetchState<T> {
  const [state, setState] = useState<FetchState<T> & Partial<Record<'to' | 'path', string | undefined>>>({
    loading: true,
  })
  const { visit } = useLocation()
  const requestKey = path && `${visit} ${path}`
  useEffect(() => {
    if (path === undefined) return
    const entry = { at: performance.now() }
    activeFetches.add(entry)
    const update = (result: FetchState<T>) =>
      activeFetches.has(entry) && setState({ ...result, key: requestKey, path })
    fetchConsoleJson<T>(path).then(
      (data) => update({ data: data, loading: false }),
      (error: FetchError) => update({ error: error, loading: false }),
    )
    return () => {
      activeFetches.delete(entry)
    }
  }, [requestKey, refreshKey])
  if (state.key === requestKey) return state
  // What was answered before stays until the next answer is there, but never for another node or moment.
  return { ...(state.path === path ? state : {}), loading: path !== undefined }
}

export interface PollState<T> {
  readonly data?: T
  readonly error?: FetchError
  /** How old the answer is, in milliseconds. */
  readonly ageMs: number
}

/**
 * The answer to a question that is asked again and again.
 * @param load how, where it is more than one: it is given the answer before
 */
export function usePolling<T>(
  path: string,
  intervalMs: number,
  timeoutMs: number,
  load: (previous: T | undefined) => Promise<T> = () => fetchConsoleJson<T>(path, {}, timeoutMs),
): PollState<T> {
  const [polled, setPolled] = useState<{ data?: T; error?: FetchError; at: number }>({
    at: performance.now(),
  })
  const [now, setNow] = useState(performance.now())
  useEffect(() => {
    let timer: number | undefined
    let isActive = true
    let latest: T | undefined
    const poll = async () => {
      const state = await load(latest).then(
        (data) => ({ answer: data, at: performance.now() }),
        (error: FetchError) => ({ refusal: error }),
      )
      if (!isActive) return
      if ('answer' in state) latest = state.answer
      setPolled((previous) => ('answer' in state ? state : { ...previous, ...state }))
      timer = window.setTimeout(poll, intervalMs)
    }
    poll()
    const ticker = setInterval(() => setNow(performance.now()), 1000)
    return () => {
      isActive = false
      clearTimeout(timer)
      clearInterval(ticker)
    }
  }, [path, intervalMs, timeoutMs])
  // What was asked before is no answer to another question.
  useEffect(() => () => setPolled({ at: performance.now() }), [path])
  const { at, ...rest } = polled
  return { ...rest, ageMs: Math.max(0, now - at) }
}
