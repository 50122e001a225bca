import { useState } from 'preact/hooks'
import { isFullyEvaluated, isOpen, isOutdated, listDoubts } from '../../../src/protocol/alerts/api-alerts.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { Age } from '../../components/age.tsx'
import { AlertList, describeNoAlerts } from '../../components/alert-list.tsx'
import { LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { useFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseRows, getResponseWarnings } from '../../lib/api-rows.ts'
import { toDisplayName } from '../../lib/query-catalog.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { getServerTime } from '../../lib/server-clock.ts'
import { useReferenceTime } from '../../lib/time.ts'
import { useAlerts } from '../alerts/use-alerts.tsx'
import { groupAlertsByHost } from '../nodes/node-health.ts'

const INITIAL_ALERTS = 4
/** `check all` reads the whole network even for one host, and holds up other queries: 14 s at 1,000 nodes. */
const MAX_AUTO_CHECKED_NODES = 100
/** An older result is no longer green. */
const MAX_CHECK_AGE_MS = 60_000

interface StatusProps {
  readonly hostname: string
  /** Undefined for a node that only its neighbors report. */
  readonly status: string | undefined
}

/** Shows what is wrong on a node: its open alerts, and the checks that fail or are incomplete. */
export function NodeStatus({ hostname, status }: StatusProps) {
  const { around } = useLocation()
  const poll = useAlerts()
  const [isExpanded, setExpanded] = useState(false)
  const alerts = groupAlertsByHost(poll.data?.alerts.filter(isOpen) ?? []).get(hostname) ?? []
  const shown = isExpanded ? alerts : alerts.slice(0, INITIAL_ALERTS)
  const isCertain = poll.data !== undefined && !isOutdated(poll) && isFullyEvaluated(poll.data)
  const revision = [status, ...alerts.map(({ id }) => id)].join()
  return (
    <section class="card node-problems" aria-label="Problems">
      <h2>Alerts</h2>
      <WarningBanner messages={poll.error ? [poll.error.message] : []} level="bad" />
      <WarningBanner messages={getResponseWarnings({ notes: listDoubts(poll.data) })} />
      {!poll.data && !poll.error && <LoadingIndicator />}
      {poll.data && alerts.length === 0 && (
        <p class="muted">{describeNoAlerts(around !== undefined, isCertain)}</p>
      )}
      {alerts.length > 0 && <AlertList label="Alerts" alerts={shown} />}
      {shown.length < alerts.length && (
        <button type="button" onClick={() => setExpanded(true)}>
          Show {alerts.length - shown.length} more
        </button>
      )}
      {status && (poll.data ?? poll.error) && <NodeChecks key={revision} hostname={hostname} />}
    </section>
  )
}

/** Runs the checks once, and on request. In a large network it only offers to. */
function NodeChecks({ hostname }: Pick<StatusProps, 'hostname'>) {
  const [requestCount, setRequestCount] = useState(0)
  const agents = useFetch<{ count: number }>(buildUrl(toRestPath('agents'), { count: 'true' }))
  const isSmall = agents.data !== undefined && agents.data.count <= MAX_AUTO_CHECKED_NODES
  return (
    <section class="node-checks" aria-label="Checks">
      <h3>Checks</h3>
      {isSmall || requestCount > 0 ? (
        <CheckResults
          key={requestCount}
          hostname={hostname}
          onRepeat={() => setRequestCount(requestCount + 1)}
        />
      ) : (
        !agents.loading && (
          <button type="button" onClick={() => setRequestCount(1)}>
            Run all checks on this node
          </button>
        )
      )}
    </section>
  )
}

function CheckResults({
  hostname,
  onRepeat,
}: Pick<StatusProps, 'hostname'> & { readonly onRepeat: () => void }) {
  const { around } = useLocation()
  const [startedAt] = useState(getServerTime)
  const isRecent = useReferenceTime() - startedAt < MAX_CHECK_AGE_MS
  const { data, error } = useFetch<ApiResponse>(buildUrl(toRestPath('check-all'), { hostname }))
  if (!data && !error) return <LoadingIndicator />
  const results = data ? getResponseRows(data, 'checks') : []
  const failed = results.filter(({ verdict }) => verdict === 'failed')
  const incomplete = results
    .filter(({ unknown }) => Number(unknown) > 0)
    .map(({ check }) => toDisplayName(String(check)))
  return (
    <>
      {error && <StatusBadge level="unknown">{error.message}</StatusBadge>}
      {data && failed.length + incomplete.length === 0 && (
        <StatusBadge level={isRecent ? 'good' : 'unused'}>No failed checks</StatusBadge>
      )}
      {failed.map(({ check, failed: count }) => (
        <PageLink key={check} to={`/validation/${check}`}>
          <StatusBadge level="bad">
            {toDisplayName(String(check))}: {String(count)} failed
          </StatusBadge>
        </PageLink>
      ))}
      {incomplete.length > 0 && (
        <StatusBadge level="unknown">Incomplete results: {incomplete.join(', ')}</StatusBadge>
      )}
      {around === undefined && (
        <span class="muted node-checked">
          <Age time={startedAt} />
          <button type="button" onClick={onRepeat}>
            Run again
          </button>
        </span>
      )}
    </>
  )
}
