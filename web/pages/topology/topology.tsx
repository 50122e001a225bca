import { useMemo } from 'preact/hooks'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import type { FullTopology } from '../../../src/protocol/query/topology.ts'
import { HostLink, LoadingIndicator, PageLink, WarningBanner } from '../../components/common.tsx'
import { LiveIndicator, RequestFailure } from '../../components/poll-status.tsx'
import { type EndpointsResponse, getEndpointsIntervalMs } from '../../lib/endpoints.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { useQuery } from '../../lib/use-query.ts'
import { Diagram, MAX_DRAWN_NODES } from './diagram.tsx'
import { addEndpoints } from './endpoint-nodes.ts'
import { FaultPicker, SelectedFault } from './fault-picker.tsx'
import { type FaultMarks, markFaults, selectFaultArea } from './fault-view.ts'
import { filterGraph, type Subgraph } from './graph.ts'
import { MAX_DRAWN_LINKS } from './layout.ts'
import { FaultLegend, Legend } from './legend.tsx'
import { isBusy } from './link-lines.tsx'
import { LinkTable } from './link-table.tsx'
import { EndpointList, ProbeLoss, TroubledNodes } from './problem-list.tsx'
import { listCaveats } from './problems.ts'
import { useTopology } from './use-topology.ts'

/** The map of a larger network is taller than the screen, and would push the problems out of sight. */
const MAX_NODES_ABOVE_PROBLEMS = 40

/**
 * Shows the topology and its problems, for the entire network or for matching hosts and their neighbors. With
 * `?alert=<id>` it marks only that fault, and of a large network it draws only what the fault concerns.
 */
export function TopologyPage() {
  const { path, search, around } = useLocation()
  const poll = useTopology(around)
  const { data, error, isStale } = poll
  const find = search.get('find') ?? ''
  const intervalMs = getEndpointsIntervalMs(data?.counts.nodes ?? 0)
  const learned = useQuery<EndpointsResponse>(
    data && buildUrl(toRestPath('endpoints')),
    intervalMs,
    around !== undefined,
  )
  const endpoints = learned.error ? undefined : learned.data?.endpoints
  const graph = useMemo(() => data && addEndpoints(data.graph, endpoints ?? []), [data, endpoints])
  const alertId = search.get('alert') ?? ''
  const faults = data?.faults ?? []
  const fault = faults.find((one) => one.alertId === alertId)
  const isNarrowed = fault !== undefined && find === '' && (graph?.nodes.size ?? 0) > MAX_NODES_ABOVE_PROBLEMS
  const subgraph = useMemo(
    () => graph && (isNarrowed ? selectFaultArea(graph, fault) : filterGraph(graph, find)),
    [graph, find, fault],
  )
  const marks = useMemo(
    () => subgraph && markFaults(fault ? [fault] : faults.filter(({ isSevere }) => isSevere), subgraph),
    [subgraph],
  )
  // Memoized, because the age changes every second and the rest does not.
  const body = useMemo(
    () =>
      marks &&
      subgraph &&
      data && <Body topology={data} subgraph={subgraph} marks={marks} find={find} alertId={fault?.alertId} />,
    [subgraph],
  )
  if (!data || !subgraph || !marks)
    return error ? <RequestFailure error={poll.error} /> : <LoadingIndicator />
  const only = subgraph.found.size === 1 ? subgraph.nodes.get([...subgraph.found][0]!) : undefined
  const hiddenCount = subgraph.nodes.size - MAX_DRAWN_NODES
  return (
    <>
      <div class="title">
        <h1>Topology</h1>
        <LiveIndicator poll={poll} isOutdated={isStale} />
      </div>
      <RequestFailure error={poll.error} />
      <WarningBanner
        messages={[
          ...(isStale ? ['The data shown is stale.'] : []),
          ...data.warnings,
          ...(learned.error ? ['The hosts without an agent could not be loaded.'] : []),
          ...(alertId !== '' && !fault
            ? [`Alert ${alertId} is not open at this time, so all faults are marked.`]
            : []),
          ...(hiddenCount > 0 ? [`${hiddenCount} nodes are not shown. Search for a host to find it.`] : []),
        ]}
      />
      {fault && <SelectedFault fault={fault} />}
      <div class="topology-tools">
        <input
          type="search"
          aria-label="Find a host and its neighbors"
          placeholder="Find a host, address or label"
          value={find}
          onInput={(event) =>
            navigate(buildUrl(path, { find: event.currentTarget.value, alert: alertId }), false)
          }
        />
        <FaultPicker faults={faults} selected={fault} />
        <LinkCounts bundles={subgraph.bundles} />
        <FaultLegend
          hasRole={(role) => [...marks.roles.values()].includes(role)}
          hasLostPaths={marks.lostPaths.length > 0}
        />
        {listCaveats(data).map((caveat) => (
          <span key={caveat} class="topology-caveat">
            {caveat}
          </span>
        ))}
        {subgraph.bundles.length > MAX_DRAWN_LINKS && (
          <span class="muted">Point at a node to show its healthy links.</span>
        )}
        {only && !only.isLearned && (
          <span>
            Node details: <HostLink name={only.hostname} />
          </span>
        )}
        {(find !== '' || isNarrowed) && <PageLink to={path}>All nodes</PageLink>}
      </div>
      {body}
    </>
  )
}

