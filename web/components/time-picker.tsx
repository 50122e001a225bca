import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { selectTime, useLocation } from '../lib/router.ts'
import { getServerTime } from '../lib/server-clock.ts'
import { setTimeZone, useTimeZone } from '../lib/time.ts'
import { fetchSelectableTime } from '../lib/time-lookup.ts'
import { formatZone, toFieldText } from '../lib/time-text.ts'
import { TimeField } from './time-field.tsx'

const QUICK_OFFSETS = ['5m', '15m', '1h', '6h', '1d', '1w']

/** Selects the time that all pages show, and the zone in which they show times. */
export function TimePicker() {
  const { around } = useLocation()
  const [isOpen, setIsOpen] = useState(false)
  const root = useRef<HTMLDivElement>(null)
  const toggle = useRef<HTMLButtonElement>(null)
  const close = () => {
    setIsOpen(false)
    toggle.current?.focus()
  }
  useLayoutEffect(() => {
    if (!isOpen) return
    const listeners = new AbortController()
    const { signal } = listeners
    const closeIfOutside = ({ target }: Event) => root.current!.contains(target as Node) || setIsOpen(false)
    addEventListener('pointerdown', closeIfOutside, { signal })
    document.addEventListener('focusin', closeIfOutside, { signal })
    addEventListener('keydown', ({ key }) => key === 'Escape' && close(), { signal })
    root.current!.querySelector('input')!.select()
    return () => listeners.abort()
  }, [isOpen])
  const state = around === undefined ? 'Live' : 'Past'
  return (
    <div class={around === undefined ? 'time-picker' : 'time-picker historical'} ref={root}>
      <button
        type="button"
        ref={toggle}
        aria-label={`Time: ${state}`}
        aria-haspopup="dialog"
        aria-expanded={isOpen}
        onClick={() => setIsOpen(!isOpen)}
      >
        <svg class="time-icon" viewBox="0 0 16 16" aria-hidden="true">
          <circle cx="8" cy="8" r="6" />
          <path d="M8 4.500V8l2.500 1.500" />
        </svg>
        {state}
      </button>
      {isOpen && <TimePopover around={around} onClose={close} />}
    </div>
  )
}

interface TimePopoverProps {
  readonly around: string | undefined
  readonly onClose: () => void
}

function TimePopover({ around, onClose }: TimePopoverProps) {
  const zone = useTimeZone()
  const [typed, setTyped] = useState<string>()
  const [error, setError] = useState<string>()
  // Counts choices, so that a slow lookup cannot override a later choice or a dismissal.
  const choiceCount = useRef(0)
  useEffect(() => () => void choiceCount.current++, [])
  const text = typed ?? toFieldText(around ?? '', zone)
  const choose = async (choice: string) => {
    const count = ++choiceCount.current
    const result = /^(now)?$/i.test(choice) ? undefined : await fetchSelectableTime(choice, zone)
    if (count !== choiceCount.current) return
    if (result?.error !== undefined) return setError(result.error)
    selectTime(result?.value)
    onClose()
  }
  const zoneLabels = { local: `Local (${formatZone(getServerTime(), 'local')})`, utc: 'UTC' }
  return (
    <div class="time-popover" role="dialog" aria-label="Select a time">
      <form
        autocomplete="off"
        noValidate
        onSubmit={(event) => {
          event.preventDefault()
          choose(text.trim())
        }}
      >
        <TimeField
          label="Time"
          text={text}
          error={error}
          onInput={(value) => {
            setTyped(value)
            setError(undefined)
          }}
        />
        <button type="submit" class="primary">
          Show
        </button>
      </form>
      <p class="muted">For example 03:15, yesterday 22:00, 90m, or the name of a snapshot.</p>
      <fieldset class="time-offsets">
        <legend>Go back from now</legend>
        {QUICK_OFFSETS.map((offset) => (
          <button key={offset} type="button" aria-label={`${offset} ago`} onClick={() => choose(offset)}>
            {offset}
          </button>
        ))}
      </fieldset>
      <fieldset class="time-zones">
        <legend>Show and enter times in</legend>
        {(['local', 'utc'] as const).map((choice) => (
          <label key={choice}>
            <input type="radio" name="zone" checked={zone === choice} onChange={() => setTimeZone(choice)} />
            {zoneLabels[choice]}
          </label>
        ))}
      </fieldset>
    </div>
  )
}
