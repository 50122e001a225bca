import { useState } from 'preact/hooks'
import type { ApiParameter } from '../../lib/query-catalog.ts'
import type { UrlParams } from '../../lib/router.ts'
import { toParameterLabel } from '../../lib/table/labels.ts'

/** These need no field: the page has a time picker, a row count and a link to the next page. */
const HIDDEN_PARAMS = ['around', 'count', 'cursor']
/** These get a field only if a link sets them: no table needs pages, and the others repeat or do nothing. */
const LINK_PARAMS = ['limit', 'level', 'absolute']
/** More flags than this are folded, such as one for each table. */
const MAX_OPEN_FLAGS = 8
/** A field is this much wider than its text, for its padding and for wide letters. */
const FIELD_EXTRA_CHARS = 4
const MIN_FIELD_CHARS = 13

interface ParameterFormProps {
  readonly parameters: readonly ApiParameter[]
  readonly params: UrlParams
  readonly onSubmit: (params: UrlParams) => void
}

export function ParameterForm({ parameters, params, onSubmit }: ParameterFormProps) {
  const visible = parameters
    .filter(({ name }) => !HIDDEN_PARAMS.includes(name) && (!LINK_PARAMS.includes(name) || params[name]))
    .sort((a, b) => Number(b.name === 'sql') - Number(a.name === 'sql'))
  const flags = visible.filter(({ schema }) => schema.type === 'boolean')
  const checkboxes = flags.map(({ name, description }) => (
    <label key={name} class="query-flag" title={description}>
      <input type="checkbox" name={name} value="true" defaultChecked={params[name] === 'true'} />
      {toParameterLabel(name, true)}
    </label>
  ))
  const isFolded = flags.length > MAX_OPEN_FLAGS
  // On a phone, an unused form would push the table off the screen.
  const [isOpen, setOpen] = useState(
    () =>
      !matchMedia('(max-width: 720px)').matches ||
      visible.some(({ name, required }) => required || params[name]),
  )
  return (
    <details
      class="query-options"
      open={isOpen}
      onToggle={({ currentTarget }) => setOpen(currentTarget.open)}
    >
      <summary>Search options</summary>
      <form
        autocomplete="off"
        class="parameters query-form"
        onSubmit={(event) => {
          event.preventDefault()
          onSubmit(Object.fromEntries(new FormData(event.currentTarget)) as UrlParams)
        }}
      >
        {visible
          .filter((parameter) => !flags.includes(parameter))
          .map((parameter) => (
            <ParameterField key={parameter.name} parameter={parameter} value={params[parameter.name] ?? ''} />
          ))}
        {!isFolded && checkboxes}
        <button type="submit">Search</button>
        {isFolded && (
          <details class="query-flags" open={flags.some(({ name }) => params[name] === 'true')}>
            <summary>More options</summary>
            <div>{checkboxes}</div>
          </details>
        )}
      </form>
    </details>
  )
}

function ParameterField({ parameter, value }: { readonly parameter: ApiParameter; readonly value: string }) {
  const { name, schema, required, description } = parameter
  const [text, setText] = useState(value)
  const id = `parameter-${name}`
  const textProps = {
    id,
    name,
    required,
    value: text,
    spellcheck: false,
    autocapitalize: 'none' as const,
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) => setText(currentTarget.value),
  }
  return (
    <label title={description} htmlFor={id} class={name === 'sql' ? 'query-statement' : undefined}>
      {toParameterLabel(name)}
      {schema.enum ? (
        <select id={id} name={name} required={required}>
          <option value="">{required ? '' : 'any'}</option>
          {schema.enum.map((word) => (
            <option key={word} value={word} selected={word === value}>
              {word}
            </option>
          ))}
        </select>
      ) : name === 'sql' ? (
        <textarea {...textProps} rows={3} onKeyDown={submitOnEnter} />
      ) : (
        <input
          {...textProps}
          style={{ width: `${Math.max(MIN_FIELD_CHARS, text.length + FIELD_EXTRA_CHARS)}ch` }}
        />
      )}
    </label>
  )
}

/** Enter runs the statement, as it does in the other fields. Shift-Enter starts a new line. */
function submitOnEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return
  event.preventDefault()
  ;(event.currentTarget as HTMLTextAreaElement).form!.requestSubmit()
}
