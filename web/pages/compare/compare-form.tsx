import { useState } from 'preact/hooks'
import { TimeField } from '../../components/time-field.tsx'
import type { UrlParams } from '../../lib/router.ts'
import { useTimeZone } from '../../lib/time.ts'
import { fetchUrlTime, type UrlTime } from '../../lib/time-lookup.ts'
import { toFieldText } from '../../lib/time-text.ts'

type End = 'from' | 'to'

interface CompareFormProps extends Readonly<Record<End | 'hostname', string>> {
  readonly onSubmit: (params: UrlParams) => void
}

const LABELS = { from: 'From', to: 'To' } as const

/** Submits absolute times, so that the URL shows the same comparison later. */
export function CompareForm({ onSubmit, ...current }: CompareFormProps) {
  const zone = useTimeZone()
  const [typed, setTyped] = useState<Partial<typeof current>>({})
  const [errors, setErrors] = useState<Partial<Record<End, string | undefined>>>({})
  const hostname = typed.hostname ?? current.hostname
  const read = async (end: End): Promise<UrlTime> => {
    const text = typed[end]?.trim()
    if (end === 'from' && text === '') return { error: 'Enter a time, such as 1h or 03:15.' }
    // An unedited value comes from the URL, where a time without a zone is UTC.
    return text === undefined ? fetchUrlTime(current[end], 'utc') : fetchUrlTime(text || 'now', zone)
  }
  const submit = async () => {
    const [from, to] = await Promise.all([read('from'), read('to')])
    setErrors({ from: from.error, to: to.error })
    if (from.value !== undefined && to.value !== undefined)
      onSubmit({ from: from.value, to: to.value, hostname: hostname.trim() })
  }
  return (
    <form
      autocomplete="off"
      class="compare-form"
      noValidate
      onSubmit={(event) => {
        event.preventDefault()
        submit()
      }}
    >
      {(['from', 'to'] as const).map((end) => (
        <TimeField
          key={end}
          label={LABELS[end]}
          text={typed[end] ?? toFieldText(current[end], zone)}
          error={errors[end]}
          onInput={(text) => {
            setTyped({ ...typed, [end]: text })
            setErrors({ ...errors, [end]: undefined })
          }}
        />
      ))}
      <label>
        <span>Host</span>
        <input
          value={hostname}
          placeholder="all"
          autocapitalize="none"
          spellcheck={false}
          onInput={(event) => setTyped({ ...typed, hostname: event.currentTarget.value })}
        />
      </label>
      <button type="submit" class="primary">
        Compare
      </button>
    </form>
  )
}