function LinkCounts({ bundles }: Pick<Subgraph, 'bundles'>) {
  return useMemo(() => {
    const links = bundles.flatMap((bundle) => (bundle.isLearned ? [] : bundle.links))
    const counts = [...Map.groupBy(links, ({ state }) => state)].map(([state, { length }]) => [state, length])
    return <Legend counts={Object.fromEntries(counts)} busyCount={links.filter(isBusy).length} />
  }, [bundles])
}

interface BodyProps {
  readonly topology: FullTopology
  readonly subgraph: Subgraph
  readonly marks: FaultMarks
  readonly find: string
  /** That of the selected fault. */
  readonly alertId: string | undefined
}

function Body({ topology: { counts, lossyPaths }, subgraph, marks, find, alertId }: BodyProps) {
  const { nodes, bundles, found } = subgraph
  if (nodes.size === 0)
    return <p class="muted">{counts.nodes === 0 ? 'No agent has reported yet.' : 'No matching hosts.'}</p>
  const isFiltered = found.size > 0
  const isFound = (name: string | null) => (isFiltered ? found : nodes).has(name ?? '')
  const sections = [
    <LinkTable
      key="links"
      title={isFiltered ? 'Links' : 'Link problems'}
      bundles={bundles.filter(({ isLearned }) => !isLearned)}
      problemsOnly={!isFiltered}
    />,
    <TroubledNodes
      key="nodes"
      nodes={[...nodes.values()].filter(({ agentStatus, endpoints }) => agentStatus || !endpoints)}
    />,
    <EndpointList
      key="endpoints"
      endpoints={[...nodes.values()].flatMap(({ hostname, endpoints = [] }) =>
        endpoints.filter(
          ({ state }) => found.has(hostname) || ['lost', 'partly lost', 'unknown'].includes(state),
        ),
      )}
    />,
    <ProbeLoss
      key="loss"
      paths={lossyPaths.filter(({ hostname, peerHostname }) => isFound(hostname) || isFound(peerHostname))}
      omittedCount={counts.lossyPaths - lossyPaths.length}
    />,
  ]
  const diagram = <Diagram key="map" {...subgraph} marks={marks} subject={`${find} ${alertId}`} />
  return (
    <>
      {isFiltered || alertId !== undefined || nodes.size <= MAX_NODES_ABOVE_PROBLEMS
        ? [diagram, ...sections]
        : [...sections, diagram]}
    </>
  )
}
