import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { KeyChangeList, type KeyChangesResponse } from '../../components/key-changes.tsx'
import { buildUrl, resolveSelectedTime, useLocation } from '../../lib/router.ts'
import { useQuery } from '../../lib/use-query.ts'
import { OverviewCard } from './overview-card.tsx'

const POLL_INTERVAL_MS = 30_000
const HOUR_MS = 3_600_000
const MAX_LISTED = 5

/** Lists the key changes of the last hour. */
export function ChangesCard() {
  const { around } = useLocation()
  const until = around === undefined ? undefined : resolveSelectedTime(around)
  const range =
    until === undefined ? {} : { between: formatIsoSeconds(until - HOUR_MS), and: formatIsoSeconds(until) }
  const url = buildUrl(toRestPath('key-changes'), range, '')
  const state = useQuery<KeyChangesResponse>(url, POLL_INTERVAL_MS, until !== undefined)
  return (
    <OverviewCard title="Recent changes" to="/network/changes" linkText="All changes">
      <KeyChangeList
        state={state}
        limit={MAX_LISTED}
        emptyText="No changes to configuration, services, links or sessions in the last hour."
      />
    </OverviewCard>
  )
}
