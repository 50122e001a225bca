import { useState } from 'preact/hooks'
import { consoleConfigurationRoute } from '../../../src/console/definitions/routes.ts'
import {
  type ApplyRequest,
  type ApplyResult,
  type FormSchema,
  formatApplyResult,
  isSecretReference,
} from '../../../src/settings/framework/configuration.ts'
import { WarningBanner } from '../../components/common.tsx'
import { fetchConsoleJson } from '../../lib/api.ts'
import { useInitialFocus } from '../../lib/use-initial-focus.ts'
import {
  buildValue,
  type Draft,
  type FormField,
  formatValue,
  listFields,
  readField,
  selectObjectSchema,
} from './form-model.ts'

export interface ObjectEdit {
  readonly do: 'add' | 'set' | 'delete'
  readonly name: string
  readonly stored?: unknown
}

interface ObjectFormProps {
  readonly what: string
  readonly section: FormSchema
  readonly edit: ObjectEdit
  readonly onClose: (result?: ApplyResult) => void
}

const VERBS = { add: 'Add', set: 'Edit', delete: 'Delete' }

/** Adds, edits or deletes an object of any section. */
export function ObjectForm({ what, section, edit, onClose }: ObjectFormProps) {
  const heading = useInitialFocus<HTMLHeadingElement>()
  const [name, setName] = useState(edit.name)
  const schema = selectObjectSchema(section, name)
  const firstType = edit.do === 'add' && schema.oneOf?.[0]?.properties?.type?.const
  const [draft, setDraft] = useState<Draft>(firstType ? { type: firstType } : {})
  const [error, setError] = useState<string>()
  const [preview, setPreview] = useState<ApplyResult>()
  const [isBusy, setBusy] = useState(false)
  const isDeletion = edit.do === 'delete'
  const fields = isDeletion ? [] : listFields(schema, draft.type ?? String(readField(edit.stored, 'type')))
  const send = (dryRun: boolean) => {
    const request: ApplyRequest = {
      do: edit.do,
      what,
      name,
      value: buildValue(fields, draft, edit.stored),
      dryRun,
    }
    setBusy(true)
    setError(undefined)
    setPreview(undefined)
    fetchConsoleJson<ApplyResult>(consoleConfigurationRoute.path, {
      method: 'POST',
      body: JSON.stringify(request),
    })
      .then(dryRun ? setPreview : onClose, ({ message }: Error) => setError(message))
      .finally(() => setBusy(false))
  }
  const title = `${VERBS[edit.do]} ${section.title} ${edit.name}`.trim()
  const names = section.properties && { enum: Object.keys(section.properties) }
  return (
    <section class="action-form" aria-label={title}>
      <div class="title">
        <h2 ref={heading} tabIndex={-1}>
          {title}
        </h2>
        <button type="button" class="plain" onClick={() => onClose()}>
          Close
        </button>
      </div>
      <form
        onInput={() => setPreview(undefined)}
        onSubmit={(event) => {
          event.preventDefault()
          send(false)
        }}
      >
        {edit.do === 'add' && (
          <FieldInput
            field={{ key: 'name', schema: names ?? {}, isRequired: true }}
            text={name}
            onChange={setName}
          />
        )}
        {fields.map((field) => (
          <FieldInput
            key={field.key}
            field={field}
            text={draft[field.key]}
            stored={readField(edit.stored, field.key)}
            onChange={(text) => setDraft((old) => ({ ...old, [field.key]: text }))}
          />
        ))}
        <WarningBanner messages={error?.split('\n') ?? []} level="bad" />
        {preview && <pre role="status">{formatApplyResult(preview)}</pre>}
        <div class="form-buttons">
          <button type="submit" class={isDeletion ? 'primary destructive' : 'primary'} disabled={isBusy}>
            {isDeletion ? 'Delete' : 'Save'}
          </button>
          <button type="button" disabled={isBusy} onClick={() => send(true)}>
            Preview
          </button>
        </div>
      </form>
    </section>
  )
}

interface FieldInputProps {
  readonly field: FormField
  /** Undefined until the user types. */
  readonly text: string | undefined
  readonly stored?: unknown
  readonly onChange: (text: string) => void
}

function FieldInput({ field: { key, schema, isRequired }, text, stored, onChange }: FieldInputProps) {
  const id = `field-${key}`
  const isKept = text === undefined && isSecretReference(stored)
  const choices = schema.type === 'boolean' ? ['true', 'false'] : schema.enum
  const shared = {
    id,
    value: text ?? (isKept ? '' : formatValue(stored)),
    required: isRequired && !isKept,
    'aria-describedby': schema.description && `${id}-hint`,
    onInput: (event: Event) => onChange((event.currentTarget as HTMLInputElement).value),
  }
  const typed = {
    ...shared,
    placeholder: isKept ? 'unchanged' : formatValue(schema.default),
    spellcheck: false,
  }
  return (
    <div class="form-field">
      <label for={id}>
        {key || 'value'}
        {shared.required && <span aria-hidden="true"> *</span>}
      </label>
      {choices ? (
        <select {...shared}>
          {['', ...choices].map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : schema.contentMediaType ? (
        <textarea {...typed} rows={1} />
      ) : schema.writeOnly ? (
        <input {...typed} type="password" autocomplete="new-password" />
      ) : (
        <input {...typed} list={`${id}-examples`} autocomplete="off" autocapitalize="none" />
      )}
      <datalist id={`${id}-examples`}>
        {schema.examples?.map((example) => (
          <option key={example} value={example} />
        ))}
      </datalist>
      <small id={`${id}-hint`} class="muted">
        {schema.description}
      </small>
    </div>
  )
}
