import { useEffect, useState } from 'preact/hooks'
import { parseDuration, parseTime } from '../../src/text/parse/time.ts'
import { addressOf, go, lasting, useAddress } from '../lib/router.ts'

/** How long ago, from the left end of the slider to the right one: the nearer, the finer. */
const STOPS = ['1w', '3d', '1d', '12h', '6h', '3h', '2h', '1h', '30m', '15m', '5m', 'now']
const NOW = STOPS.length - 1

/** The moment that every page is about: the same words as after `around` in a command, or by a slider. */
export function Moment() {
  const { path, around, query } = useAddress()
  const [text, setText] = useState(around ?? '')
  useEffect(() => setText(around ?? ''), [around])
  const show = (moment: string) => {
    const { around: _, ...words } = Object.fromEntries(query)
    go(addressOf(path, words, moment === 'now' ? '' : lasting(moment)))
  }
  const stop = stopOf(text)
  return (
    <form
      class={around === undefined ? 'moment' : 'moment past'}
      onSubmit={(event) => {
        event.preventDefault()
        show(text)
      }}
    >
      <input
        type="range"
        min="0"
        max={NOW}
        value={stop}
        aria-label="How long ago"
        aria-valuetext={STOPS[stop]}
        onInput={(event) => setText(STOPS[event.currentTarget.valueAsNumber]!)}
        onChange={(event) => show(STOPS[event.currentTarget.valueAsNumber]!)}
      />
      <label>
        <span>Time</span>
        <input
          value={text}
          list="moments"
          placeholder="now"
          title="now, 2h (ago), 2026-11-23T15:00:00Z, or the name of a moment"
          autocapitalize="none"
          spellcheck={false}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      <datalist id="moments">
        {['now', '5m', '1h', '1d'].map((moment) => (
          <option key={moment} value={moment} />
        ))}
      </datalist>
    </form>
  )
}

/** The stop of the slider that is next to a moment; that of now for one whose time is not known here. */
function stopOf(moment: string): number {
  const now = Date.now()
  const ago = now - (parseTime(moment || 'now', now) ?? now)
  const far = STOPS.map((stop) =>
    Math.abs(Math.log1p(parseDuration(stop) ?? 0) - Math.log1p(Math.max(0, ago))),
  )
  return far.indexOf(Math.min(...far))
}
