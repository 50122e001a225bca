import { useEffect, useState } from 'preact/hooks'
import { formatIsoSeconds, parseTime } from '../../src/text/parse/time.ts'

/** Of every address: the moment that the page is about, as `netq ... around <text-time>` takes it. */
const MOMENT = 'around'
const MOVED = 'netq-moved'

export type Words = Readonly<Record<string, string>>

/** How often somebody has gone somewhere, be it to where they were: what is shown there is asked for anew. */
let visits = 0
let visited = Date.now()

/** A moment of an address, ms since the epoch. `2h` stays the same until the next visit. */
export const momentAtVisit = (around: string) => parseTime(around, visited)

export interface Address {
  readonly visit: number
  readonly path: string
  /** Undefined: now. */
  readonly around: string | undefined
  readonly query: URLSearchParams
}

const here = (): Address => {
  const query = new URLSearchParams(location.search)
  return { visit: visits, path: location.pathname, around: query.get(MOMENT) || undefined, query }
}

/** The address of a page, for the same moment; empty words are left out. */
export function addressOf(path: string, words: Words = {}, around = here().around): string {
  const all = Object.entries({ ...words, [MOMENT]: around ?? '' }).filter(([, word]) => word !== '')
  const query = new URLSearchParams(all).toString()
  return query === '' ? path : `${path}?${query}`
}

/** Shows another page, or the same one otherwise. @param kept whether the way back leads here */
export function go(address: string, kept = true): void {
  if (kept) [visits, visited] = [visits + 1, Date.now()]
  if (kept && address !== location.pathname + location.search) history.pushState(null, '', address)
  else history.replaceState(null, '', address)
  dispatchEvent(new Event(MOVED))
}

/** Where the reader is. */
export function useAddress(): Address {
  const [address, setAddress] = useState(here)
  useEffect(() => {
    const look = () => setAddress(here())
    for (const event of [MOVED, 'popstate']) addEventListener(event, look)
    return () => {
      for (const event of [MOVED, 'popstate']) removeEventListener(event, look)
    }
  }, [])
  return address
}

/** `2h` is another time for whoever opens the address later; the name of a moment is not. */
export function lasting(word: string): string {
  const text = word.trim()
  const time = parseTime(text, Date.now())
  return time === undefined ? text : formatIsoSeconds(time)
}
