import { useEffect, useState } from 'preact/hooks'
import { useAddress } from './router.ts'

/** Who has not answered by then is silent, in milliseconds: an answer about the past takes its time. */
const ANSWER_MS = 60_000

/** Why there is no answer, in a sentence. */
export class Refusal extends Error {
  /** Of HTTP; 0: nobody answered. */
  readonly status: number

  constructor(status: number, sentence: string) {
    super(sentence)
    this.status = status
  }
}

let onLoggedOut = () => {}
/** Is called when the server does not know the session any more. */
export const whenLoggedOut = (then: () => void) => {
  onLoggedOut = then
}

/** The JSON that this server answers. Throws a Refusal. */
export async function ask<T>(path: string, init: RequestInit = {}, ms = ANSWER_MS): Promise<T> {
  const response = await fetched(path, { ...init, signal: AbortSignal.timeout(ms) })
  const answer = await response.json().catch(() => undefined)
  if (answer === undefined) throw new Refusal(response.status, `${location.host} cannot answer.`)
  return answer as T
}

/** The answer of this server, which may still be coming. Throws a Refusal. */
export async function fetched(path: string, init: RequestInit): Promise<Response> {
  const response = await fetch(path, init).catch(() => undefined)
  if (!response) throw new Refusal(0, `${location.host} does not answer.`)
  if (response.ok) return response
  if (response.status === 401) onLoggedOut()
  const { detail } = ((await response.json().catch(() => undefined)) ?? {}) as { detail?: unknown }
  throw new Refusal(response.status, typeof detail === 'string' ? detail : `${location.host} cannot answer.`)
}

export interface Asked<T> {
  readonly answer?: T
  readonly refusal?: Refusal
  /** Whether another answer is on its way. */
  readonly waiting: boolean
}

/** When what is on the page was asked for: an entry for each answer that is not asked for again by itself. */
const asked = new Set<{ readonly at: number }>()

/** How old the oldest of them is, in milliseconds; undefined: there is none. */
export const ageOfAnswers = () =>
  asked.size === 0 ? undefined : performance.now() - Math.min(...[...asked].map(({ at }) => at))

/**
 * The answer to a question, which is asked when it is another than before, and when the reader goes to this
 * page once more. Undefined: nothing is asked.
 * @param round another one asks once more
 */
export function useAnswer<T>(path: string | undefined, round = 0): Asked<T> {
  const [answered, setAnswered] = useState<Asked<T> & Partial<Record<'to' | 'path', string | undefined>>>({
    waiting: true,
  })
  const { visit } = useAddress()
  const question = path && `${visit} ${path}`
  useEffect(() => {
    if (path === undefined) return
    const own = { at: performance.now() }
    asked.add(own)
    const take = (one: Asked<T>) => asked.has(own) && setAnswered({ ...one, to: question, path })
    ask<T>(path).then(
      (answer) => take({ answer, waiting: false }),
      (refusal: Refusal) => take({ refusal, waiting: false }),
    )
    return () => {
      asked.delete(own)
    }
  }, [question, round])
  if (answered.to === question) return answered
  // What was answered before stays until the next answer is there, but never for another node or moment.
  return { ...(answered.path === path ? answered : {}), waiting: path !== undefined }
}

export interface Live<T> {
  readonly answer?: T
  readonly refusal?: Refusal
  /** How old the answer is, in milliseconds. */
  readonly age: number
}

/**
 * The answer to a question that is asked again and again.
 * @param asks how, where it is more than one: it is given the answer before
 */
export function useLive<T>(
  path: string,
  everyMs: number,
  answerMs: number,
  asks: (before: T | undefined) => Promise<T> = () => ask<T>(path, {}, answerMs),
): Live<T> {
  const [live, setLive] = useState<{ answer?: T; refusal?: Refusal; at: number }>({ at: performance.now() })
  const [now, setNow] = useState(performance.now())
  useEffect(() => {
    let timer: number | undefined
    let wanted = true
    let last: T | undefined
    const look = async () => {
      const answered = await asks(last).then(
        (answer) => ({ answer, at: performance.now() }),
        (refusal: Refusal) => ({ refusal }),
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
  return { ...rest, age: Math.max(0, now - at) }
}
