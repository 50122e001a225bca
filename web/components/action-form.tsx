import { useEffect, useRef, useState } from 'preact/hooks'
import { EXIT } from '../../src/model/messages/exit.ts'
import { runConsoleCommand, useCompletions } from '../lib/command.ts'
import { joinShellWords } from '../lib/shell-words.ts'
import { StatusBadge, type StatusLevel } from './common.tsx'

interface ActionField {
  readonly label: string
  /** Initial value. */
  readonly value?: string
  readonly hint?: string
  /** Suggested values; alternatively, `completeAfter` fetches the completions that follow these CLI words. */
  readonly suggestions?: readonly string[]
  readonly completeAfter?: readonly string[]
  readonly optional?: true
}

type FieldValues = Readonly<Record<string, string>>

/** An administrative action: a `netq` command, and the form fields that supply its arguments. */
export interface AdminAction {
  /** In the imperative: `Switch over to 10.0.0.6`. */
  readonly title: string
  /** One or two sentences on the effect of the action. */
  readonly description?: string
  readonly fields?: Readonly<Record<string, ActionField>>
  /** Builds the command line, without `netq`. */
  toWords(values: FieldValues): readonly string[]
  /**
   * How to get a preview: by adding `dry-run`, or by omitting `yes`. Absent if the command has no preview.
   */
  readonly preview?: 'dry-run' | 'yes'
}

/** A progress step (model/messages/progress.ts). */
interface Step {
  readonly code: string
  readonly facts?: { readonly seconds?: number; readonly server?: string }
  readonly sentence: string
}

interface ActionRun {
  readonly isPreview: boolean
  readonly steps: readonly Step[]
  /** Undefined while the command is running. */
  readonly exit?: number
}

/** These steps only report that a preview changed nothing, so they are not displayed. */
const [DRY_RUN, NOT_CONFIRMED] = ['dry-run', 'not-confirmed']

/** Checks that a preview succeeded, so that the action can be applied. */
const isConfirmable = ({ steps, exit }: ActionRun) =>
  exit === EXIT.success
    ? steps.some(({ code }) => code === DRY_RUN)
    : steps.some(({ code }) => code === NOT_CONFIRMED)

const OUTCOME_LABELS: Readonly<Record<number, readonly [StatusLevel, string]>> = {
  [EXIT.success]: ['good', 'Done'],
  [EXIT.negative]: ['bad', 'Failed'],
  [EXIT.indeterminate]: ['unknown', 'Outcome unknown'],
  [EXIT.failed]: ['bad', 'Failed'],
}

interface ActionFormProps {
  readonly action: AdminAction
  readonly onClose: () => void
  /** Called after the action has succeeded. */
  readonly onDone?: () => void
}

