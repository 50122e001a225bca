import { useMemo, useRef } from 'preact/hooks'
import { formatAge } from '../../../src/text/format/duration.ts'
import {
  HostLink,
  LoadingIndicator,
  PageLink,
  StatusIcon,
  type StatusLevel,
  WarningBanner,
} from '../../components/common.tsx'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { useElementWidth } from '../../lib/use-width.ts'
import type { CableBundle, CableState, TopologyGraph, TopologyNode } from './graph.ts'
import { layOutTopology, MAX_DRAWN_LINKS, NODE_HEIGHT_PX, type TopologyLayout } from './layout.ts'
import { CABLE_STATE_LABELS, CABLE_STATE_LEVELS, LinkTable } from './link-table.tsx'
import { inferTiers } from './tiers.ts'
import { useTopology } from './use-topology.ts'

const STALE_AFTER_MS = 30_000
/** More nodes would be unreadable and slow to render. */
const MAX_DRAWN_NODES = 1500

/**
 * Shows the topology and its link problems, for the entire network or for matching hosts and their neighbors.
 */
export function TopologyPage() {
  const { path, search, around } = useLocation()
  const { data, error, ageMs } = useTopology(around)
  const find = search.get('find') ?? ''
  const subgraph = useMemo(() => data && filterGraph(data.graph, find), [data, find])
  // Memoized, because the age changes every second and the diagram does not.
  const diagram = useMemo(() => subgraph && data && <Diagram {...subgraph} all={data.graph} />, [subgraph])
  if (!data || !subgraph)
    return error ? <WarningBanner messages={[error.message]} level="bad" /> : <LoadingIndicator />
  const isStale = ageMs > STALE_AFTER_MS && around === undefined
  const { truncatedHosts, nodes } = data.graph
  const hiddenCount = subgraph.nodes.size - MAX_DRAWN_NODES
  return (
    <>
      <div class="title">
        <h1>Topology</h1>
        <span class={isStale || around !== undefined ? 'live off' : 'live'}>
          {around !== undefined ? 'historical' : isStale ? `updated ${formatAge(ageMs)} ago` : 'live'}
        </span>
      </div>
      {error && <WarningBanner messages={[`${error.message} The data shown is stale.`]} level="bad" />}
      <WarningBanner
        messages={[
          ...data.warnings,
          ...truncatedHosts.map((name) => `${name} reports too many neighbors; some are not shown.`),
          ...(hiddenCount > 0 ? [`${hiddenCount} nodes are not shown. Search for a host to find it.`] : []),
        ]}
      />
      <div class="tools">
        <input
          type="search"
          aria-label="Find a host and its neighbors"
          placeholder="Find a host"
          value={find}
          onInput={(event) => navigate(buildUrl(path, { find: event.currentTarget.value }), false)}
        />
        <Legend bundles={subgraph.bundles} />
        {find !== '' && <PageLink to={path}>All nodes</PageLink>}
        {subgraph.bundles.length > MAX_DRAWN_LINKS && (
          <span class="muted">Select a node to show its healthy links.</span>
        )}
      </div>
      {find === '' && <LinkTable title="Link problems" bundles={subgraph.bundles} problemsOnly />}
      {nodes.size === 0 ? (
        <p class="muted">No agent has reported yet.</p>
      ) : subgraph.nodes.size === 0 ? (
        <p class="muted">No matching hosts.</p>
      ) : (
        diagram
      )}
      {subgraph.found.size === 1 && (
        <p>
          Node details: <HostLink name={[...subgraph.found][0]!} />
        </p>
      )}
      {find !== '' && <LinkTable title="Links" bundles={subgraph.bundles} />}
    </>
  )
}

interface Subgraph extends Pick<TopologyGraph, 'nodes' | 'bundles'> {
  /** Hosts that match the search; empty if there is no search. */
  readonly found: ReadonlySet<string>
}

