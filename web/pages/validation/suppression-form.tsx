import { useState } from 'preact/hooks'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { buildSuppressAction, buildUnsuppressAction } from '../../../src/settings/acceptances/forms.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { useSession } from '../../lib/api.ts'
import type { ApiResponse, ApiRow } from '../../lib/api-rows.ts'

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
