import { useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { useMayOperate } from '../../lib/api.ts'
import { formatAbsoluteTime } from '../../lib/time.ts'
import { useQuery } from '../../lib/use-query.ts'
import { RecordCard } from './record-card.tsx'

const POLL_INTERVAL_MS = 5000

/** A record of /api/v1/acceptances. Times are in epoch seconds. */
interface ApiAcceptance {
  readonly name: string
  readonly what: string
  readonly findings: number
  readonly editedBaseline: boolean
  readonly until: number | null
  readonly by: string
  readonly comment: string | null
}

const buildUndoAction = ({ name, what, editedBaseline }: ApiAcceptance): AdminAction => ({
  title: `Undo ${name}`,
  description: `Removes the acceptance of ${what}. ${editedBaseline ? 'What was lost is expected again. ' : ''}What still fails is notified.`,
  toWords: () => ['unaccept', name],
})

/** Lists the acceptances of every kind, and lets an operator undo one. */
export function AcceptanceList() {
  const mayOperate = useMayOperate()
  const url = toRestPath('acceptances')
  const { data, error, refresh } = useQuery<{ acceptances: ApiAcceptance[] }>(url, POLL_INTERVAL_MS, false)
  const [action, setAction] = useState<AdminAction>()
  return (
    <RecordCard title="Acceptances" count={data?.acceptances.length} error={error}>
      {action && (
        <AdminActionForm
          key={action.title}
          action={action}
          onDone={refresh}
          onClose={() => setAction(undefined)}
        />
      )}
      {!error &&
        data?.acceptances.map((acceptance) => (
          <div key={acceptance.name} class="silence silence-active">
            <AcceptanceText acceptance={acceptance} />
            {mayOperate && (
              <button
                type="button"
                title={`netq unaccept ${acceptance.name}`}
                onClick={() => setAction(buildUndoAction(acceptance))}
              >
                Undo
              </button>
            )}
          </div>
        ))}
    </RecordCard>
  )
}

function AcceptanceText({ acceptance }: { readonly acceptance: ApiAcceptance }) {
  const { name, what, findings, editedBaseline, until, by, comment } = acceptance
  const facts = [
    name,
    pluralize(findings, 'finding'),
    ...(editedBaseline ? ['edited the baseline'] : []),
    ...(until === null ? [] : [`until ${formatAbsoluteTime(1000 * until, 'utc')}`]),
  ]
  return (
    <p>
      <strong>Accepted {what}</strong>{' '}
      <span class="muted">
        ({facts.join(', ')}) by {by}
        {comment !== null && ':'}
      </span>{' '}
      {comment}
    </p>
  )
}
