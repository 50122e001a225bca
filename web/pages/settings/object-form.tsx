import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { consoleConfigurationRoute } from '../../../src/protocol/console/routes.ts'
import type { ApplyRequest, ApplyResult } from '../../../src/settings/framework/configuration.ts'
import { WarningBanner } from '../../components/common.tsx'
import { type FetchError, fetchConsoleJson } from '../../lib/api.ts'
import { FieldInput } from './field-input.tsx'
import { NO_ERRORS, placeErrors } from './form-errors.ts'
import {
  buildValue,
  type Draft,
  describeNameField,
  type FormField,
  hasOwnValue,
  listFields,
  listTypes,
  readField,
} from './form-model.ts'
import type { Configuration, SettingsSection } from './section-model.ts'

export interface ObjectEdit {
  readonly section: SettingsSection
  readonly do: 'add' | 'set' | 'delete'
  readonly name: string
  /** The values with which a new object begins. */
  readonly draft?: Draft
}

interface ObjectFormProps {
  readonly edit: ObjectEdit
  readonly configuration: Configuration
  readonly onSaved: (outcome: string, warnings: readonly string[]) => void
  readonly onClose: () => void
}

const VERBS = {
  add: ['Add', 'Added'],
  set: ['Edit', 'Saved'],
  delete: ['Delete', 'Deleted'],
  reset: ['Reset', 'Reset'],
} as const

/** Adds, edits or deletes an object of any section. */
export function ObjectForm({ edit, configuration, onSaved, onClose }: ObjectFormProps) {
  const { section } = edit
  const element = useRef<HTMLFormElement>(null)
  const [name, setName] = useState(edit.name)
  const [firstType] = edit.do === 'add' ? listTypes(section.schema) : []
  const [draft, setDraft] = useState<Draft>({ ...(firstType && { type: firstType }), ...edit.draft })
  const [errors, setErrors] = useState(NO_ERRORS)
  const [preview, setPreview] = useState<ApplyResult>()
  const [isBusy, setBusy] = useState(false)
  const isDeletion = edit.do === 'delete'
  const stored = edit.do === 'add' ? undefined : section.objects.get(name)
  const object = { section, name, stored, draft }
  const fields = isDeletion ? [] : listFields(object, configuration)
  const nameFields = edit.do === 'add' ? [describeNameField(section)] : []
  const [verb, pastVerb] = VERBS[isDeletion && section.fixedFields ? 'reset' : edit.do]
  const toSubject = (one: string) => section.fixedFields?.get(one)?.label ?? `${section.noun} ${one}`.trim()
  const title = `${verb} ${edit.do === 'add' ? section.noun : toSubject(name)}`

  // After an error, the focus goes to its field, even if that is folded away.
  useLayoutEffect(() => {
    const invalid = element.current?.querySelector<HTMLElement>('[aria-invalid]')
    for (const folded of element.current?.querySelectorAll('details:has([aria-invalid])') ?? [])
      folded.setAttribute('open', '')
    invalid?.focus()
  }, [errors])

  const send = (dryRun: boolean) => {
    const what = section.form.key
    const request: ApplyRequest = { do: edit.do, what, name, value: buildValue(fields, object), dryRun }
    const finish = ({ changes: [change], warnings }: ApplyResult) => {
      // Deleting a built-in object restores its default.
      const done = isDeletion && change?.action === 'change' ? 'Reset' : pastVerb
      onSaved(change ? `${done} ${toSubject(name)}.` : 'Nothing to change.', warnings)
    }
    setBusy(true)
    setErrors(NO_ERRORS)
    setPreview(undefined)
    fetchConsoleJson<ApplyResult>(consoleConfigurationRoute.path, {
      method: 'POST',
      body: JSON.stringify(request),
    })
      .then(dryRun ? setPreview : finish, (error: FetchError) =>
        setErrors(placeErrors(error, [...nameFields, ...fields], `${what} ${name}`)),
      )
      .finally(() => setBusy(false))
  }
  const toInput = (field: FormField) => (
    <FieldInput
      key={field.key}
      field={field}
      text={draft[field.key]}
      stored={readField(stored, field.key)}
      error={errors.byField.get(field.key)}
      onChange={(text) => setDraft((old) => ({ ...old, [field.key]: text }))}
    />
  )
  const folded = fields.filter((field) => field.form.isRare && !hasOwnValue(field, stored))
  return (
    <form
      autocomplete="off"
      ref={element}
      class="object-form"
      aria-label={title}
      onInput={() => setPreview(undefined)}
      onSubmit={(event) => {
        event.preventDefault()
        send(false)
      }}
    >
      <h2>{title}</h2>
      {isDeletion && stored !== undefined && <p>{section.form.describeRow?.(stored as never)}</p>}
      {nameFields.map((field) => (
        <FieldInput
          key="name"
          field={field}
          text={name}
          error={errors.byField.get('name')}
          onChange={setName}
        />
      ))}
      {fields.filter((field) => !folded.includes(field)).map(toInput)}
      {folded.length > 0 && (
        <details>
          <summary>More options</summary>
          <div>{folded.map(toInput)}</div>
        </details>
      )}
      <div class="form-footer">
        <WarningBanner messages={errors.general} level="bad" />
        {preview && <ChangePreview result={preview} fields={fields} />}
        <div class="form-buttons">
          <button type="submit" class={isDeletion ? 'primary destructive' : 'primary'} disabled={isBusy}>
            {isDeletion ? verb : 'Save'}
          </button>
          <button type="button" disabled={isBusy} onClick={() => send(true)}>
            Preview
          </button>
          <button type="button" class="plain" onClick={onClose}>
            Cancel
          </button>
        </div>
      </div>
    </form>
  )
}

interface ChangePreviewProps {
  readonly result: ApplyResult
  readonly fields: readonly FormField[]
}

function ChangePreview({ result: { changes, warnings }, fields }: ChangePreviewProps) {
  const lines = changes.flatMap(({ action, name, fields: changed }) =>
    action === 'delete'
      ? `${name} would be removed.`
      : changed.map(({ key, before, after }) => {
          const field = fields.find((one) => one.key === key)
          const values = (action === 'add' ? [after] : [before, after]).map(
            (value) => field?.choices?.get(value ?? '') ?? value ?? 'none',
          )
          return `${field?.form.label ?? key}: ${values.join(' → ')}`
        }),
  )
  return (
    <div class="change-preview" role="status">
      <strong>{changes.length > 0 ? 'Not saved yet' : 'Nothing to change.'}</strong>
      {[...lines, ...warnings].map((line) => (
        <p key={line}>{line}</p>
      ))}
    </div>
  )
}