/** The form for one action: its fields, an optional preview, the progress steps and the outcome. */
export function ActionForm({ action, onClose, onDone }: ActionFormProps) {
  const { title, description, fields = {}, preview } = action
  const heading = useRef<HTMLHeadingElement>(null)
  const [values, setValues] = useState<FieldValues>(() =>
    Object.fromEntries(Object.entries(fields).map(([name, { value = '' }]) => [name, value])),
  )
  const [run, setRun] = useState<ActionRun>()
  const words = action.toWords(values)
  const start = async (isPreview: boolean) => {
    setRun({ isPreview, steps: [] })
    const extraWords = preview && isPreview === (preview === 'dry-run') ? [preview] : []
    const addStep = (step: Step) =>
      setRun((previous) => previous && { ...previous, steps: appendStep(previous.steps, step) })
    const exit = await runConsoleCommand([...words, ...extraWords, 'json'], stepsInto(addStep)).catch(
      (error: Error) => {
        addStep({ code: 'unanswered', sentence: error.message })
        return EXIT.indeterminate
      },
    )
    setRun((previous) => previous && { ...previous, exit })
    if (exit === EXIT.success && !isPreview) onDone?.()
  }
  useEffect(() => {
    heading.current?.focus()
    // With no fields to fill in, start the preview immediately.
    if (preview && Object.keys(fields).length === 0) start(true)
  }, [])
  const isBusy = run !== undefined && run.exit === undefined
  const isPreviewed = run?.isPreview === true && isConfirmable(run)
  const isFinished = run !== undefined && !run.isPreview && !isBusy
  const submitLabel = preview && !isPreviewed ? 'Preview' : title
  const outcome = run?.exit === undefined || isPreviewed ? undefined : OUTCOME_LABELS[run.exit]
  return (
    <section class="act" aria-label={title}>
      <div class="title">
        <h2 ref={heading} tabIndex={-1}>
          {title}
        </h2>
        <button type="button" class="plain" onClick={onClose}>
          Close
        </button>
      </div>
      {description !== undefined && <p class="quiet">{description}</p>}
      <form
        onSubmit={(event) => {
          event.preventDefault()
          start(preview !== undefined && !isPreviewed)
        }}
      >
        {Object.entries(fields).map(([name, field]) => (
          <FieldInput
            key={name}
            field={field}
            value={values[name]!}
            disabled={isBusy}
            onChange={(value) => {
              setValues({ ...values, [name]: value })
              setRun(undefined)
            }}
          />
        ))}
        <code>netq {joinShellWords(words)}</code>
        {run && (
          <ol class="steps" aria-live="polite" aria-busy={isBusy}>
            {run.steps
              .filter(({ code }) => code !== DRY_RUN && code !== NOT_CONFIRMED)
              .map(({ sentence }, i) => (
                <li key={i}>{sentence}</li>
              ))}
          </ol>
        )}
        {isBusy && <p class="quiet busy">{run.isPreview ? 'Preparing the preview' : 'Running'}</p>}
        {outcome && <StatusBadge level={outcome[0]}>{outcome[1]}</StatusBadge>}
        {!isBusy && !isFinished && (
          <button type="submit" class={preview === 'yes' && isPreviewed ? 'primary final' : 'primary'}>
            {submitLabel}
          </button>
        )}
      </form>
    </section>
  )
}

interface FieldInputProps {
  readonly field: ActionField
  readonly value: string
  readonly disabled: boolean
  readonly onChange: (value: string) => void
}

function FieldInput({ field, value, disabled, onChange }: FieldInputProps) {
  const { label, hint, completeAfter, optional = false } = field
  const completions = useCompletions(completeAfter)
  const names = field.suggestions ?? completions
  const listId = `names-${label.replaceAll(' ', '-')}`
  return (
    <label>
      {label}
      <input
        {...{ value, disabled }}
        required={!optional}
        list={names ? listId : undefined}
        placeholder={hint ?? (names?.length === 0 ? 'none available' : '')}
        autocapitalize="none"
        autocomplete="off"
        spellcheck={false}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      {names && (
        <datalist id={listId}>
          {names.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
      )}
    </label>
  )
}

/** Appends a step. A repeated "still waiting" step replaces the previous one. */
function appendStep(steps: readonly Step[], step: Step): readonly Step[] {
  const last = steps.at(-1)
  const isSame = last?.code === step.code && last.facts?.server === step.facts?.server
  return isSame && step.facts?.seconds !== undefined ? [...steps.slice(0, -1), step] : [...steps, step]
}

/** Parses the JSON lines that a command prints into steps. */
function stepsInto(addStep: (step: Step) => void) {
  let rest = ''
  return (said: { readonly out: string } | { readonly err: string }) => {
    if ('err' in said) return addStep({ code: 'said', sentence: said.err })
    const lines = (rest + said.out).split('\n')
    rest = lines.pop()!
    for (const line of lines.filter(Boolean)) {
      const step = JSON.parse(line) as Partial<Step>
      if (step.sentence !== undefined) addStep(step as Step)
    }
  }
}
