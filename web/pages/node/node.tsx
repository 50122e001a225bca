import { normalizeHostname } from '../../../src/base/text/net/hostname.ts'
import { isOutdated } from '../../../src/detect/definitions/alerts/api-alerts.ts'
import { Age } from '../../components/age.tsx'
import { LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { NodeSilences } from '../../components/node-silences.tsx'
import { LiveIndicator, RequestFailure } from '../../components/poll-status.tsx'
import { type ApiRow, getResponseRows } from '../../lib/api-rows.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { formatDeviceBadge, getDevice } from './device.tsx'
import { PastAlerts } from './past-alerts.tsx'
import { QueryProblems } from './query-problems.tsx'
import { NodeLinks, NodeRecords } from './records.tsx'
import { NodeStatistics } from './statistics.tsx'
import { NodeStatus, SystemInformation } from './status.tsx'
import { useNodeQuery } from './use-node-query.ts'

const AGENT_INTERVAL_MS = 5000

/** Shows one node: what is wrong on it, its charts, links and sessions, and recent events and changes. */
export function NodePage() {
  const { search, around } = useLocation()
  const name = search.get('hostname') ?? ''
  if (name === '') return <WarningBanner messages={['No host selected.']} />
  return <Node key={`${name} ${around}`} name={name} />
}

/** Each section loads by itself, so that none waits for a query of the whole network. */
function Node({ name }: { readonly name: string }) {
  const agents = useNodeQuery('agents', { hostname: name }, AGENT_INTERVAL_MS)
  // The parameter is a pattern, but the page is about one host.
  const agent =
    agents.data &&
    getResponseRows(agents.data, 'agents').find((row) => row.hostname === normalizeHostname(name))
  const hostname = agent ? String(agent.hostname) : name
  const isLost = isOutdated(agents)
  const device = agent && getDevice(agent)
  const title = (
    <div class="title node-title">
      <h1>{hostname}</h1>
      {agent && <AgentBadge agent={agent} isLost={isLost} />}
      {agent && (agent.status === 'Fresh' || isLost) && <LiveIndicator poll={agents} isOutdated={isLost} />}
      <PageLink to={buildUrl('/topology', { find: hostname })}>Show in topology</PageLink>
      {agent && <PageLink to={buildUrl('/impact', { hostname })}>What if it fails?</PageLink>}
    </div>
  )
  // A neighbor may have a name that is not a valid hostname.
  const isAgentless = agents.data ? !agent : agents.error?.code === 'bad-parameter'
  if (isAgentless)
    return (
      <>
        {title}
        <NodeLinks
          hostname={name}
          agentless={
            <div class="node-summary">
              <NodeStatus hostname={name} agent={undefined} />
            </div>
          }
        />
      </>
    )
  return (
    <>
      {title}
      <RequestFailure error={agents.error} />
      {!agent && !agents.error && <LoadingIndicator />}
      {agent && (
        <>
          <SilenceNotice agent={agent} />
          <NodeSilences hostname={hostname} />
          <QueryProblems polls={[{ data: agents.data }]} />
          <div class="node-summary">
            <NodeStatus hostname={hostname} agent={agent} />
            <SystemInformation hostname={hostname} agent={agent} />
          </div>
          <NodeStatistics
            isPolled={device !== undefined}
            hostname={hostname}
            isCurrent={agent.status === 'Fresh' && !isLost}
          />
          <NodeLinks hostname={hostname} />
          {device?.notProvided.includes('lldp') && (
            <p class="muted">This device does not provide LLDP, so only its neighbors report its links.</p>
          )}
          <PastAlerts hostname={hostname} />
          <NodeRecords
            notProvided={device?.notProvided ?? []}
            hostname={hostname}
            isCurrent={agent.status === 'Fresh' && !isLost}
          />
        </>
      )}
    </>
  )
}

function AgentBadge({ agent, isLost }: { readonly agent: ApiRow; readonly isLost: boolean }) {
  const status = isLost ? 'unknown' : String(agent.status)
  const device = getDevice(agent)
  const level = ({ Fresh: 'good', Waiting: 'warning', Rotten: 'bad' } as const)[status] ?? 'unknown'
  const label = device && formatDeviceBadge(isLost ? { ...device, state: 'unknown' } : device)
  return <StatusBadge level={level}>{label ?? `Agent ${status.toLowerCase()}`}</StatusBadge>
}

function SilenceNotice({ agent }: { readonly agent: ApiRow }) {
  const { status, reason, lastChanged } = agent
  if (status === 'Fresh') return null
  const style = `warnings ${status === 'Rotten' ? 'bad' : 'warning'}`
  if (getDevice(agent))
    return (
      <p class={style}>
        <strong>
          {lastChanged === null
            ? 'This device has never been read.'
            : 'The data below is from the last successful poll, and the state since is unknown.'}
        </strong>{' '}
        Status: {String(reason)}.
      </p>
    )
  return (
    <p class={style}>
      <strong>
        This node last reported <Age time={1000 * Number(lastChanged)} />.
      </strong>{' '}
      Its data below is from then, and its state since is unknown. Agent: {String(reason)}.
    </p>
  )
}
