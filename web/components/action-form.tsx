import { useEffect, useRef, useState } from 'preact/hooks'
import { EXIT } from '../../src/model/messages/exit.ts'
import { carryOut, useNames } from '../lib/command.ts'
import { asLine } from '../lib/shell-words.ts'
import { type Grade, State } from './common.tsx'

interface Field {
  readonly label: string
  /** Until the reader types another. */
  readonly value?: string
  readonly hint?: string
  /** What it may be; or after which words of `netq` that is to be asked for. */
  readonly names?: readonly string[]
  readonly after?: readonly string[]
  /** It may stay empty. */
  readonly optional?: true
}

type Values = Readonly<Record<string, string>>

/** Something that an administrator can do: a command of `netq`, with its fields. */
export interface Action {
  /** An order: `Make 10.0.0.6 the master`. */
  readonly title: string
  /** What is to be known before; one sentence or two. */
  readonly about?: string
  readonly fields?: Readonly<Record<string, Field>>
  /** What is typed after `netq`. */
  words(values: Values): readonly string[]
  /**
   * How the command says what it would do before it does it: it is told so by this word (`dry-run`), or does
   * no more without this one (`yes`). Absent: it cannot.
   */
  readonly plans?: 'dry-run' | 'yes'
}

/** What a command says, as its `json` has it (model/messages/progress.ts). */
interface Step {
  readonly code: string
  readonly facts?: { readonly seconds?: number; readonly server?: string }
  readonly sentence: string
}

interface Run {
  /** Whether nothing is changed by it. */
  readonly isPlan: boolean
  readonly steps: readonly Step[]
  /** Undefined: it goes on. */
  readonly exit?: number
}

/** By these a plan says that nothing was done; the button below it says what does it. */
const [DRY_RUN, NOT_CONFIRMED] = ['dry-run', 'not-confirmed']

/** Whether a plan has ended with a way to carry it out. */
const isPossible = ({ steps, exit }: Run) =>
  exit === EXIT.success
    ? steps.some(({ code }) => code === DRY_RUN)
    : steps.some(({ code }) => code === NOT_CONFIRMED)

const ENDS: Readonly<Record<number, readonly [Grade, string]>> = {
  [EXIT.success]: ['good', 'Done'],
  [EXIT.negative]: ['bad', 'Not done'],
  [EXIT.indeterminate]: ['unknown', 'Not known to be done'],
  [EXIT.failed]: ['bad', 'Not done'],
}

interface ActProps {
  readonly action: Action
  readonly close: () => void
  /** Is called when it is done. */
  readonly then?: () => void
}

/** One action, from its fields over its plan to how it ended: the steps are those of the command. */
export function Act({ action, close, then }: ActProps) {
  const { title, about, fields = {}, plans } = action
  const heading = useRef<HTMLHeadingElement>(null)
  const [values, setValues] = useState<Values>(() =>
    Object.fromEntries(Object.entries(fields).map(([name, { value = '' }]) => [name, value])),
  )
  const [run, setRun] = useState<Run>()
  const words = action.words(values)
  const start = async (isPlan: boolean) => {
    setRun({ isPlan, steps: [] })
    const more = plans && isPlan === (plans === 'dry-run') ? [plans] : []
    const take = (step: Step) =>
      setRun((before) => before && { ...before, steps: withStep(before.steps, step) })
    const exit = await carryOut([...words, ...more, 'json'], stepsInto(take)).catch((refusal: Error) => {
      take({ code: 'unanswered', sentence: refusal.message })
      return EXIT.indeterminate
    })
    setRun((before) => before && { ...before, exit })
    if (exit === EXIT.success && !isPlan) then?.()
  }
  useEffect(() => {
    heading.current?.focus()
    // Nothing is to be filled in: what it would do is the first thing to know.
    if (plans && Object.keys(fields).length === 0) start(true)
  }, [])
  const isBusy = run !== undefined && run.exit === undefined
  const isPlanned = run?.isPlan === true && isPossible(run)
  const isOver = run !== undefined && !run.isPlan && !isBusy
  const next = plans && !isPlanned ? 'What would it do?' : title
  const end = run?.exit === undefined || isPlanned ? undefined : ENDS[run.exit]
  return (
    <section class="act" aria-label={title}>
      <div class="title">
        <h2 ref={heading} tabIndex={-1}>
          {title}
        </h2>
        <button type="button" class="plain" onClick={close}>
          Close
        </button>
      </div>
      {about !== undefined && <p class="quiet">{about}</p>}
      <form
        onSubmit={(event) => {
          event.preventDefault()
          start(plans !== undefined && !isPlanned)
        }}
      >
        {Object.entries(fields).map(([name, field]) => (
          <Input
            key={name}
            field={field}
            value={values[name]!}
            disabled={isBusy}
            change={(value) => {
              setValues({ ...values, [name]: value })
              setRun(undefined)
            }}
          />
        ))}
        <code>netq {asLine(words)}</code>
        {run && (
          <ol class="steps" aria-live="polite" aria-busy={isBusy}>
            {run.steps
              .filter(({ code }) => code !== DRY_RUN && code !== NOT_CONFIRMED)
              .map(({ sentence }, i) => (
                <li key={i}>{sentence}</li>
              ))}
          </ol>
        )}
        {isBusy && <p class="quiet busy">{run.isPlan ? 'Asking the servers' : 'At work'}</p>}
        {end && <State grade={end[0]}>{end[1]}</State>}
        {!isBusy && !isOver && (
          <button type="submit" class={plans === 'yes' && isPlanned ? 'primary final' : 'primary'}>
            {next}
          </button>
        )}
      </form>
    </section>
  )
}

interface InputProps {
  readonly field: Field
  readonly value: string
  readonly disabled: boolean
  readonly change: (value: string) => void
}

function Input({ field, value, disabled, change }: InputProps) {
  const { label, hint, after, optional = false } = field
  const asked = useNames(after)
  const names = field.names ?? asked
  const list = `names-${label.replaceAll(' ', '-')}`
  return (
    <label>
      {label}
      <input
        {...{ value, disabled }}
        required={!optional}
        list={names ? list : undefined}
        placeholder={hint ?? (names?.length === 0 ? 'there is none' : '')}
        autocapitalize="none"
        autocomplete="off"
        spellcheck={false}
        onInput={(event) => change(event.currentTarget.value)}
      />
      {names && (
        <datalist id={list}>
          {names.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
      )}
    </label>
  )
}

/** A step that says once more what is waited for takes the place of the one before. */
function withStep(steps: readonly Step[], step: Step): readonly Step[] {
  const last = steps.at(-1)
  const isSame = last?.code === step.code && last.facts?.server === step.facts?.server
  return isSame && step.facts?.seconds !== undefined ? [...steps.slice(0, -1), step] : [...steps, step]
}

/** Takes what a command says with `json`, a step a line; the last line has its exit status. */
function stepsInto(take: (step: Step) => void) {
  let rest = ''
  return (said: { readonly out: string } | { readonly err: string }) => {
    if ('err' in said) return take({ code: 'said', sentence: said.err })
    const lines = (rest + said.out).split('\n')
    rest = lines.pop()!
    for (const line of lines.filter(Boolean)) {
      const step = JSON.parse(line) as Partial<Step>
      if (step.sentence !== undefined) take(step as Step)
    }
  }
}
