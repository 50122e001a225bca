import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { PageLink, StatusBadge, StatusIcon } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { useElementWidth } from '../../lib/use-width.ts'
import {
  buildPathGraph,
  countStages,
  type GraphLink,
  type GraphPort,
  type GraphTunnel,
  type HopNode,
} from './path-graph.ts'
import type { OneWayTrace } from './trace-result.ts'

/** With less room per hop, the paths run from top to bottom. */
const MIN_STAGE_WIDTH_PX = 170
const MIN_NODE_WIDTH_PX = 150
const MAX_NODES_PER_STAGE = 5
/** The summary above the diagram lists all problems. */
const MAX_PROBLEMS_PER_NODE = 3

/** Draws the paths of one direction. CSS places the nodes, and the links follow their measured ports. */
export function PathDiagram({ trace, label }: { readonly trace: OneWayTrace; readonly label: string }) {
  const frame = useRef<HTMLDivElement>(null)
  const width = useElementWidth(frame)
  const isAcross = countStages(trace) * MIN_STAGE_WIDTH_PX <= width
  const fitting = Math.max(2, Math.floor(width / MIN_NODE_WIDTH_PX))
  const limit = Math.min(MAX_NODES_PER_STAGE, isAcross ? Infinity : fitting)
  const { stages, links, tunnels } = useMemo(() => buildPathGraph(trace, limit), [trace, limit])
  const [curves, setCurves] = useState<ReturnType<typeof measureLinks>>([])
  useLayoutEffect(() => setCurves(measureLinks(frame.current!, links, isAcross)), [links, isAcross, width])
  // A stage spans two tracks, so that a tunnel can start and end in the middle of its VTEPs.
  const along = (from: number, to: number) => ({ [isAcross ? 'gridColumn' : 'gridRow']: `${from} / ${to}` })
  const across = (from: number, to: number) => ({ [isAcross ? 'gridRow' : 'gridColumn']: `${from} / ${to}` })
  const lanes = assignLanes(tunnels)
  const nodeLane = Math.max(0, ...lanes) + 1
  return (
    <div class="trace-frame" ref={frame}>
      <div
        class={`trace-diagram ${isAcross ? 'across' : 'down'}`}
        style={isAcross ? {} : { gridTemplateColumns: `${'auto '.repeat(nodeLane - 1)}minmax(0, 1fr)` }}
      >
        {tunnels.map((tunnel, i) => {
          // An open tunnel extends past its last node, and past the diagram if there is no further stage.
          const overhang = tunnel.isOpen ? (tunnel.toStage === stages.length - 1 ? 2 : 1) : 0
          const span = along(2 * tunnel.fromStage + 2, 2 * tunnel.toStage + 2 + overhang)
          return [
            <div
              key={`band ${i}`}
              class={tunnel.isOpen ? 'trace-tunnel open' : 'trace-tunnel'}
              style={{ ...span, ...across(lanes[i]!, nodeLane + 1) }}
            />,
            <p
              key={`label ${i}`}
              class="trace-tunnel-label"
              style={{ ...span, ...across(lanes[i]!, lanes[i]! + 1) }}
            >
              <strong>
                VXLAN VNI {tunnel.vni}
                {tunnel.isOpen && ', incomplete'}
              </strong>{' '}
              <span>
                {tunnel.fromVteps.join(', ')} → {tunnel.toVteps.join(', ')}
              </span>
            </p>,
          ]
        })}
        <svg class="trace-links" aria-hidden="true">
          {curves.map(({ d, state }, i) => (
            <path key={i} class={state} d={d} />
          ))}
        </svg>
        {stages.map((nodes, i) => (
          <ul
            key={i}
            class="trace-stage"
            aria-label={`${label}: hop ${i + 1}`}
            style={{ ...along(2 * i + 1, 2 * i + 3), ...across(nodeLane, nodeLane + 1) }}
          >
            {nodes.map((node) => (
              <HopCard key={node.id} node={node} />
            ))}
          </ul>
        ))}
      </div>
    </div>
  )
}

