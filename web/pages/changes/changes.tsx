import { useState } from 'preact/hooks'
import type { ChangeSummaryJson } from '../../../src/protocol/change-gate/change.ts'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { Age } from '../../components/age.tsx'
import { LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { RequestFailure } from '../../components/poll-status.tsx'
import { useMayOperate } from '../../lib/api.ts'
import { getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { useQuery } from '../../lib/use-query.ts'
import { ChangeReport, LEVELS, POLL_INTERVAL_MS } from './change-report.tsx'

export function ChangesPage() {
  const { search, around } = useLocation()
  const name = search.get('name')
  return (
    <section class="planned-changes">
      {name ? <ChangeReport key={name} name={name} /> : <ChangeList />}
      {around !== undefined && <p class="remarks">The selected time does not apply to this page.</p>}
    </section>
  )
}

const BEGIN_CHANGE: AdminAction = {
  title: 'Begin a change',
  description:
    'netq records the state now. To compare it after the work, run netq change end in the Terminal.',
  fields: {
    name: { label: 'Name' },
    nodes: { label: 'Nodes', hint: 'leaf01,leaf02', optional: true },
    silence: { label: 'Silence them for', hint: '30m', optional: true },
    comment: { label: 'Comment', optional: true },
  },
  toWords: ({ name = '', ...options }) => [
    'change',
    'begin',
    name,
    ...Object.entries(options)
      .filter(([, value]) => value)
      .flat(),
  ],
}

function ChangeList() {
  const [isBeginning, setBeginning] = useState(false)
  const mayOperate = useMayOperate()
  const { data, error } = useQuery<{ changes: ChangeSummaryJson[] }>(
    toRestPath('change-list'),
    POLL_INTERVAL_MS,
    false,
  )
  return (
    <>
      <div class="title">
        <h1>Planned changes</h1>
        {mayOperate && !isBeginning && (
          <button type="button" onClick={() => setBeginning(true)}>
            {BEGIN_CHANGE.title}
          </button>
        )}
      </div>
      {isBeginning && <AdminActionForm action={BEGIN_CHANGE} onClose={() => setBeginning(false)} />}
      <RequestFailure error={error} />
      {!data && !error && <LoadingIndicator />}
      {data && <WarningBanner messages={getResponseWarnings(data)} />}
      {data?.changes.length === 0 && (
        <p class="card">
          No changes are recorded. Before planned work, run <code>netq change begin NAME</code>.
        </p>
      )}
      {data && data.changes.length > 0 && (
        <ul class="change-rows" aria-label="Planned changes">
          {data.changes.map(({ name, state, nodes, comment, began, by }) => (
            <li key={name}>
              <StatusBadge level={LEVELS[state]}>{state}</StatusBadge>
              <p>
                <PageLink to={buildUrl('/changes', { name })}>{name}</PageLink> {nodes && `on ${nodes}`}
              </p>
              <p>
                {comment}{' '}
                <span class="muted">
                  began <Age time={1000 * began} />, by {by}
                </span>
              </p>
            </li>
          ))}
        </ul>
      )}
    </>
  )
}
