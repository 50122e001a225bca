import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { type AlertsResponse, isOutdated, listDoubts } from '../../../src/protocol/alerts/api-alerts.ts'
import { describeInEffect, type InEffectCounts } from '../../../src/protocol/alerts/in-effect.ts'
import {
  type AgentsResponse,
  type CheckAllResponse,
  evaluateNetwork,
  type NetworkVerdict,
  selectCheckResults,
} from '../../../src/protocol/alerts/network-verdict.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { ApprovalNotice } from '../../components/approval-notice.tsx'
import { LoadingIndicator, PageLink, StatusIcon } from '../../components/common.tsx'
import { LiveIndicator, RequestFailure } from '../../components/poll-status.tsx'
import { type PollState, useSession } from '../../lib/api.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { useQuery } from '../../lib/use-query.ts'
import { useAlerts } from '../alerts/use-alerts.tsx'
import { useClusterStatus } from '../cluster/cluster-status.ts'
import { TopologySummary } from '../topology/topology-summary.tsx'
import { useTopologySummary } from '../topology/use-topology.ts'
import { AgentsCard } from './agents-card.tsx'
import { AlertsCard } from './alerts-card.tsx'
import { ChangesCard } from './changes-card.tsx'
import { ChecksCard } from './checks-card.tsx'
import { Coverage } from './coverage.tsx'
import { BusiestLinksCard } from './link-rows.tsx'
import { OverviewCard } from './overview-card.tsx'
import { ServersCard } from './servers-card.tsx'

const AGENTS_POLL_INTERVAL_MS = 10_000
const CLUSTER_POLL_INTERVAL_MS = 5000
const CHECKS_RETRY_INTERVAL_MS = 60_000
/** `check all` takes 14 s at 1,000 nodes and delays other history queries, so there it waits for a click. */
const MAX_AGENTS_CHECKED_UNASKED = 100
/** With these warnings, all data of this server is old. */
const STALE_STORE_CODES = ['stale', 'no-copy', 'no-writes', 'past-unknown']

/** The landing page: is the network all right, and if not, where and why. */
export function OverviewPage() {
  const { around } = useLocation()
  const isPast = around !== undefined
  const { administers } = useSession()
  const alerts = useAlerts()
  const agents = useQuery<AgentsResponse>(buildUrl(toRestPath('agents')), AGENTS_POLL_INTERVAL_MS, isPast)
  const summary = useTopologySummary(around)
  const [requestedTime, setRequestedTime] = useState<string>()
  // Counting the paths of a large network takes a core for seconds, which the map needs first.
  const hasMap = Boolean(summary.data ?? summary.error)
  const nodeCount = agents.data?.agents.length ?? 0
  const isLarge = nodeCount > MAX_AGENTS_CHECKED_UNASKED
  const runsChecks = isPast && agents.data !== undefined && (!isLarge || requestedTime === around)
  const checksUrl = runsChecks ? buildUrl(toRestPath('check-all')) : undefined
  const pastChecks = useQuery<CheckAllResponse>(checksUrl, CHECKS_RETRY_INTERVAL_MS, true)
  const cluster = useClusterStatus(CLUSTER_POLL_INTERVAL_MS, CLUSTER_POLL_INTERVAL_MS)
  const inputs = { alerts, agents, ...(isPast ? { pastChecks } : { cluster }) }
  const isCurrent = (poll: PollState<AlertsResponse | AgentsResponse>) =>
    !isOutdated(poll) &&
    (isPast || cluster.data?.state !== 'no writes') &&
    !listDoubts(poll.data).some(({ code }) => STALE_STORE_CODES.includes(code))
  const verdict = evaluateNetwork(inputs, true)
  const worstPoll = [alerts, agents].find(isOutdated) ?? alerts
  return (
    <>
      <h1 class="overview-heading">Overview</h1>
      <VerdictBanner verdict={verdict} poll={worstPoll}>
        {isCurrent(alerts) && <InEffect counts={alerts.data?.inEffect} />}
        {/* The key has the paths counted again when the verdict changes. */}
        {nodeCount > 0 && isCurrent(alerts) && (!isPast || runsChecks) && (
          <Coverage
            key={verdict.level}
            nodeCount={nodeCount}
            isPast={isPast}
            isDeferred={isLarge && !hasMap}
          />
        )}
      </VerdictBanner>
      {/* A packaged server has an agent of its own. */}
      {administers && !isPast && agents.data && nodeCount <= 1 && (
        <p class="card">
          New here? <PageLink to="/settings">Set up netq</PageLink>: add nodes, and choose where pages go.
        </p>
      )}
      <ApprovalNotice />
      <RequestFailure error={worstPoll.error} />
      <div class="overview">
        <div>
          <AlertsCard poll={alerts} summary={summary} isPast={isPast} />
          <OverviewCard title="Topology" to="/topology" linkText="Full map">
            <TopologySummary summary={summary} />
          </OverviewCard>
          <div class="overview-pair">
            <AgentsCard agents={agents.data?.agents} isCurrent={isCurrent(agents)} />
            <ServersCard poll={isPast ? undefined : cluster} />
          </div>
          <BusiestLinksCard summary={summary} />
        </div>
        <div>
          <ChangesCard />
          <ChecksCard
            alerts={alerts.data?.alerts ?? []}
            results={selectCheckResults(inputs) ?? []}
            isCurrent={isCurrent(alerts) && (isPast || alerts.data?.evaluation?.current === true)}
          >
            {isPast && isLarge && !runsChecks ? (
              <button type="button" onClick={() => setRequestedTime(around)}>
                Run the checks for this time
              </button>
            ) : runsChecks && !pastChecks.data && !pastChecks.error ? (
              <LoadingIndicator />
            ) : (
              <p class="muted">No results</p>
            )}
          </ChecksCard>
        </div>
      </div>
    </>
  )
}

function InEffect({ counts }: { readonly counts: InEffectCounts | null | undefined }) {
  const items = describeInEffect(counts)
  if (items.length === 0) return null
  return (
    <ul aria-label="In effect">
      {items.map(({ text, command }) => (
        <li key={command}>
          <PageLink to="/alerts">{text}</PageLink> <code>{command}</code>
        </li>
      ))}
    </ul>
  )
}

function VerdictBanner({
  verdict,
  poll,
  children,
}: {
  readonly children: ComponentChildren
  readonly verdict: NetworkVerdict
  readonly poll: PollState<unknown>
}) {
  const { level, headline, findings, doubts } = verdict
  return (
    <section class={`overview-verdict ${level}`} aria-label="Network status">
      <StatusIcon level={level} />
      <div>
        {/* The ages below change every second, so only the headline is announced. */}
        <h2 aria-live="polite">{headline}</h2>
        {findings.length > 0 && (
          <ul>
            {findings.map((finding, i) => (
              <li key={i}>{finding}</li>
            ))}
          </ul>
        )}
        {doubts.map((doubt, i) => (
          <p key={i}>{doubt}</p>
        ))}
        {children}
      </div>
      {!isOutdated(poll) && <LiveIndicator poll={poll} isOutdated={false} />}
    </section>
  )
}
