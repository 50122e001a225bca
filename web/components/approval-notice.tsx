import { pluralize } from '../../src/base/text/format/plurals-and-periods.ts'
import { toRestPath } from '../../src/protocol/query/routes.ts'
import { useLocation } from '../lib/router.ts'
import { useQuery } from '../lib/use-query.ts'
import { PageLink } from './common.tsx'

/** A pending agent retries this often. */
const POLL_INTERVAL_MS = 10_000

/** Leads to the nodes that wait for approval, if any do. The history has no requests. */
export function ApprovalNotice() {
  const { around } = useLocation()
  const url = around === undefined ? `${toRestPath('node-summary')}?pending=true&count=true` : undefined
  const { data, error } = useQuery<{ count: number }>(url, POLL_INTERVAL_MS, false)
  if (error || !data?.count) return null
  return (
    <p class="warnings">
      <PageLink to="/nodes">{pluralize(data.count, 'node waits', 'nodes wait')} for approval</PageLink>
    </p>
  )
}
