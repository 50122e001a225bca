import type { UrlParams } from '../lib/router.ts'

interface SelectProps {
  readonly label: string
  readonly value: string
  readonly options: UrlParams
  readonly onChoose: (value: string) => void
}

export function Select({ label, value, options, onChoose }: SelectProps) {
  return (
    <label class="choice">
      {label}
      <select value={value} onChange={(event) => onChoose(event.currentTarget.value)}>
        {Object.entries({ ...(value in options ? {} : { [value]: value }), ...options }).map(
          ([key, text]) => (
            <option key={key} value={key}>
              {text}
            </option>
          ),
        )}
      </select>
    </label>
  )
}
