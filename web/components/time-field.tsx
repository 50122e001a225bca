import { useId, useRef } from 'preact/hooks'
import { getServerTime } from '../lib/server-clock.ts'
import { useTimeZone } from '../lib/time.ts'
import { formatWallTime, readTypedTime } from '../lib/time-text.ts'

interface TimeFieldProps {
  readonly label: string
  /** See `toFieldText` and `fetchUrlTime` for the conversion from and to a URL. */
  readonly text: string
  readonly error?: string | undefined
  readonly onInput: (text: string) => void
}

/** A field for any text that `around` accepts, which the browser's date and time picker can fill in. */
export function TimeField({ label, text, error, onInput }: TimeFieldProps) {
  const id = useId()
  const calendar = useRef<HTMLInputElement>(null)
  const zone = useTimeZone()
  const now = getServerTime()
  const toCalendarValue = (time: number) => formatWallTime(time, zone).replace(' ', 'T')
  const openCalendar = () => calendar.current!.showPicker()
  return (
    <div class="time-field">
      <label for={id}>{label}</label>
      <div>
        <input
          id={id}
          value={text}
          placeholder="now"
          autocomplete="off"
          autocapitalize="none"
          spellcheck={false}
          aria-invalid={error !== undefined}
          aria-describedby={error === undefined ? undefined : `${id}-error`}
          onInput={(event) => onInput(event.currentTarget.value)}
        />
        <button type="button" aria-label={`Calendar: ${label.toLowerCase()}`} onClick={openCalendar}>
          <svg class="time-icon" viewBox="0 0 16 16" aria-hidden="true">
            <path d="M2.500 3.500h11v10h-11zm0 3h11M5.500 2v2.500m5-2.500v2.500" />
          </svg>
        </button>
        {/* Lies invisibly over the button, because iOS opens a picker only for a tap on its input. */}
        <input
          ref={calendar}
          type="datetime-local"
          step="any"
          tabIndex={-1}
          aria-hidden="true"
          value={toCalendarValue(readTypedTime(text, zone, now).time ?? now)}
          onClick={openCalendar}
          onInput={(event) => onInput(event.currentTarget.value.replace('T', ' '))}
        />
      </div>
      {error !== undefined && (
        <p id={`${id}-error`} role="alert">
          {error}
        </p>
      )}
    </div>
  )
}
