import { LoadingIndicator, StatusBadge } from '../../components/common.tsx'
import { useLocation } from '../../lib/router.ts'
import { isOutdated } from '../alerts/alert-data.ts'
import { HEALTH_LABELS, HEALTH_LEVELS, useClusterStatus } from '../cluster/cluster-status.ts'
import { OverviewCard } from './overview-card.tsx'

const POLL_INTERVAL_MS = 5000

/** Shows the health of netq's own servers, which is no part of the network's verdict. */
export function ServersCard() {
  const { around } = useLocation()
  return (
    <OverviewCard title="Telemetry servers" to="/cluster" linkText="Details">
      {around === undefined ? (
        <ServerHealth />
      ) : (
        <p class="muted">Their health is not kept in the history.</p>
      )}
    </OverviewCard>
  )
}

function ServerHealth() {
  const poll = useClusterStatus(POLL_INTERVAL_MS, POLL_INTERVAL_MS)
  if (isOutdated(poll)) return <StatusBadge level="unknown">{HEALTH_LABELS['not known']}</StatusBadge>
  if (!poll.data) return <LoadingIndicator />
  const { state, reasons, servers, formed } = poll.data
  const master = servers.find(({ role }) => role === 'master')?.server
  const healthy = servers.filter(({ grade }) => grade === 0).length
  return (
    <>
      <StatusBadge level={HEALTH_LEVELS[state]}>{HEALTH_LABELS[state]}</StatusBadge>
      {state !== 'in order' && reasons.map((reason) => <p key={reason}>{reason}</p>)}
      <p class="overview-note">
        {formed ? `${healthy} of ${servers.length} servers ok` : 'High availability is off'}
        {master === undefined ? ', no master' : `, master ${master}`}
      </p>
    </>
  )
}
