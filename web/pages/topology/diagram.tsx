import { useMemo, useRef, useState } from 'preact/hooks'
import { formatLabels } from '../../../src/base/text/net/labels.ts'
import type { DeviceState } from '../../../src/protocol/poller/device-state.ts'
import type { FaultRole } from '../../../src/protocol/query/topology.ts'
import { PageLink } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { labelSilencedNodes, useSilences } from '../../lib/use-silences.ts'
import { useElementWidth } from '../../lib/use-width.ts'
import { NodeMarker, ROLE_LABELS } from './fault-marks.tsx'
import type { FaultMarks } from './fault-view.ts'
import type { MapNode, Subgraph } from './graph.ts'
import { layOutTopology, MARGIN_PX, type TopologyLayout } from './layout.ts'
import { LinkLines } from './link-lines.tsx'
import { formatUtilization } from './problems.ts'
import { ZoomFrame } from './zoom-frame.tsx'

/** More nodes would be unreadable and slow to render. */
export const MAX_DRAWN_NODES = 1500
const MAX_ENDPOINTS_IN_TOOLTIP = 10

interface DiagramProps extends Subgraph {
  readonly marks: FaultMarks
  /** The search or the selected fault, whose change resets the zoom. */
  readonly subject: string
}

export function Diagram({ nodes, bundles, found, marks, subject }: DiagramProps) {
  const viewport = useRef<HTMLElement>(null)
  const width = useElementWidth(viewport)
  const [pointed, setPointed] = useState<string>()
  const silenced = labelSilencedNodes(useSilences())
  const drawn = useMemo(() => {
    // Prefer nodes with an agent, because the others are known only from unverified LLDP data.
    const prioritized = [...nodes.values()]
      .sort((a, b) => Number(!a.agentStatus) - Number(!b.agentStatus))
      .slice(0, MAX_DRAWN_NODES)
    const names = new Set(prioritized.map(({ hostname }) => hostname))
    const shown = [...nodes.values()].filter(({ hostname }) => names.has(hostname))
    const tiers = new Map(shown.map(({ hostname, tier }) => [hostname, tier ?? undefined]))
    const visibleBundles = bundles.filter((bundle) => bundle.hosts.every((name) => names.has(name)))
    const layout = layOutTopology(tiers, visibleBundles, width, (name) => nodes.get(name)?.labels)
    const lostPaths = marks.lostPaths.filter(({ hosts }) => hosts.every((name) => names.has(name)))
    const troubledEnds = new Set(visibleBundles.flatMap(({ state, hosts }) => (state === 'up' ? [] : hosts)))
    // Part of the memo, so that pointing at a node and zooming do not render every node again.
    const boxes = (
      <ul aria-label="Nodes">
        {shown.map((node) => (
          <NodeBox
            key={node.hostname}
            node={node}
            layout={layout}
            faultRole={marks.roles.get(node.hostname)}
            isFound={found.has(node.hostname)}
            hasTroubledLink={troubledEnds.has(node.hostname)}
            silenceLabel={silenced.get(node.hostname)}
            onPoint={setPointed}
          />
        ))}
      </ul>
    )
    return { bundles: visibleBundles, lostPaths, tiers, layout, boxes }
  }, [nodes, bundles, found, marks, width, JSON.stringify([...silenced])])
  const { layout, tiers } = drawn
  const selected =
    pointed !== undefined && tiers.has(pointed) ? pointed : found.size === 1 ? [...found][0] : undefined
  const height = layout.height + 2 * MARGIN_PX
  return (
    <ZoomFrame viewport={viewport} width={width} height={height} subject={subject}>
      {(scale) => (
        <div
          class={`diagram ${layout.isDense ? 'dense' : ''}`}
          style={{ height: `${layout.height}px`, top: `${MARGIN_PX}px` }}
        >
          {layout.racks.map(({ x, y, width, height, name }) => (
            <div
              key={`${x} ${y}`}
              class="rack"
              style={{ left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${height}px` }}
            >
              {name && <span title={name}>{name}</span>}
            </div>
          ))}
          <LinkLines
            bundles={drawn.bundles}
            lostPaths={drawn.lostPaths}
            layout={layout}
            tiers={tiers}
            scale={scale}
            selected={selected}
          />
          {drawn.boxes}
        </div>
      )}
    </ZoomFrame>
  )
}

const SHORT_DEVICE_LABELS: Partial<Record<DeviceState, string>> = {
  'login-refused': 'no login',
  'poller-down': 'no poller',
}

/** Returns the word or two that fit beside a node's name. */
function toStatusLabel(
  { agentStatus, deviceState, lossPercent, problems: [worst], endpoints, isLearned }: MapNode,
  role: FaultRole | undefined,
): string {
  const state = endpoints?.[0]?.state
  if (isLearned) return state === 'verified' ? '' : state!
  if (agentStatus === undefined) return 'no agent'
  if (agentStatus !== 'Fresh')
    return deviceState ? (SHORT_DEVICE_LABELS[deviceState] ?? deviceState) : agentStatus.toLowerCase()
  if (role) return ROLE_LABELS[role]
  if (lossPercent !== null) return `${lossPercent}% loss`
  if (worst === undefined) return deviceState ? 'polled' : ''
  return worst.source === 'threshold' ? 'threshold' : worst.name.toLowerCase()
}

interface NodeBoxProps {
  readonly node: MapNode
  readonly layout: TopologyLayout
  readonly faultRole: FaultRole | undefined
  readonly isFound: boolean
  /** A line may be long, so its ends stand out. */
  readonly hasTroubledLink: boolean
  readonly silenceLabel: string | undefined
  readonly onPoint: (hostname: string | undefined) => void
}

function NodeBox({ node, layout, faultRole, isFound, hasTroubledLink, silenceLabel, onPoint }: NodeBoxProps) {
  const { hostname, agentStatus, level, utilization, problems } = node
  const label = toStatusLabel(node, faultRole)
  const { x, y, width } = layout.boxes.get(hostname)!
  const details = [
    `${hostname} ${label}`.trim(),
    ...(faultRole && label !== ROLE_LABELS[faultRole]
      ? [`Role in the fault: ${ROLE_LABELS[faultRole]}`]
      : []),
    ...(node.deviceState ? ['Polled device: its state is sampled'] : []),
    ...(node.labels ? [formatLabels(node.labels)] : []),
    ...problems.map(({ message }) => message),
    ...(node.endpoints ?? [])
      .slice(0, MAX_ENDPOINTS_IN_TOOLTIP)
      .map(({ address, state }) => `${address}: ${state}`),
    ...(utilization === null ? [] : [`Busiest port: ${formatUtilization(utilization)}`]),
  ]
  const enter = () => onPoint(hostname)
  const leave = () => onPoint(undefined)
  return (
    <li
      style={{ left: `${x}px`, top: `${y}px`, width: `${width}px` }}
      onPointerEnter={enter}
      onPointerLeave={leave}
      onFocusIn={enter}
      onFocusOut={leave}
    >
      <PageLink
        to={buildUrl('/topology', { find: hostname })}
        class={`node ${faultRole ?? `level-${level}`} ${agentStatus === undefined ? 'agentless' : node.deviceState ? 'polled' : ''} ${isFound ? 'found' : ''} ${hasTroubledLink ? 'topology-end' : ''}`}
        title={details.join('\n')}
      >
        <span class="name">{hostname}</span>
        {label !== '' && <span class="status-label">{label}</span>}
        {utilization !== null && utilization >= 1 && (
          <span class="topology-load" style={{ width: `${Math.min(100, utilization)}%` }} />
        )}
      </PageLink>
      <NodeMarker level={level} faultRole={faultRole} />
      {silenceLabel && <span class="silence-mark">{silenceLabel}</span>}
    </li>
  )
}
