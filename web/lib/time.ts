import { useEffect, useState } from 'preact/hooks'
import { resolveSelectedTime, useLocation } from './router.ts'

export type TimeZoneChoice = 'local' | 'utc'

const ZONE_STORAGE_KEY = 'netq-time-zone'
const ZONE_EVENT = 'netq-time-zone'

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
    addEventListener(ZONE_EVENT, update)
    return () => removeEventListener(ZONE_EVENT, update)
  }, [])
  return zone
}

/** Returns the time that ages are relative to, in epoch milliseconds: the selected time, or now. */
export function useReferenceTime(): number {
  const { around } = useLocation()
  return (around === undefined ? undefined : resolveSelectedTime(around)) ?? Date.now()
}

/** Formats epoch milliseconds as `2026-11-23 15:00:00 UTC` or `2026-11-23 16:00:00 +01:00`. */
export function formatAbsoluteTime(time: number, zone: TimeZoneChoice): string {
  const offsetMinutes = zone === 'utc' ? 0 : -new Date(time).getTimezoneOffset()
  const format = (ms: number) => new Date(ms).toISOString().slice(0, 19).replace('T', ' ')
  const offset = `${offsetMinutes < 0 ? '-' : '+'}${format(Math.abs(offsetMinutes) * 60_000).slice(11, 16)}`
  return `${format(time + offsetMinutes * 60_000)} ${offsetMinutes === 0 ? 'UTC' : offset}`
}
