import { normalizeHostname } from '../../../src/base/text/net/hostname.ts'
import { isOpen } from '../../../src/protocol/alerts/api-alerts.ts'
import { Age } from '../../components/age.tsx'
import { LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { NodeSilences } from '../../components/node-silences.tsx'
import { LiveIndicator, RequestFailure } from '../../components/poll-status.tsx'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { Advice } from '../nodes/node-facts.tsx'
import { buildNodeRows, type NodeRow } from '../nodes/node-rows.ts'
import { useNodes } from '../nodes/use-nodes.ts'
import { useTopology } from '../topology/use-topology.ts'
import { NodeDetails } from './details.tsx'
import { PastAlerts } from './past-alerts.tsx'
import { QueryProblems } from './query-problems.tsx'
import { RecentChanges } from './recent-changes.tsx'
import { NodeLinks, NodeRecords } from './records.tsx'
import { NodeStatistics } from './statistics.tsx'
import { NodeStatus } from './status.tsx'

const POLL_INTERVAL_MS = 5000

/** Shows one node: what it is, what is wrong and what changed on it, and its charts, links and sessions. */
export function NodePage() {
  const { search, around } = useLocation()
  const name = search.get('hostname') ?? ''
  if (name === '') return <WarningBanner messages={['No host selected.']} />
  return <Node key={`${name} ${around}`} name={name} />
}

/** Each section loads by itself, so that none waits for a query of the whole network. */
function Node({ name }: { readonly name: string }) {
  const { nodes, alerts, evidence } = useNodes({ hostname: name }, POLL_INTERVAL_MS)
  // The parameter is a pattern, but the page is about one host.
  const record = nodes.data?.['node-summary'].find(({ hostname }) => hostname === normalizeHostname(name))
  // A neighbor may have a name that is not a valid hostname, and so not a valid parameter.
  const isAgentless = nodes.data ? !record : nodes.error?.code === 'bad-parameter'
  const topology = useTopology(useLocation().around, isAgentless ? '' : name)
  const openAlerts = alerts.data?.alerts.filter(isOpen) ?? []
  const [node] = buildNodeRows(record ? [record] : [], openAlerts, topology.data?.nodes ?? [], evidence)
  const hostname = node?.hostname ?? name
  const isStale = evidence === 'stale'
  const isCurrent = node?.status === 'Fresh' && !isStale
  const hasReported = node !== undefined && node.status !== 'Pending'
  const title = (
    <div class="title node-title">
      <h1>{hostname}</h1>
      {node && <StatusBadge level={node.health.level}>{node.health.label}</StatusBadge>}
      {node && (isCurrent || isStale) && <LiveIndicator poll={nodes} isOutdated={isStale} />}
      <PageLink to={buildUrl('/topology', { find: hostname })}>Show in topology</PageLink>
      {hasReported && <PageLink to={buildUrl('/impact', { hostname })}>What if it fails?</PageLink>}
    </div>
  )
  if (isAgentless)
    return (
      <>
        {title}
        <NodeLinks
          hostname={name}
          topology={topology}
          agentless={
            <div class="node-summary">
              <NodeStatus hostname={name} status={undefined} />
            </div>
          }
        />
      </>
    )
  return (
    <>
      {title}
      <RequestFailure error={nodes.error} />
      {!node && !nodes.error && <LoadingIndicator />}
      {node && <NodeProblems node={node} />}
      {hasReported && (
        <>
          <NodeSilences hostname={hostname} hasShortcut />
          <QueryProblems polls={[{ data: nodes.data }]} />
          <div class="node-summary">
            <NodeDetails node={node} bundles={topology.data?.graph.bundles} />
            <div class="node-news">
              <NodeStatus hostname={hostname} status={node.status} />
              <RecentChanges hostname={hostname} />
            </div>
          </div>
          <NodeStatistics isPolled={node.device !== undefined} hostname={hostname} isCurrent={isCurrent} />
          <NodeLinks hostname={hostname} topology={topology} />
          {node.device?.notProvided.includes('lldp') && (
            <p class="muted">This device does not provide LLDP, so only its neighbors report its links.</p>
          )}
          <PastAlerts hostname={hostname} />
          <NodeRecords
            notProvided={node.device?.notProvided ?? []}
            hostname={hostname}
            isCurrent={isCurrent}
          />
        </>
      )}
    </>
  )
}

function NodeProblems({ node }: { readonly node: NodeRow }) {
  return (
    <>
      {node.problems.map((problem) => {
        const { code, level, title, reason } = problem
        return (
          <p key={code} class={level === 'hint' ? 'nodes-hint' : `warnings ${level}`}>
            {level !== 'hint' && (
              <strong>{code === 'not-current' ? <DataAge node={node} /> : `${title}.`}</strong>
            )}{' '}
            {reason} <Advice problem={problem} />{' '}
            {code === 'approval' && (
              <PageLink to={buildUrl('/nodes', { find: node.hostname })}>Review the request</PageLink>
            )}
          </p>
        )
      })}
    </>
  )
}

function DataAge({ node: { device, lastChanged } }: { readonly node: NodeRow }) {
  if (lastChanged === null)
    return <>{device ? 'This device has never been read.' : 'This node has never reported.'}</>
  return (
    <>
      {device ? 'This device was last read' : 'This node last reported'} <Age time={1000 * lastChanged} />.
      Its data below is from then, and its state since is unknown.
    </>
  )
}