/** Selects the hosts that match the search, and their neighbors. An exact name selects only that host. */
function filterGraph({ nodes, bundles }: TopologyGraph, find: string): Subgraph {
  const needle = find.trim().toLowerCase()
  if (needle === '') return { nodes, bundles, found: new Set() }
  const found = new Set(
    nodes.has(needle) ? [needle] : [...nodes.keys()].filter((name) => name.includes(needle)),
  )
  const incident = bundles.filter(({ hosts }) => hosts.some((name) => found.has(name)))
  const visible = new Set([...found, ...incident.flatMap(({ hosts }) => hosts)])
  return { nodes: new Map([...nodes].filter(([name]) => visible.has(name))), bundles: incident, found }
}

/** Shows the line style and link count of each state. */
function Legend({ bundles }: Pick<Subgraph, 'bundles'>) {
  const states = bundles.flatMap(({ cables }) => cables.map(({ state }) => state))
  return (
    <ul class="legend" aria-label="Links">
      {(Object.keys(CABLE_STATE_LABELS) as CableState[]).map((state) => {
        const count = states.filter((item) => item === state).length
        if (count === 0 && state !== 'up') return null
        return (
          <li key={state}>
            <svg width="28" height="12" aria-hidden="true">
              <path class={`line ${state}`} d="M0 6h28" />
            </svg>
            {count} {CABLE_STATE_LABELS[state]}
          </li>
        )
      })}
    </ul>
  )
}

