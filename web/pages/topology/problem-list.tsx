import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { DEVICE_STATE_LABELS } from '../../../src/protocol/poller/device-state.ts'
import type { LossyPath } from '../../../src/protocol/query/topology.ts'
import { HostLink, PageLink, StatusBadge } from '../../components/common.tsx'
import { ENDPOINT_LEVELS, type EndpointRow } from '../../lib/endpoints.ts'
import { buildUrl } from '../../lib/router.ts'
import type { MapNode } from './graph.ts'
import { DestinationLinks, listPathDestinations, PathEnds } from './problem-parts.tsx'
import { describeLoss, listDestinations } from './problems.ts'

/** Links a port to its charts on the node's page. */
export function PortLink({ hostname, port }: { readonly hostname: string; readonly port: string }) {
  return <PageLink to={buildUrl('/node', { hostname, interface: port })}>{port || '-'}</PageLink>
}

/** Returns the first items of a list, and a button for more of them if there are any. */
export function useGrowingList<T>(
  items: readonly T[],
  initialCount: number,
): [readonly T[], ComponentChildren] {
  const [count, setCount] = useState(initialCount)
  const button = items.length > count && (
    <button type="button" class="topology-more" onClick={() => setCount(4 * count)}>
      Show more ({items.length - count} not shown)
    </button>
  )
  return [items.slice(0, count), button]
}

const INITIAL_ROWS = 8

export function TroubledNodes({ nodes }: { readonly nodes: readonly MapNode[] }) {
  const troubled = nodes
    .filter(({ level }) => level === 'bad' || level === 'warning')
    .sort((a, b) => Number(b.level === 'bad') - Number(a.level === 'bad'))
  const [shown, moreButton] = useGrowingList(troubled, INITIAL_ROWS)
  if (shown.length === 0) return null
  return (
    <section aria-label="Node problems">
      <h2>Node problems</h2>
      <ul class="topology-list">
        {shown.map(({ hostname, level, agentStatus, deviceState, problems }) => (
          <li key={hostname}>
            <StatusBadge level={level}>
              <HostLink name={hostname} />
            </StatusBadge>
            <div>
              {agentStatus !== 'Fresh' && agentStatus && !problems.some(({ name }) => name === 'agents') && (
                <p>
                  {deviceState
                    ? `Polled device: ${DEVICE_STATE_LABELS[deviceState]}.`
                    : `The agent is ${agentStatus}.`}{' '}
                  <DestinationLinks destinations={[{ label: 'check agents', path: '/validation/agents' }]} />
                </p>
              )}
              {problems.map((problem) => (
                <p key={problem.message}>
                  {problem.message}{' '}
                  <DestinationLinks
                    destinations={[
                      ...listDestinations([problem]),
                      ...(problem.interface === null || problem.source === 'counters'
                        ? []
                        : [
                            {
                              label: problem.interface,
                              path: '/node',
                              params: { hostname, interface: problem.interface },
                            },
                          ]),
                    ]}
                  />
                </p>
              ))}
            </div>
          </li>
        ))}
      </ul>
      {moreButton}
    </section>
  )
}

/** @param omittedCount the paths that the server left out */
export function ProbeLoss({
  paths,
  omittedCount,
}: {
  readonly paths: readonly LossyPath[]
  readonly omittedCount: number
}) {
  const [shown, moreButton] = useGrowingList(paths, INITIAL_ROWS)
  if (shown.length === 0) return null
  return (
    <section aria-label="Probe loss">
      <h2>Probe loss</h2>
      <ul class="topology-list">
        {shown.map((path) => (
          <li key={`${path.hostname} ${path.target}`}>
            <StatusBadge level={path.lossPercent === 100 ? 'bad' : 'warning'}>
              <PathEnds path={path} />
            </StatusBadge>
            <p>
              {describeLoss(path)} <DestinationLinks destinations={listPathDestinations(path)} />
            </p>
          </li>
        ))}
      </ul>
      {moreButton ||
        (omittedCount > 0 && (
          <p class="topology-more">
            <PageLink to="/network/probes">{omittedCount} more pairs of nodes lose packets</PageLink>
          </p>
        ))}
    </section>
  )
}

export function EndpointList({ endpoints }: { readonly endpoints: readonly EndpointRow[] }) {
  const [shown, moreButton] = useGrowingList(endpoints, INITIAL_ROWS)
  if (shown.length === 0) return null
  return (
    <section aria-label="Endpoints without an agent">
      <h2>Endpoints without an agent</h2>
      <ul class="topology-list">
        {shown.map(({ name, address, state, attachedTo, reason }) => (
          <li key={`${address} ${attachedTo}`}>
            <StatusBadge level={ENDPOINT_LEVELS[state] ?? 'unknown'}>
              <PageLink to={buildUrl('/search', { q: address })}>{name}</PageLink>
            </StatusBadge>
            <p>
              Behind {attachedTo.join(', ')}: {state}
              {reason && `; ${reason}`}
            </p>
          </li>
        ))}
      </ul>
      {moreButton}
    </section>
  )
}
