import { useState } from 'preact/hooks'
import { Act, type Action } from '../../components/action-form.tsx'
import type { Answer, Row } from '../../lib/rows.ts'
import { useSession } from '../../lib/session.ts'

const TS = ['config', 'ts'] as const

/** A name that a suppression may have; an operator may choose a better one. */
const nameFor = (check: string, host: string) =>
  `${check}-${host === '' ? 'all' : host}`.replaceAll(/[^\w.-]/g, '_').slice(0, 64)

const given = (word: string, value = '') => (value === '' ? [] : [word, value])

function suppress(check: string, hosts: readonly string[]): Action {
  return {
    title: 'Suppress failures',
    about: 'The check does not count them until then, or, without a time, until they change. It says so.',
    fields: {
      host: {
        label: 'Host',
        value: hosts.length === 1 ? hosts[0]! : '',
        hint: 'all',
        names: hosts,
        optional: true,
      },
      about: { label: 'What fails there', hint: "all, or swp51, 'spine*'", optional: true },
      span: { label: 'For', value: '2h', hint: 'until it changes', optional: true },
      name: { label: 'Called', hint: nameFor(check, hosts.length === 1 ? hosts[0]! : ''), optional: true },
    },
    words: ({ host = '', about, span, name }) => [
      ...[...TS, 'add', 'suppression', name || nameFor(check, host), 'check', check],
      ...[...given('hostname', host), ...given('about', about), ...given('for', span)],
    ],
  }
}

function countAgain(names: readonly string[]): Action {
  return {
    title: 'Count suppressed failures again',
    fields: { name: { label: 'Suppression', value: names[0]!, names } },
    words: ({ name = '' }) => [...TS, 'del', 'suppression', name],
  }
}

/** The different texts that rows have in a field. */
const textsOf = (rows: unknown, field: string) => [
  ...new Set(((rows ?? []) as readonly Row[]).map((row) => String(row[field] ?? '')).filter(Boolean)),
]

interface SuppressProps {
  readonly check: string
  readonly answer: Answer
  /** Is called when the check has to be looked at again. */
  readonly then: () => void
}

/** Has a check not count failures that are known, or count them again. */
export function Suppress({ check, answer, then }: SuppressProps) {
  const { administers } = useSession()
  const [action, setAction] = useState<Action>()
  if (!administers) return null
  if (action) return <Act key={action.title} {...{ action, then }} close={() => setAction(undefined)} />
  const [hosts, names] = [
    textsOf(answer.failedNodes, 'hostname'),
    textsOf(answer.suppressedNodes, 'suppressedBy'),
  ]
  const actions = [
    ...(hosts.length > 0 ? [suppress(check, hosts)] : []),
    ...(names.length > 0 ? [countAgain(names)] : []),
  ]
  return (
    <div class="tools">
      {actions.map((one) => (
        <button key={one.title} type="button" onClick={() => setAction(one)}>
          {one.title}
        </button>
      ))}
    </div>
  )
}
