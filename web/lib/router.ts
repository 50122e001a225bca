import { useEffect, useState } from 'preact/hooks'
import { formatIsoSeconds, parseTime } from '../../src/text/parse/time.ts'

/** Of every address: the moment that the page is about, as `netq ... around <text-time>` takes it. */
const TIME_PARAM = 'around'
const NAVIGATE_EVENT = 'netq-moved'

export type UrlParams = Readonly<Record<string, string>>

/** How often somebody has gone somewhere, be it to where they were: what is shown there is asked for anew. */
let visitCount = 0
let visitedAt = Date.now()

/** A moment of an address, ms since the epoch. `2h` stays the same until the next visit. */
export const resolvePageTime = (around: string) => parseTime(around, visitedAt)

export interface PageLocation {
  readonly visit: number
  readonly path: string
  /** Undefined: now. */
  readonly around: string | undefined
  readonly search: URLSearchParams
}

const readLocation = (): PageLocation => {
  const query = new URLSearchParams(location.search)
  return {
    visit: visitCount,
    path: location.pathname,
    around: query.get(TIME_PARAM) || undefined,
    search: query,
  }
}

/** The address of a page, for the same moment; empty words are left out. */
export function buildUrl(path: string, params: UrlParams = {}, around = readLocation().around): string {
  const entries = Object.entries({ ...params, [TIME_PARAM]: around ?? '' }).filter(
    ([, value]) => value !== '',
  )
  const query = new URLSearchParams(entries).toString()
  return query === '' ? path : `${path}?${query}`
}

/** Shows another page, or the same one otherwise. @param addToHistory whether the way back leads here */
export function navigate(url: string, addToHistory = true): void {
  if (addToHistory) [visitCount, visitedAt] = [visitCount + 1, Date.now()]
  if (addToHistory && url !== location.pathname + location.search) history.pushState(null, '', url)
  else history.replaceState(null, '', url)
  dispatchEvent(new Event(NAVIGATE_EVENT))
}

/** Where the reader is. */
export function useLocation(): PageLocation {
  const [url, setUrl] = useState(readLocation)
  useEffect(() => {
    const update = () => setUrl(readLocation())
    for (const event of [NAVIGATE_EVENT, 'popstate']) addEventListener(event, update)
    return () => {
      for (const event of [NAVIGATE_EVENT, 'popstate']) removeEventListener(event, update)
    }
  }, [])
  return url
}

/** `2h` is another time for whoever opens the address later; the name of a moment is not. */
export function toAbsoluteTime(value: string): string {
  const text = value.trim()
  const time = parseTime(text, Date.now())
  return time === undefined ? text : formatIsoSeconds(time)
}
