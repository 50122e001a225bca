import { isOutdated, type Polled } from '../../../src/protocol/alerts/api-alerts.ts'
import type { ConsoleClusterStatus } from '../../../src/protocol/console/console-api.ts'
import { LoadingIndicator, StatusBadge } from '../../components/common.tsx'
import { HEALTH_LABELS, HEALTH_LEVELS } from '../cluster/cluster-status.ts'
import { OverviewCard } from './overview-card.tsx'

/** Shows the health of netq's own servers. `poll` is undefined for an earlier time. */
export function ServersCard({ poll }: { readonly poll: Polled<ConsoleClusterStatus> | undefined }) {
  return (
    <OverviewCard title="Telemetry servers" to="/cluster" linkText="Details">
      {poll ? <ServerHealth poll={poll} /> : <p class="muted">Their health is not kept in the history.</p>}
    </OverviewCard>
  )
}

function ServerHealth({ poll }: { readonly poll: Polled<ConsoleClusterStatus> }) {
  if (isOutdated(poll)) return <StatusBadge level="unknown">{HEALTH_LABELS['not known']}</StatusBadge>
  if (!poll.data) return <LoadingIndicator />
  const { state, reasons, channelProblems = [], servers, formed } = poll.data
  const master = servers.find(({ role }) => role === 'master')?.server
  const healthy = servers.filter(({ grade }) => grade === 0).length
  const isInOrder = state === 'in order'
  return (
    <>
      {isInOrder && channelProblems.length > 0 ? (
        <StatusBadge level="bad">A channel gets no notifications</StatusBadge>
      ) : (
        <StatusBadge level={HEALTH_LEVELS[state]}>{HEALTH_LABELS[state]}</StatusBadge>
      )}
      {(isInOrder ? channelProblems : reasons).map((reason) => (
        <p key={reason}>{reason}</p>
      ))}
      <p class="overview-note">
        {formed ? `${healthy} of ${servers.length} servers ok` : 'High availability is off'}
        {master === undefined ? ', no master' : `, master ${master}`}
      </p>
    </>
  )
}
