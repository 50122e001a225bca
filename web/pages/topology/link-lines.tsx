import { useMemo } from 'preact/hooks'
import type { TopologyFault, TopologyLink } from '../../../src/protocol/query/topology.ts'
import { PageLink, StatusIcon } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { type Curve, routeLinks } from './curves.ts'
import { Line } from './fault-marks.tsx'
import type { LostPath } from './fault-view.ts'
import type { Point } from './geometry.ts'
import type { LinkBundle } from './graph.ts'
import { MAX_DRAWN_LINKS, type TopologyLayout } from './layout.ts'
import { annotateLines } from './port-labels.ts'
import {
  BUSY_PERCENT,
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
  readonly lostPaths: readonly LostPath[]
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
export function LinkLines({ bundles, lostPaths, layout, tiers, scale, selected }: LinkLinesProps) {
  const isSelected = ({ hosts }: LinkBundle) => selected !== undefined && hosts.includes(selected)
  const isWithinRack = ({ hosts }: LinkBundle) => hosts.every((name) => (tiers.get(name) ?? 0) < 2)
  const { curves, lost } = useMemo(() => {
    const notable = new Set(bundles.filter(isNotable).sort(compareByState).slice(0, MAX_DRAWN_LINKS))
    // In a dense layout, the position of a server already shows its leaves.
    const hasRoom = (bundle: LinkBundle) =>
      bundles.length <= MAX_DRAWN_LINKS && !(layout.isDense && isWithinRack(bundle))
    const others = bundles.filter((bundle) => !notable.has(bundle) && (isSelected(bundle) || hasRoom(bundle)))
    // The worst come last, and so lie on top.
    const all = routeLinks<string, LinkBundle | LostPath>(
      [...others, ...[...notable].reverse(), ...lostPaths],
      layout,
    )
    return {
      curves: all.filter((curve): curve is Curve<LinkBundle> => 'links' in curve.bundle),
      lost: all.filter((curve): curve is Curve<LostPath> => 'fault' in curve.bundle),
    }
  }, [bundles, lostPaths, layout, selected])
  const { markers, labels } = useMemo(() => annotateLines(curves, layout, scale, selected), [curves, scale])
  const toKind = (bundle: LinkBundle) =>
    `${bundle.state} ${isBusy(bundle) ? 'busy' : ''} ${isSelected(bundle) ? 'selected' : ''}`
  return (
    <>
      <svg class="lines" aria-hidden="true">
        {curves.map((curve) => (
          <g key={curve.hosts.join(' ')} class="topology-link" data-ends={curve.hosts.join(' ')}>
            <title>
              {describeLinks(curve.bundle.links.slice(0, MAX_LINKS_IN_TOOLTIP), curve.bundle.faults)}
            </title>
            <path class="topology-hit" d={curve.d} />
            <Line curve={curve} kind={toKind(curve.bundle)} />
          </g>
        ))}
        {lost.map((curve) => (
          <g key={`lost ${curve.hosts.join(' ')}`} data-ends={curve.hosts.join(' ')}>
            <title>{`Lost path between ${curve.hosts.join(' and ')}\n${describeFault(curve.bundle.fault)}`}</title>
            <path class="topology-hit" d={curve.d} />
            <Line curve={curve} kind="lost" />
          </g>
        ))}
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

const describeFault = ({ alertId, summary, cause }: TopologyFault): string =>
  `Alert ${alertId}: ${summary}${cause === null ? '' : `\nProbable cause: ${cause}`}`

const describeLinks = (links: readonly TopologyLink[], faults: readonly TopologyFault[]): string =>
  [...links.map(describeLink), ...faults.map(describeFault)].join('\n')

function describeLink(link: TopologyLink): string {
  const ends = `${link.hostname} ${link.interface} to ${link.peerHostname} ${link.peerInterface}`
  const status = [LINK_STATE_LABELS[link.state], formatTraffic(link)].filter(Boolean).join(', ')
  return [`${ends}: ${status}`, ...listReasons(link)].join('\n')
}

/** The status icon of a line. It leads to the explanation of the worst link. */
function LinkMarker({
  bundle: { links, state, faults },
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
      <PageLink to={buildUrl(path, params)} title={describeLinks([link], faults)}>
        <StatusIcon level={LINK_STATE_LEVELS[state]} />
      </PageLink>
    </span>
  )
}
