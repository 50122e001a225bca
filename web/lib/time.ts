import { useEffect, useState } from 'preact/hooks'
import { resolveSelectedTime, useLocation } from './router.ts'
import { getServerTime } from './server-clock.ts'
import type { TimeZoneChoice } from './time-text.ts'

export { formatAbsoluteTime, type TimeZoneChoice } from './time-text.ts'

const ZONE_STORAGE_KEY = 'netq-time-zone'
const ZONE_EVENT = 'netq-time-zone'
/** A whole page may depend on the reference time, so it renders less often than a single age. */
const DEFAULT_TICK_SECONDS = 10

const readTimeZone = (): TimeZoneChoice =>
  localStorage.getItem(ZONE_STORAGE_KEY) === 'utc' ? 'utc' : 'local'

export function setTimeZone(zone: TimeZoneChoice): void {
  localStorage.setItem(ZONE_STORAGE_KEY, zone)
  dispatchEvent(new Event(ZONE_EVENT))
}

/** Returns the zone in which this browser shows times. */
export function useTimeZone(): TimeZoneChoice {
  const [zone, setZone] = useState(readTimeZone)
  useEffect(() => {
    const update = () => setZone(readTimeZone())
    // `storage` reports a change in another tab.
    for (const event of [ZONE_EVENT, 'storage']) addEventListener(event, update)
    return () => {
      for (const event of [ZONE_EVENT, 'storage']) removeEventListener(event, update)
    }
  }, [])
  return zone
}

/** One timer serves all components, so that their ages advance together, in one render. */
const tickListeners = new Set<(tickCount: number) => void>()
let tickCount = 0
let ticker: number | undefined

function tick(): void {
  tickCount++
  if (!document.hidden) for (const listener of tickListeners) listener(tickCount)
}

/** Returns the server's current time, and renders again every `tickSeconds` unless that is undefined. */
export function useServerTime(tickSeconds: number | undefined): number {
  const [, setPeriod] = useState(0)
  useEffect(() => {
    if (tickSeconds === undefined) return
    const listener = (count: number) => setPeriod(Math.floor(count / tickSeconds))
    if (tickListeners.size === 0) ticker = window.setInterval(tick, 1000)
    tickListeners.add(listener)
    return () => {
      tickListeners.delete(listener)
      if (tickListeners.size === 0) clearInterval(ticker)
    }
  }, [tickSeconds])
  return getServerTime()
}

/**
 * Returns the time that ages are relative to, in epoch milliseconds: the selected time, or the server's
 * current time. The latter differs on every render, so it must not be part of a request's URL.
 */
export function useReferenceTime(tickSeconds = DEFAULT_TICK_SECONDS): number {
  const { around } = useLocation()
  const selected = around === undefined ? undefined : resolveSelectedTime(around)
  const now = useServerTime(selected === undefined ? tickSeconds : undefined)
  return selected ?? now
}
