import type { LossyPath, TopologyLink, UnexplainedProblems } from '../../../src/protocol/query/topology.ts'
import { PageLink, StatusIcon } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { DestinationLinks, listPathDestinations, PathEnds } from '../topology/problem-parts.tsx'
import {
  describeLoss,
  formatTraffic,
  LINK_STATE_LABELS,
  LINK_STATE_LEVELS,
  listDestinations,
} from '../topology/problems.ts'
import type { TopologySummaryPoll } from '../topology/use-topology.ts'
import { OverviewCard } from './overview-card.tsx'

const toKey = ({ hostname, interface: port, peerHostname }: TopologyLink) =>
  `${hostname} ${port} ${peerHostname}`

/** Lists the link problems and the probe loss that no open alert accounts for. */
export function UnexplainedLists({ problems }: { readonly problems: UnexplainedProblems }) {
  const { links, linkCount, lossyPaths, lossyPathCount } = problems
  const sections = [
    [
      'Link problems without an alert',
      linkCount,
      links.map((link) => <LinkRow key={toKey(link)} link={link} />),
    ],
    [
      'Probe loss without an alert',
      lossyPathCount,
      lossyPaths.map((path) => <PathRow key={`${path.hostname} ${path.target}`} path={path} />),
    ],
  ] as const
  return sections
    .filter(([, count]) => count > 0)
    .map(([title, count, rows]) => (
      <div key={title} class="overview-links">
        <h3>{title}</h3>
        <ul aria-label={title}>{rows}</ul>
        {count > rows.length && <PageLink to="/topology">{count - rows.length} more</PageLink>}
      </div>
    ))
}

/** The summary lists links with problems first, so with many of those it has no busy ones. */
export function BusiestLinksCard({ summary: { data, isStale } }: { readonly summary: TopologySummaryPoll }) {
  if (!data || isStale) return null
  const { counts, links, trafficAgeSeconds } = data
  const busiest = links.filter(({ state }) => state === 'up')
  const lacksStatistics = counts.links.up > 0 && counts.measuredLinks === 0 && trafficAgeSeconds !== null
  if (busiest.length === 0 && !lacksStatistics) return null
  return (
    <OverviewCard title="Busiest links" to="/topology" linkText="All links">
      {busiest.length === 0 ? (
        <p class="muted">No traffic statistics, so errors and utilization are unknown.</p>
      ) : (
        <ul class="overview-links" aria-label="Busiest links">
          {busiest.map((link) => (
            <li key={toKey(link)}>
              <LinkEnds link={link} />
              <span class="muted">{formatTraffic(link)}</span>
            </li>
          ))}
        </ul>
      )}
      {busiest.length > 0 && counts.measuredLinks < counts.links.up && (
        <p class="overview-note">
          Only {counts.measuredLinks} of {counts.links.up} links have statistics.
        </p>
      )}
    </OverviewCard>
  )
}

function LinkEnds({ link }: { readonly link: TopologyLink }) {
  const toEnd = (hostname: string, port: string) => (
    <PageLink to={buildUrl('/node', { hostname, interface: port })}>
      {hostname} {port}
    </PageLink>
  )
  return (
    <p>
      {toEnd(link.hostname, link.interface)}
      {link.peerHostname !== null && <> to {toEnd(link.peerHostname, link.peerInterface!)}</>}
    </p>
  )
}

function LinkRow({ link }: { readonly link: TopologyLink }) {
  const { state, reason, problems } = link
  return (
    <li>
      <StatusIcon level={LINK_STATE_LEVELS[state]} />
      <LinkEnds link={link} />
      <span class="muted">{LINK_STATE_LABELS[state]}</span>
      <p class="overview-reason">
        {reason} <DestinationLinks destinations={listDestinations(problems, state).slice(0, 2)} />
      </p>
    </li>
  )
}

function PathRow({ path }: { readonly path: LossyPath }) {
  return (
    <li>
      <StatusIcon level={path.lossPercent === 100 ? 'bad' : 'warning'} />
      <p>
        <PathEnds path={path} />
      </p>
      <span class="muted">{path.lossPercent}% loss</span>
      <p class="overview-reason">
        {describeLoss(path)} <DestinationLinks destinations={listPathDestinations(path)} />
      </p>
    </li>
  )
}
