import {
  type AlertsResponse,
  isFullyEvaluated,
  isOpen,
  isOutdated,
} from '../../../src/protocol/alerts/api-alerts.ts'
import { AlertList, describeNoAlerts } from '../../components/alert-list.tsx'
import { LoadingIndicator, PageLink } from '../../components/common.tsx'
import type { PollState } from '../../lib/api.ts'
import type { TopologySummaryPoll } from '../topology/use-topology.ts'
import { UnexplainedLists } from './link-rows.tsx'
import { OverviewCard } from './overview-card.tsx'

const MAX_LISTED_ALERTS = 6

interface AlertsCardProps {
  readonly poll: PollState<AlertsResponse>
  readonly summary: TopologySummaryPoll
  readonly isPast: boolean
}

/** Lists each fault once: the open alerts, and then what none of them accounts for. */
export function AlertsCard({ poll, summary, isPast }: AlertsCardProps) {
  const { data, error } = poll
  const open = data?.alerts.filter(isOpen) ?? []
  const resolvedCount = (data?.alerts.length ?? 0) - open.length
  return (
    <OverviewCard title="Alerts" to="/alerts" linkText="All alerts">
      {!data && (error ? <p class="muted">Unknown</p> : <LoadingIndicator />)}
      {data && open.length === 0 && (
        <p class="muted">
          {describeNoAlerts(isPast, !isOutdated(poll) && isFullyEvaluated(data))}{' '}
          {resolvedCount > 0 && <PageLink to="/alerts">{resolvedCount} recently resolved</PageLink>}
        </p>
      )}
      {open.length > 0 && <AlertList label="Alerts" alerts={open.slice(0, MAX_LISTED_ALERTS)} />}
      {open.length > MAX_LISTED_ALERTS && (
        <PageLink to="/alerts">{open.length - MAX_LISTED_ALERTS} more open</PageLink>
      )}
      {summary.data && (
        <div class={summary.isStale ? 'topology-stale' : undefined}>
          <UnexplainedLists problems={summary.data.unexplained} />
        </div>
      )}
    </OverviewCard>
  )
}