/** Numbers the lanes from 1. Tunnels that overlap get different ones, so that both labels are legible. */
function assignLanes(tunnels: readonly GraphTunnel[]): number[] {
  const laneEnds: number[] = []
  return tunnels.map(({ fromStage, toStage, isOpen }) => {
    const free = laneEnds.findIndex((end) => end <= fromStage)
    const lane = free < 0 ? laneEnds.length : free
    laneEnds[lane] = toStage + Number(isOpen)
    return lane + 1
  })
}

function measureLinks(frame: HTMLElement, links: readonly GraphLink[], isAcross: boolean) {
  const origin = frame.getBoundingClientRect()
  const ports = [...frame.querySelectorAll<HTMLElement>('[data-port]')]
  const boxes = new Map(ports.map((port) => [port.dataset.port, port.getBoundingClientRect()]))
  const locate = (id: string, side: 0 | 1) => {
    const { x, y, width, height } = boxes.get(id)!
    return [
      x - origin.x + width * (isAcross ? side : 0.5),
      y - origin.y + height * (isAcross ? 0.5 : side),
    ] as const
  }
  return links.map(({ from, to, state }) => {
    const [x1, y1] = locate(from, 1)
    const [x2, y2] = locate(to, 0)
    const x = (x1 + x2) / 2
    const y = (y1 + y2) / 2
    const controls = isAcross ? `${x} ${y1} ${x} ${y2}` : `${x1} ${y} ${x2} ${y}`
    return { state, d: `M${x1} ${y1}C${controls} ${x2} ${y2}` }
  })
}

function HopCard({ node }: { readonly node: HopNode }) {
  const { hostnames, isMonitored, level, isDestination, details, problems } = node
  const hostname = isMonitored && hostnames.length === 1 ? hostnames[0] : undefined
  const name = hostnames.length > 1 ? `${hostnames.length} nodes` : (hostnames[0] ?? 'Not monitored')
  const hidden = problems.length - MAX_PROBLEMS_PER_NODE
  return (
    <li class={`trace-hop ${level ?? ''}`}>
      <PortList side="in" ports={node.inPorts} hostname={hostname} />
      <p class="trace-name">
        {isDestination && <StatusIcon level={node.isUnverified ? 'warning' : 'good'} />}
        {hostname === undefined ? name : <PageLink to={buildUrl('/node', { hostname })}>{name}</PageLink>}
      </p>
      <div class="trace-details">
        {problems.slice(0, MAX_PROBLEMS_PER_NODE).map((problem) => (
          <p key={problem.text} class="trace-problem">
            <StatusBadge level={problem.level}>{problem.text}</StatusBadge>
          </p>
        ))}
        {hidden > 0 && <p>and {hidden} more</p>}
        {hostnames.length > 1 && <p>{formatNames(hostnames)}</p>}
        {details.map((line) => (
          <p key={line}>{line}</p>
        ))}
      </div>
      <PortList side="out" ports={node.outPorts} hostname={hostname} />
    </li>
  )
}

const formatNames = (names: readonly string[]) =>
  names.length <= 3 ? names.join(', ') : `${names[0]}, ${names[1]}, …, ${names.at(-1)}`

interface PortListProps {
  readonly side: 'in' | 'out'
  readonly ports: readonly GraphPort[]
  /** Undefined if there is no node page to link to. */
  readonly hostname: string | undefined
}

function PortList({ side, ports, hostname }: PortListProps) {
  return (
    <div class={`trace-ports ${side}`}>
      {ports.map(({ id, names, level, mtu }) => {
        const title = `${side === 'in' ? 'Ingress' : 'Egress'} port: ${names.join(', ') || 'unknown'}`
        return (
          <span key={id} data-port={id} class={`trace-port ${level ?? ''}`} title={title}>
            {hostname !== undefined && names.length === 1 ? (
              <PageLink to={buildUrl('/node', { hostname, interface: names[0]! })}>{names[0]}</PageLink>
            ) : names.length > 1 ? (
              `${names.length} ports`
            ) : (
              (names[0] ?? '?')
            )}
            {mtu !== undefined && <small> MTU {mtu}</small>}
          </span>
        )
      })}
    </div>
  )
}
