import { useState } from 'preact/hooks'
import { LoadingIndicator, PageLink } from '../../components/common.tsx'
import { KeyChangeList, type KeyChangesResponse } from '../../components/key-changes.tsx'
import type { PollState } from '../../lib/api.ts'
import { buildUrl, toRangeParams, useLocation } from '../../lib/router.ts'
import { QueryProblems } from './query-problems.tsx'
import { useNodeQuery } from './use-node-query.ts'

const POLL_INTERVAL_MS = 30_000
const INITIAL_CHANGES = 5

/** Lists the key changes of a node in the day before now or the selected time. */
export function RecentChanges({ hostname }: { readonly hostname: string }) {
  const params = { hostname, ...toRangeParams('1d', useLocation().around) }
  const poll = useNodeQuery('key-changes', params, POLL_INTERVAL_MS) as PollState<KeyChangesResponse>
  const [limit, setLimit] = useState(INITIAL_CHANGES)
  const hiddenCount = (poll.data?.['key-changes'].length ?? 0) - limit
  return (
    <section class="card node-changes" aria-label="Changes in the last 24 hours">
      <div class="node-toolbar">
        <h2>
          Changes <span class="muted">last 24 hours</span>
        </h2>
        <PageLink to={buildUrl('/network/changes', params)}>All changes</PageLink>
      </div>
      <QueryProblems polls={[poll]} />
      {!poll.data && !poll.error && <LoadingIndicator />}
      {poll.data && (
        <KeyChangeList
          // Without the notes, which the page shows once each.
          state={{ data: { 'key-changes': poll.data['key-changes'] } }}
          limit={limit}
          emptyText="No changes to configuration, services, links or sessions."
        />
      )}
      {hiddenCount > 0 && (
        <button type="button" onClick={() => setLimit(Number.POSITIVE_INFINITY)}>
          Show {hiddenCount} more
        </button>
      )}
    </section>
  )
}
