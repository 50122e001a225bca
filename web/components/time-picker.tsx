import { useEffect, useState } from 'preact/hooks'
import { parseDuration, parseTime } from '../../src/text/parse/time.ts'
import { buildUrl, navigate, toAbsoluteTime, useLocation } from '../lib/router.ts'

/** Offsets into the past, from left to right. Recent times have finer steps. */
const SLIDER_STOPS = ['1w', '3d', '1d', '12h', '6h', '3h', '2h', '1h', '30m', '15m', '5m', 'now']
const NOW_STOP = SLIDER_STOPS.length - 1

/** Selects the time that all pages show, with a slider or any value that `around` accepts in the CLI. */
export function TimePicker() {
  const { path, around, search } = useLocation()
  const [text, setText] = useState(around ?? '')
  useEffect(() => setText(around ?? ''), [around])
  const selectTime = (time: string) => {
    const { around: _, ...params } = Object.fromEntries(search)
    navigate(buildUrl(path, params, time === 'now' ? '' : toAbsoluteTime(time)))
  }
  const stop = findNearestStop(text)
  return (
    <form
      class={around === undefined ? 'time-picker' : 'time-picker historical'}
      onSubmit={(event) => {
        event.preventDefault()
        selectTime(text)
      }}
    >
      <input
        type="range"
        min="0"
        max={NOW_STOP}
        value={stop}
        aria-label="Time offset"
        aria-valuetext={SLIDER_STOPS[stop]}
        onInput={(event) => setText(SLIDER_STOPS[event.currentTarget.valueAsNumber]!)}
        onChange={(event) => selectTime(SLIDER_STOPS[event.currentTarget.valueAsNumber]!)}
      />
      <label>
        <span>Time</span>
        <input
          value={text}
          list="common-times"
          placeholder="now"
          title="now, 2h (ago), 2026-11-23T15:00:00Z, or a snapshot name"
          autocapitalize="none"
          spellcheck={false}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      <datalist id="common-times">
        {['now', '5m', '1h', '1d'].map((time) => (
          <option key={time} value={time} />
        ))}
      </datalist>
    </form>
  )
}

/** Returns the slider position closest to a time, or that of `now` if only the server can resolve it. */
function findNearestStop(time: string): number {
  const now = Date.now()
  const offsetMs = now - (parseTime(time || 'now', now) ?? now)
  const distances = SLIDER_STOPS.map((stop) =>
    Math.abs(Math.log1p(parseDuration(stop) ?? 0) - Math.log1p(Math.max(0, offsetMs))),
  )
  return distances.indexOf(Math.min(...distances))
}
