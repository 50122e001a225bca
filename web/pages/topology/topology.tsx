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

/** From this age on what was seen is told as past, in milliseconds. */
const STALE_AFTER_MS = 30_000
/** More boxes help nobody, and take the browser long. */
const MAX_DRAWN_NODES = 1500

/** Who is wired to whom, and what is wrong between them: of all, or of who is found and the neighbours. */
export function TopologyPage() {
  const { path, search, around } = useLocation()
  const { data, error, ageMs } = useTopology(around)
  const find = search.get('find') ?? ''
  const subgraph = useMemo(() => data && filterGraph(data.graph, find), [data, find])
  // The age changes every second, and the picture does not.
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
          <span class="quiet">Select a node to show its healthy links.</span>
        )}
      </div>
      {find === '' && <LinkTable title="Link problems" bundles={subgraph.bundles} problemsOnly />}
      {nodes.size === 0 ? (
        <p class="quiet">No agent has reported yet.</p>
      ) : subgraph.nodes.size === 0 ? (
        <p class="quiet">No matching hosts.</p>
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
  /** Those that were looked for; empty: all are shown. */
  readonly found: ReadonlySet<string>
}

/** Who is called so, with the neighbours; one whose whole name it is stands for itself alone. */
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

/** How many links there are of each state, with the line that stands for it. */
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
    // Who has an agent comes first: others are whatever somebody says.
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
      class={`picture ${layout.isDense ? 'dense' : ''}`}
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
  Waiting: ['coming', 'waiting'],
  Rotten: ['bad', 'unresponsive'],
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
        class={`node ${agentStatus === '' ? 'others' : ''} ${isFound ? 'found' : ''}`}
        title={[name, ...problems].join('\n')}
      >
        <span class="name">{name}</span>
        {problems.length > 0 && <span class="word">{problems[0]}</span>}
      </PageLink>
      {problems.length > 0 && (
        <span class="spot">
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

/** A line between each two nodes. What it says is also in the table: nobody has to see it. */
function LinkLines({ bundles, layout, tiers }: LinkLinesProps) {
  const lines = bundles.map((bundle) => ({ ...bundle, ...toCurve(bundle, layout) }))
  const isWithinRack = ({ hosts }: CableBundle) => hosts.every((name) => (tiers.get(name) ?? 0) < 2)
  const isUp = ({ state }: CableBundle) => state === 'up'
  const unhealthy = lines.filter((line) => !isUp(line))
  const drawn = [
    // Lines to other racks go behind those on their way.
    ['behind', lines.filter((line) => isUp(line) && !isWithinRack(line))],
    // Where servers stand below each other their place says to whom they are wired.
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
        <span key={hosts.join(' ')} class="spot" style={{ left: `${x}px`, top: `${y}px` }}>
          <StatusIcon level={CABLE_STATE_LEVELS[state]} />
        </span>
      ))}
    </>
  )
}

/** From the lower side of the upper box to the upper side of the lower one; or beside each other, between. */
function toCurve(
  { hosts }: CableBundle,
  { positions, bendY, nodeWidth }: TopologyLayout,
): { d: string; x: number; y: number } {
  const [a, b] = hosts
    .map((name) => ({ ...positions.get(name)!, turn: bendY.get(name) ?? 0 }))
    .sort((left, right) => left.y - right.y || left.x - right.x)
  const [from, to] = [a!.x + nodeWidth / 2, b!.x + nodeWidth / 2]
  const x = (from + to) / 2
  if (a!.y === b!.y) {
    const isAdjacent = to - from < 2 * nodeWidth
    const [y, rise] = [a!.y + (isAdjacent ? NODE_HEIGHT_PX / 2 : 0), isAdjacent ? 0 : 32]
    return { d: `M${from} ${y}C${from} ${y - rise} ${to} ${y - rise} ${to} ${y}`, x, y: y - rise * 0.75 }
  }
  const [start, bottom] = [a!.y + NODE_HEIGHT_PX, b!.y]
  // First past the rows below its own.
  const top = a!.turn < bottom ? Math.max(start, a!.turn) : start
  const half = (top + bottom) / 2
  return { d: `M${from} ${start}V${top}C${from} ${half} ${to} ${half} ${to} ${bottom}`, x, y: half }
}
