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

  constructor(status: number, sentence: string) {
    super(sentence)
    this.status = status
  }
}

let onLoggedOut = () => {}
/** Is called when the server does not know the session any more. */
export const setLogoutHandler = (then: () => void) => {
  onLoggedOut = then
}

/** The JSON that this server answers. Throws a Refusal. */
export async function fetchConsoleJson<T>(
  path: string,
  init: RequestInit = {},
  ms = DEFAULT_TIMEOUT_MS,
): Promise<T> {
  const response = await fetchOrThrow(path, { ...init, signal: AbortSignal.timeout(ms) })
  const answer = await response.json().catch(() => undefined)
  if (answer === undefined)
    throw new FetchError(response.status, `${location.host} returned an invalid response.`)
  return answer as T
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
const asked = new Set<{ readonly at: number }>()

/** How old the oldest of them is, in milliseconds; undefined: there is none. */
export const getOldestDataAgeMs = () =>
  asked.size === 0 ? undefined : performance.now() - Math.min(...[...asked].map(({ at }) => at))

/**
 * The answer to a question, which is asked when it is another than before, and when the reader goes to this
 * page once more. Undefined: nothing is asked.
 * @param round another one asks once more
 */
export function useFetch<T>(path: string | undefined, round = 0): FetchState<T> {
  const [answered, setAnswered] = useState<
    FetchState<T> & Partial<Record<'to' | 'path', string | undefined>>
  >({
    loading: true,
  })
  const { visit } = useLocation()
  const question = path && `${visit} ${path}`
  useEffect(() => {
    if (path === undefined) return
    const own = { at: performance.now() }
    asked.add(own)
    const take = (one: FetchState<T>) => asked.has(own) && setAnswered({ ...one, to: question, path })
    fetchConsoleJson<T>(path).then(
      (answer) => take({ data: answer, loading: false }),
      (refusal: FetchError) => take({ error: refusal, loading: false }),
    )
    return () => {
      asked.delete(own)
    }
  }, [question, round])
  if (answered.to === question) return answered
  // What was answered before stays until the next answer is there, but never for another node or moment.
  return { ...(answered.path === path ? answered : {}), loading: path !== undefined }
}

export interface PollState<T> {
  readonly data?: T
  readonly error?: FetchError
  /** How old the answer is, in milliseconds. */
  readonly ageMs: number
}

/**
 * The answer to a question that is asked again and again.
 * @param asks how, where it is more than one: it is given the answer before
 */
export function usePolling<T>(
  path: string,
  everyMs: number,
  answerMs: number,
  asks: (before: T | undefined) => Promise<T> = () => fetchConsoleJson<T>(path, {}, answerMs),
): PollState<T> {
  const [live, setLive] = useState<{ data?: T; error?: FetchError; at: number }>({ at: performance.now() })
  const [now, setNow] = useState(performance.now())
  useEffect(() => {
    let timer: number | undefined
    let wanted = true
    let last: T | undefined
    const look = async () => {
      const answered = await asks(last).then(
        (answer) => ({ answer, at: performance.now() }),
        (refusal: FetchError) => ({ refusal }),
      )
      if (!wanted) return
      if ('answer' in answered) last = answered.answer
      setLive((before) => ('answer' in answered ? answered : { ...before, ...answered }))
      timer = window.setTimeout(look, everyMs)
    }
    look()
    const clock = setInterval(() => setNow(performance.now()), 1000)
    return () => {
      wanted = false
      clearTimeout(timer)
      clearInterval(clock)
    }
  }, [path, everyMs, answerMs])
  // What was asked before is no answer to another question.
  useEffect(() => () => setLive({ at: performance.now() }), [path])
  const { at, ...rest } = live
  return { ...rest, ageMs: Math.max(0, now - at) }
}
