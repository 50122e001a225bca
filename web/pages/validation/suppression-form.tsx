import { useState } from 'preact/hooks'
import { type AdminAction, AdminActionForm } from '../../components/action-form.tsx'
import { useSession } from '../../lib/api.ts'
import type { ApiResponse, ApiRow } from '../../lib/api-rows.ts'

const CONFIG_TS = ['config', 'ts'] as const

const toDefaultName = (check: string, host: string) =>
  `${check}-${host === '' ? 'all' : host}`.replaceAll(/[^\w.-]/g, '_').slice(0, 64)

const optionalWords = (word: string, value = '') => (value === '' ? [] : [word, value])

function buildSuppressAction(check: string, hosts: readonly string[]): AdminAction {
  return {
    title: 'Suppress failures',
    description:
      'Matching failures are listed as suppressed and not counted. If no duration is set, they stay suppressed until they change.',
    fields: {
      host: {
        label: 'Host',
        value: hosts.length === 1 ? hosts[0]! : '',
        hint: 'all',
        suggestions: hosts,
        optional: true,
      },
      about: { label: 'Failing object', hint: "all, or swp51, 'spine*'", optional: true },
      span: { label: 'Duration', value: '2h', hint: 'until it changes', optional: true },
      name: {
        label: 'Name',
        hint: toDefaultName(check, hosts.length === 1 ? hosts[0]! : ''),
        optional: true,
      },
    },
    toWords: ({ host = '', about, span, name }) => [
      ...[...CONFIG_TS, 'add', 'suppression', name || toDefaultName(check, host), 'check', check],
      ...[
        ...optionalWords('hostname', host),
        ...optionalWords('about', about),
        ...optionalWords('for', span),
      ],
    ],
  }
}

function buildUnsuppressAction(names: readonly string[]): AdminAction {
  return {
    title: 'Remove a suppression',
    fields: { name: { label: 'Suppression', value: names[0]!, suggestions: names } },
    toWords: ({ name = '' }) => [...CONFIG_TS, 'del', 'suppression', name],
  }
}

/** Lists the distinct non-empty values of a field. */
const listDistinct = (rows: unknown, field: string) => [
  ...new Set(((rows ?? []) as readonly ApiRow[]).map((row) => String(row[field] ?? '')).filter(Boolean)),
]

interface SuppressionFormProps {
  readonly check: string
  readonly response: ApiResponse
  /** Called after a change, so that the check can be rerun. */
  readonly onChange: () => void
}

/** Lets administrators add or remove suppressions for a check. */
export function SuppressionForm({ check, response, onChange }: SuppressionFormProps) {
  const { administers } = useSession()
  const [action, setAction] = useState<AdminAction>()
  if (!administers) return null
  if (action)
    return (
      <AdminActionForm
        key={action.title}
        action={action}
        onDone={onChange}
        onClose={() => setAction(undefined)}
      />
    )
  const hosts = listDistinct(response.failedNodes, 'hostname')
  const names = listDistinct(response.suppressedNodes, 'suppressedBy')
  const actions = [
    ...(hosts.length > 0 ? [buildSuppressAction(check, hosts)] : []),
    ...(names.length > 0 ? [buildUnsuppressAction(names)] : []),
  ]
  return (
    <div class="tools">
      {actions.map((item) => (
        <button key={item.title} type="button" onClick={() => setAction(item)}>
          {item.title}
        </button>
      ))}
    </div>
  )
}
