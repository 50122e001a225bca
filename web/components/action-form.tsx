import { useEffect, useState } from 'preact/hooks'
import type {
  ActionField,
  AdminAction,
  AdminActionResult,
  AdminActionStep,
  FieldValues,
} from '../../src/protocol/console/console-api.ts'
import { runAdminAction, useCompletions } from '../lib/command-client.ts'
import { joinShellWords } from '../lib/shell-words.ts'
import { useInitialFocus } from '../lib/use-initial-focus.ts'
import { StatusBadge, type StatusLevel } from './common.tsx'

interface ActionRun {
  readonly isPreview: boolean
  readonly steps: readonly AdminActionStep[]
  /** Undefined while the command is running. */
  readonly outcome?: AdminActionResult['outcome']
}

/** A successful preview has no badge, because the submit button follows it. */
const OUTCOME_BADGES: Partial<Record<AdminActionResult['outcome'], readonly [StatusLevel, string]>> = {
  succeeded: ['good', 'Done'],
  failed: ['bad', 'Failed'],
  unknown: ['unknown', 'Outcome unknown'],
}

interface ActionFormProps {
  readonly action: AdminAction
  readonly onClose: () => void
  /** Called after the action has succeeded. */
  readonly onDone?: () => void
}

/** The form for one action: its fields, an optional preview, the progress steps and the outcome. */
export function AdminActionForm({ action, onClose, onDone }: ActionFormProps) {
  const { title, description, fields = {}, firstWords, offer, hasPreview = false, isDestructive } = action
  const heading = useInitialFocus<HTMLHeadingElement>()
  const [values, setValues] = useState<FieldValues>(() =>
    Object.fromEntries(Object.entries(fields).map(([name, { value = '' }]) => [name, value])),
  )
  const [run, setRun] = useState<ActionRun>()
  const [isOfferTaken, setOfferTaken] = useState(true)
  const words = action.toWords(values)
  const earlierCommands = [firstWords, isOfferTaken ? offer?.words : undefined].filter(
    (one) => one !== undefined,
  )
  const start = async (isPreview: boolean) => {
    setRun({ isPreview, steps: [] })
    const addStep = (step: AdminActionStep) =>
      setRun((previous) => previous && { ...previous, steps: appendStep(previous.steps, step) })
    const runCommands = async (): Promise<AdminActionResult> => {
      for (const earlier of isPreview ? [] : earlierCommands) {
        const result = await runAdminAction({ words: earlier, preview: false }, addStep)
        if (result.outcome !== 'succeeded') return result
      }
      return runAdminAction({ words, preview: isPreview }, addStep)
    }
    const { outcome } = await runCommands().catch((error: Error): AdminActionResult => {
      addStep({ code: 'unanswered', facts: {}, sentence: error.message })
      return { outcome: 'unknown' }
    })
    setRun((previous) => previous && { ...previous, outcome })
    if (outcome === 'succeeded' && !isPreview) onDone?.()
  }
  useEffect(() => {
    // With no fields to fill in, start the preview immediately.
    if (hasPreview && Object.keys(fields).length === 0) start(true)
  }, [])
  const isBusy = run !== undefined && run.outcome === undefined
  const isPreviewed = run?.outcome === 'previewed'
  const isFinished = run !== undefined && !run.isPreview && !isBusy
  const needsPreview = hasPreview && !isPreviewed
  const badge = run?.outcome && OUTCOME_BADGES[run.outcome]
  return (
    <section class="action-form" aria-label={title}>
      <div class="title">
        <h2 ref={heading} tabIndex={-1}>
          {title}
        </h2>
        <button type="button" class="plain" onClick={onClose}>
          Close
        </button>
      </div>
      {description !== undefined && <p class="muted">{description}</p>}
      <form
        onSubmit={(event) => {
          event.preventDefault()
          start(needsPreview)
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
        {offer && (
          <label class="action-offer">
            <input
              type="checkbox"
              checked={isOfferTaken}
              disabled={isBusy || isFinished}
              onChange={(event) => setOfferTaken(event.currentTarget.checked)}
            />
            {offer.label}
          </label>
        )}
        {[...earlierCommands, words].map((command, i) => (
          <code key={i}>netq {joinShellWords(command)}</code>
        ))}
        {run && (
          <ol class="steps" aria-live="polite" aria-busy={isBusy}>
            {run.steps.map(({ code, sentence }, i) => (
              <li key={i}>{code === 'install-line' ? <code>{sentence}</code> : sentence}</li>
            ))}
          </ol>
        )}
        {isBusy && <p class="muted busy">{run.isPreview ? 'Preparing the preview' : 'Running'}</p>}
        {badge && <StatusBadge level={badge[0]}>{badge[1]}</StatusBadge>}
        {!isBusy && !isFinished && (
          <button type="submit" class={isDestructive && isPreviewed ? 'primary destructive' : 'primary'}>
            {needsPreview ? 'Preview' : title}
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
        value={value}
        disabled={disabled}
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
function appendStep(steps: readonly AdminActionStep[], step: AdminActionStep): readonly AdminActionStep[] {
  const last = steps.at(-1)
  const isSame = last?.code === step.code && last.facts.server === step.facts.server
  return isSame && step.facts.seconds !== undefined ? [...steps.slice(0, -1), step] : [...steps, step]
}
