import { isSecretReference } from '../../../src/settings/framework/configuration.ts'
import { type FormField, formatValue, isStructured, splitChoices } from './form-model.ts'

interface FieldInputProps {
  readonly field: FormField
  /** Undefined until the user changes it. */
  readonly text: string | undefined
  readonly stored?: unknown
  readonly error: string | undefined
  readonly onChange: (text: string) => void
}

/** One field of a form, with its label, its help and its error. */
export function FieldInput({ field, text, stored, error, onChange }: FieldInputProps) {
  const { key, schema, form, choices, defaultText } = field
  const id = `field-${key}`
  const isKept = text === undefined && isSecretReference(stored)
  const value = text ?? (isKept ? '' : formatValue(stored))
  const described = {
    'aria-invalid': error !== undefined || undefined,
    'aria-describedby':
      [error && `${id}-error`, form.help && `${id}-help`].filter(Boolean).join(' ') || undefined,
  }
  const notes = (
    <>
      {error && (
        <p id={`${id}-error`} class="field-error">
          {error}
        </p>
      )}
      {form.help && (
        <p id={`${id}-help`} class="muted">
          {form.help}
        </p>
      )}
    </>
  )
  if (schema.type === 'boolean')
    return (
      <div class="form-field">
        <label class="form-check">
          <input
            id={id}
            type="checkbox"
            checked={(value || defaultText) === 'true'}
            onChange={({ currentTarget: { checked } }) =>
              onChange(String(checked) === defaultText ? '' : String(checked))
            }
            {...described}
          />
          {form.label}
        </label>
        {notes}
      </div>
    )
  if (choices && (schema.type === 'array' || form.separator)) {
    const chosen = splitChoices(value, form)
    const toggle = (item: string) =>
      chosen.includes(item) ? chosen.filter((one) => one !== item) : [...chosen, item]
    const options = listOptions(choices, splitChoices(formatValue(stored), form))
    return (
      <fieldset id={id} class="form-field">
        <legend>{form.label}</legend>
        <div class="form-choices">
          {options.map(([item, label]) => (
            <label key={item} class="form-check">
              <input
                type="checkbox"
                value={item}
                checked={chosen.includes(item)}
                onChange={() => onChange(toggle(item).join(form.separator ?? ', '))}
                {...described}
              />
              {label}
            </label>
          ))}
          {options.length === 0 && <span class="muted">There are none yet.</span>}
        </div>
        {notes}
      </fieldset>
    )
  }
  const shared = {
    id,
    required: field.isRequired && !isKept,
    onInput: (event: Event) => onChange((event.currentTarget as HTMLInputElement).value),
    ...described,
  }
  const example = form.example && `e.g. ${form.example}`
  const typed = {
    ...shared,
    value,
    placeholder: isKept ? 'Unchanged' : defaultText || example,
    spellcheck: false,
  }
  return (
    <div class="form-field">
      <label for={id} class={field.isRequired ? 'required' : undefined}>
        {form.label}
      </label>
      {choices ? (
        <select {...shared} value={value || defaultText}>
          {listOptions(choices, [formatValue(stored) || defaultText, value || defaultText]).map(
            ([item, label]) => (
              <option key={item} value={item}>
                {label || 'Choose one'}
              </option>
            ),
          )}
        </select>
      ) : schema.contentMediaType || isStructured(schema) ? (
        <textarea {...typed} rows={3} />
      ) : schema.writeOnly ? (
        <input {...typed} type="password" autocomplete="new-password" />
      ) : (
        <input {...typed} autocomplete="off" autocapitalize="none" />
      )}
      {notes}
    </div>
  )
}

/** A value that is not among the choices, such as a regular expression from a file, is offered too. */
function listOptions(choices: ReadonlyMap<string, string>, values: readonly string[]): [string, string][] {
  const others = [...new Set(values)].filter((value) => !choices.has(value))
  return [...others.map((value): [string, string] => [value, value]), ...choices]
}
