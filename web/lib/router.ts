import { useLayoutEffect, useState } from 'preact/hooks'
import { formatIsoSeconds, parseDuration, parseTime } from '../../src/base/text/parse/time.ts'
import { getServerTime } from './server-clock.ts'

/** URL parameter for the selected time, in the format of `netq ... around <text-time>`. */
const TIME_PARAM = 'around'
const NAVIGATE_EVENT = 'netq-navigate'

export type UrlParams = Readonly<Record<string, string>>

/** Counts navigations, including those to the current page, so that each one triggers a new fetch. */
let visitCount = 0
/** Set on first use, because the server's clock is unknown until its first response. */
let visitedAt: number | undefined
/** The latest name that the server has resolved. */
let namedTime: { readonly name: string; readonly time: number } | undefined

export const getNamedTime = (name: string): number | undefined =>
  namedTime?.name === name ? namedTime.time : undefined

export function setNamedTime(name: string, time: number): void {
  namedTime = { name, time }
  dispatchEvent(new Event(NAVIGATE_EVENT))
}

/**
 * Resolves a time, or the name of the selected snapshot, to epoch milliseconds. A relative time such as `2h`
 * stays fixed until the next navigation.
 */
export function resolveSelectedTime(around: string): number | undefined {
  visitedAt ??= getServerTime()
  return getNamedTime(around) ?? parseTime(around, visitedAt)
}

/** Returns the query parameters for a duration that ends at the selected time; undefined if it is invalid. */
export function toRangeParams(span: string, around: string | undefined): UrlParams | undefined {
  const rangeMs = parseDuration(span)
  if (rangeMs === undefined) return undefined
  const until = around === undefined ? undefined : resolveSelectedTime(around)
  return until === undefined
    ? { between: span, and: 'now' }
    : { between: formatIsoSeconds(until - rangeMs), and: formatIsoSeconds(until) }
}

export interface PageLocation {
  readonly visit: number
  readonly path: string
  /** The selected time, or undefined for live data. */
  readonly around: string | undefined
  readonly search: URLSearchParams
}

const readLocation = (): PageLocation => {
  const query = new URLSearchParams(location.search)
  return {
    visit: visitCount,
    path: location.pathname,
    around: query.get(TIME_PARAM)?.replace(/^now$/, '') || undefined,
    search: query,
  }
}

/** Builds a URL that keeps the selected time. Empty parameters are omitted. */
export function buildUrl(path: string, params: UrlParams = {}, around = readLocation().around): string {
  const entries = Object.entries({ ...params, [TIME_PARAM]: around ?? '' }).filter(
    ([, value]) => value !== '',
  )
  const query = new URLSearchParams(entries).toString()
  return query === '' ? path : `${path}?${query}`
}

/**
 * Navigates without a page load.
 * @param addToHistory false replaces the current history entry and triggers no refetch
 */
export function navigate(url: string, addToHistory = true): void {
  if (addToHistory) [visitCount, visitedAt] = [visitCount + 1, undefined]
  if (addToHistory && url !== location.pathname + location.search) history.pushState(null, '', url)
  else history.replaceState(null, '', url)
  dispatchEvent(new Event(NAVIGATE_EVENT))
}

/** Shows the current page at another time, or live. */
export function selectTime(around: string | undefined): void {
  navigate(buildUrl(location.pathname, Object.fromEntries(readLocation().search), around ?? ''))
}

export function useLocation(): PageLocation {
  const [current, setCurrent] = useState(readLocation)
  // A layout effect, so that no navigation between the first render and the first paint is missed.
  useLayoutEffect(() => {
    const update = () => setCurrent(readLocation())
    for (const event of [NAVIGATE_EVENT, 'popstate']) addEventListener(event, update)
    return () => {
      for (const event of [NAVIGATE_EVENT, 'popstate']) removeEventListener(event, update)
    }
  }, [])
  return current
}
