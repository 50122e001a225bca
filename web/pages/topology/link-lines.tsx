import { useMemo } from 'preact/hooks'
import type { TopologyLink } from '../../../src/query/definitions/topology.ts'
import { PageLink, StatusIcon } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { type Curve, routeLinks } from './curves.ts'
import type { LinkBundle } from './graph.ts'
import { MAX_DRAWN_LINKS, type Point, type TopologyLayout } from './layout.ts'
import { annotateLines, BUSY_PERCENT } from './port-labels.ts'
import {
  compareByState,
  formatTraffic,
  LINK_STATE_LABELS,
  LINK_STATE_LEVELS,
  listDestinations,
  listReasons,
} from './problems.ts'

const MAX_LINKS_IN_TOOLTIP = 8

interface LinkLinesProps {
  readonly bundles: readonly LinkBundle[]
  readonly layout: TopologyLayout
  readonly tiers: ReadonlyMap<string, number | undefined>
  readonly scale: number
  /** The node whose links are drawn in any case, on top and with their ports. */
  readonly selected: string | undefined
}

export const isBusy = ({ utilization }: Pick<LinkBundle, 'utilization'>) => (utilization ?? 0) >= BUSY_PERCENT
const isNotable = (bundle: LinkBundle) => bundle.state !== 'up' || isBusy(bundle)

/**
 * Draws one line per pair of nodes. The lines are hidden from screen readers, because the link table has the
 * same information.
 */
export function LinkLines({ bundles, layout, tiers, scale, selected }: LinkLinesProps) {
  const isSelected = ({ hosts }: LinkBundle) => selected !== undefined && hosts.includes(selected)
  const isWithinRack = ({ hosts }: LinkBundle) => hosts.every((name) => (tiers.get(name) ?? 0) < 2)
  const curves = useMemo(() => {
    const notable = new Set(bundles.filter(isNotable).sort(compareByState).slice(0, MAX_DRAWN_LINKS))
    // In a dense layout, the position of a server already shows its leaves.
    const hasRoom = (bundle: LinkBundle) =>
      bundles.length <= MAX_DRAWN_LINKS && !(layout.isDense && isWithinRack(bundle))
    const others = bundles.filter((bundle) => !notable.has(bundle) && (isSelected(bundle) || hasRoom(bundle)))
    // The worst come last, and so lie on top.
    return routeLinks([...others, ...[...notable].reverse()], layout)
  }, [bundles, layout, selected])
  const { markers, labels } = useMemo(() => annotateLines(curves, layout, scale, selected), [curves, scale])
  // Healthy lines between racks pass behind the racks in their way.
  const isBehind = (bundle: LinkBundle) => !isNotable(bundle) && !isSelected(bundle) && !isWithinRack(bundle)
  const toLine = ({ bundle, d }: Curve<LinkBundle>) => (
    <g key={bundle.hosts.join(' ')} class="topology-link">
      <title>{bundle.links.slice(0, MAX_LINKS_IN_TOOLTIP).map(describeLink).join('\n')}</title>
      <path class="topology-hit" d={d} />
      <path
        class={`line ${bundle.state} ${isBusy(bundle) ? 'busy' : ''} ${isSelected(bundle) ? 'selected' : ''}`}
        d={d}
      />
    </g>
  )
  return (
    <>
      <svg class="lines behind" aria-hidden="true">
        {curves.filter(({ bundle }) => isBehind(bundle)).map(toLine)}
      </svg>
      <svg class="lines" aria-hidden="true">
        {curves.filter(({ bundle }) => !isBehind(bundle)).map(toLine)}
        {labels.map(({ x, y, width, height, text, kind, bundle }) => (
          <text
            key={`${x} ${y}`}
            class={`topology-label ${kind} ${isSelected(bundle) || bundle.state !== 'up' ? 'strong' : ''}`}
            x={x + width / 2}
            y={y + height / 2}
          >
            {text}
          </text>
        ))}
      </svg>
      {[...markers].map(([bundle, point]) => (
        <LinkMarker key={bundle.hosts.join(' ')} bundle={bundle} point={point} />
      ))}
    </>
  )
}

function describeLink(link: TopologyLink): string {
  const ends = `${link.hostname} ${link.interface} to ${link.peerHostname} ${link.peerInterface}`
  const status = [LINK_STATE_LABELS[link.state], formatTraffic(link)].filter(Boolean).join(', ')
  return [`${ends}: ${status}`, ...listReasons(link)].join('\n')
}

/** The status icon of a line. It leads to the explanation of the worst link. */
function LinkMarker({
  bundle: { links, state },
  point,
}: {
  readonly bundle: LinkBundle
  readonly point: Point
}) {
  const link = links.find((other) => other.state === state)!
  const { path, params } = listDestinations(link.problems, state)[0] ?? {
    path: '/node',
    params: { hostname: link.hostname, interface: link.interface },
  }
  return (
    <span class="marker topology-marker" style={{ left: `${point.x}px`, top: `${point.y}px` }}>
      <PageLink to={buildUrl(path, params)} title={describeLink(link)}>
        <StatusIcon level={LINK_STATE_LEVELS[state]} />
      </PageLink>
    </span>
  )
}