function Diagram({ nodes, bundles, found, all }: Subgraph & { readonly all: TopologyGraph }) {
  const frame = useRef<HTMLDivElement>(null)
  const width = useElementWidth(frame)
  const tiers = useMemo(() => inferTiers(all), [all])
  const drawn = useMemo(() => {
    // Prefer nodes with an agent, because the others are known only from unverified LLDP data.
    const prioritized = [...nodes.values()]
      .sort((a, b) => Number(!a.agentStatus) - Number(!b.agentStatus))
      .slice(0, MAX_DRAWN_NODES)
    const names = new Set(prioritized.map(({ name }) => name))
    const shown = [...nodes.keys()].filter((name) => names.has(name))
    const visibleBundles = bundles.filter((bundle) => bundle.hosts.every((name) => names.has(name)))
    return {
      bundles:
        visibleBundles.length > MAX_DRAWN_LINKS
          ? visibleBundles.filter(({ state }) => state !== 'up')
          : visibleBundles,
      nodes: shown.map((name) => nodes.get(name)!),
      layout: layOutTopology(new Map(shown.map((name) => [name, tiers.get(name)])), visibleBundles, width),
    }
  }, [nodes, bundles, tiers, width])
  const { layout } = drawn
  return (
    <div
      class={`diagram ${layout.isDense ? 'dense' : ''}`}
      ref={frame}
      style={{ height: `${layout.height}px` }}
    >
      {layout.racks.map(({ x, y, width, height }) => (
        <div
          key={`${x} ${y}`}
          class="rack"
          style={{ left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${height}px` }}
        />
      ))}
      <LinkLines bundles={drawn.bundles} layout={layout} tiers={tiers} />
      <ul aria-label="Nodes">
        {drawn.nodes.map((node) => (
          <NodeBox key={node.name} node={node} layout={layout} isFound={found.has(node.name)} />
        ))}
      </ul>
    </div>
  )
}

const AGENT_BADGES: Readonly<Record<string, readonly [StatusLevel, string]>> = {
  Fresh: ['good', ''],
  Waiting: ['warning', 'waiting'],
  Rotten: ['bad', 'rotten'],
}

function NodeBox({
  node,
  layout,
  isFound,
}: {
  node: TopologyNode
  layout: TopologyLayout
  isFound: boolean
}) {
  const { name, agentStatus = '', failedSessions } = node
  const [level, label] = AGENT_BADGES[agentStatus] ?? ['unknown', 'no agent']
  const problems = [label, ...failedSessions].filter((item) => item !== '')
  const { x, y } = layout.positions.get(name)!
  return (
    <li style={{ left: `${x}px`, top: `${y}px`, width: `${layout.nodeWidth}px` }}>
      <PageLink
        to={buildUrl('/topology', { find: name })}
        class={`node ${agentStatus === '' ? 'agentless' : ''} ${isFound ? 'found' : ''}`}
        title={[name, ...problems].join('\n')}
      >
        <span class="name">{name}</span>
        {problems.length > 0 && <span class="status-label">{problems[0]}</span>}
      </PageLink>
      {problems.length > 0 && (
        <span class="marker">
          <StatusIcon level={failedSessions.length > 0 ? 'bad' : level} />
        </span>
      )}
    </li>
  )
}

interface LinkLinesProps {
  readonly bundles: readonly CableBundle[]
  readonly layout: TopologyLayout
  readonly tiers: ReadonlyMap<string, number | undefined>
}

/**
 * Draws one line per pair of nodes. Hidden from screen readers, because the link table has the same
 * information.
 */
function LinkLines({ bundles, layout, tiers }: LinkLinesProps) {
  const lines = bundles.map((bundle) => ({ ...bundle, ...toCurve(bundle, layout) }))
  const isWithinRack = ({ hosts }: CableBundle) => hosts.every((name) => (tiers.get(name) ?? 0) < 2)
  const isUp = ({ state }: CableBundle) => state === 'up'
  const unhealthy = lines.filter((line) => !isUp(line))
  const drawn = [
    // Lines between racks pass behind the racks in their way.
    ['behind', lines.filter((line) => isUp(line) && !isWithinRack(line))],
    // In a dense layout, the position of a server already shows its leaves.
    [
      'within',
      [...lines.filter((line) => isUp(line) && isWithinRack(line) && !layout.isDense), ...unhealthy],
    ],
  ] as const
  return (
    <>
      {drawn.map(([layer, layerLines]) => (
        <svg key={layer} class={`lines ${layer}`} aria-hidden="true">
          {layerLines.map(({ hosts, state, d }) => (
            <path key={hosts.join(' ')} class={`line ${state}`} d={d} />
          ))}
        </svg>
      ))}
      {unhealthy.map(({ hosts, state, x, y }) => (
        <span key={hosts.join(' ')} class="marker" style={{ left: `${x}px`, top: `${y}px` }}>
          <StatusIcon level={CABLE_STATE_LEVELS[state]} />
        </span>
      ))}
    </>
  )
}

/** Connects the bottom of the upper node to the top of the lower one, or two nodes in the same row. */
function toCurve(
  { hosts }: CableBundle,
  { positions, bendY, nodeWidth }: TopologyLayout,
): { d: string; x: number; y: number } {
  const [a, b] = hosts
    .map((name) => ({ ...positions.get(name)!, bend: bendY.get(name) ?? 0 }))
    .sort((left, right) => left.y - right.y || left.x - right.x)
  const [from, to] = [a!.x + nodeWidth / 2, b!.x + nodeWidth / 2]
  const x = (from + to) / 2
  if (a!.y === b!.y) {
    const isAdjacent = to - from < 2 * nodeWidth
    const [y, rise] = [a!.y + (isAdjacent ? NODE_HEIGHT_PX / 2 : 0), isAdjacent ? 0 : 32]
    return { d: `M${from} ${y}C${from} ${y - rise} ${to} ${y - rise} ${to} ${y}`, x, y: y - rise * 0.75 }
  }
  const [start, bottom] = [a!.y + NODE_HEIGHT_PX, b!.y]
  // Run straight past the lower rows of the tier before curving.
  const top = a!.bend < bottom ? Math.max(start, a!.bend) : start
  const half = (top + bottom) / 2
  return { d: `M${from} ${start}V${top}C${from} ${half} ${to} ${half} ${to} ${bottom}`, x, y: half }
}
