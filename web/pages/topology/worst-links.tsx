import { formatAge } from '../../../src/base/text/format/duration.ts'
import type { LossyPath, SummarizedTopology, TopologyLink } from '../../../src/query/definitions/topology.ts'
import {
  LoadingIndicator,
  PageLink,
  StatusBadge,
  StatusIcon,
  WarningBanner,
} from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { DestinationLinks, listPathDestinations, PathEnds } from './problem-list.tsx'
import {
  describeLoss,
  formatTraffic,
  LINK_STATE_LABELS,
  LINK_STATE_LEVELS,
  listCaveats,
  listDestinations,
} from './problems.ts'
import type { TopologySummaryPoll } from './use-topology.ts'

const MAX_ROWS = 5

/** Lists the worst links and lossy paths with their reasons, and fills up with the busiest links. */
export function WorstLinks({ summary }: { readonly summary: TopologySummaryPoll }) {
  const { data, error, ageMs, isStale } = summary
  if (!data) return error ? <WarningBanner messages={[error.message]} level="bad" /> : <LoadingIndicator />
  const { links, lossyPaths, counts } = data
  const toRows = (levels: readonly string[]) =>
    links
      .filter(({ state }) => levels.includes(LINK_STATE_LEVELS[state]))
      .map((link) => <LinkRow key={`${link.hostname} ${link.interface} ${link.peerHostname}`} link={link} />)
  const pathRows = lossyPaths.map((path) => <PathRow key={`${path.hostname} ${path.target}`} path={path} />)
  // One lossy link affects many paths, which must not displace it.
  const bad = toRows(['bad'])
  const others = toRows(['warning', 'unknown'])
  const pathCount = Math.max(1, MAX_ROWS - bad.length - others.length)
  const problems = [...bad, ...pathRows.slice(0, pathCount), ...others].slice(0, MAX_ROWS)
  const busiest = toRows(['good']).slice(0, MAX_ROWS - problems.length)
  const total = Object.values(counts.links).reduce((sum, count) => sum + count, 0)
  const hasMore = total - counts.links.up + counts.lossyPaths > problems.length
  return (
    <div class={`topology-worst ${isStale ? 'topology-stale' : ''}`}>
      {isStale && <StatusBadge level="unknown">Updated {formatAge(ageMs)} ago.</StatusBadge>}
      {!isStale && problems.length === 0 && <CalmVerdict topology={data} />}
      {problems.length > 0 && <ul aria-label="Worst links">{problems}</ul>}
      {hasMore && <PageLink to="/topology">All problems</PageLink>}
      {busiest.length > 0 && (
        <>
          <p class="topology-subheading">
            Busiest
            {counts.measuredLinks < counts.links.up &&
              ` of the ${counts.measuredLinks} links with statistics`}
          </p>
          <ul aria-label="Busiest links">{busiest}</ul>
        </>
      )}
      {links.length === 0 && total > 0 && data.trafficAgeSeconds !== null && (
        <p class="muted">No traffic statistics, so errors and utilization are unknown.</p>
      )}
    </div>
  )
}

function CalmVerdict({ topology }: { readonly topology: SummarizedTopology }) {
  const { up } = topology.counts.links
  const caveats = listCaveats(topology)
  if (up === 0)
    return <StatusBadge level="unknown">No links are known. They are learned from LLDP.</StatusBadge>
  const text = up === 1 ? 'The only link is up' : `All ${up} links are up`
  if (caveats.length === 0)
    return <StatusBadge level="good">{text}, and no check fails on a link.</StatusBadge>
  return (
    <StatusBadge level="unknown">
      {up} up. {caveats.join(' ')}
    </StatusBadge>
  )
}

function LinkRow({ link }: { readonly link: TopologyLink }) {
  const { state, reason, problems, utilization } = link
  const toEnd = (hostname: string, port: string) => (
    <PageLink to={buildUrl('/node', { hostname, interface: port })}>
      {hostname} {port}
    </PageLink>
  )
  return (
    <li>
      <StatusIcon level={state === 'up' ? 'unused' : LINK_STATE_LEVELS[state]} />
      <p class="topology-ends">
        {toEnd(link.hostname, link.interface)}
        {link.peerHostname !== null && <> to {toEnd(link.peerHostname, link.peerInterface!)}</>}
      </p>
      <p class="topology-figure">
        {state === 'up' ? formatTraffic(link) : LINK_STATE_LABELS[state]}
        {state === 'up' && utilization !== null && (
          <span class="topology-meter">
            <span style={{ width: `${Math.min(100, utilization)}%` }} />
          </span>
        )}
      </p>
      {state !== 'up' && (
        <p class="topology-reason">
          {reason} <DestinationLinks destinations={listDestinations(problems, state).slice(0, 2)} />
        </p>
      )}
    </li>
  )
}

function PathRow({ path }: { readonly path: LossyPath }) {
  return (
    <li>
      <StatusIcon level={path.lossPercent === 100 ? 'bad' : 'warning'} />
      <p class="topology-ends">
        <PathEnds path={path} />
      </p>
      <p class="topology-figure">{path.lossPercent}% loss</p>
      <p class="topology-reason">
        {describeLoss(path)} <DestinationLinks destinations={listPathDestinations(path)} />
      </p>
    </li>
  )
}
