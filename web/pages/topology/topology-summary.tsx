import { useRef } from 'preact/hooks'
import { formatAge } from '../../../src/base/text/format/duration.ts'
import {
  type GroupLink,
  NODE_LEVELS,
  type NodeGroup,
  type SummarizedTopology,
} from '../../../src/protocol/query/topology.ts'
import { LoadingIndicator, PageLink, StatusIcon, WarningBanner } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { useElementWidth } from '../../lib/use-width.ts'
import { routeLinks } from './curves.ts'
import { Line, NodeMarker, ROLE_LABELS } from './fault-marks.tsx'
import type { Area, Point } from './geometry.ts'
import { FaultLegend, Legend } from './legend.tsx'
import { compareByState, LINK_STATE_LABELS, LINK_STATE_LEVELS, listCaveats } from './problems.ts'
import { layOutSummary } from './summary-layout.ts'
import type { TopologySummaryPoll } from './use-topology.ts'

const MAX_LINKS_OF_THIN_LINE = 8
const TIER_NAMES = ['servers', 'leaves', 'spines', 'superspines']

/** A small map for a card. A large tier is one box, beside which its worst nodes are shown singly. */
export function TopologySummary({ summary }: { readonly summary: TopologySummaryPoll }) {
  const { data, error, ageMs, isStale } = summary
  if (!data) return error ? <WarningBanner messages={[error.message]} level="bad" /> : <LoadingIndicator />
  if (data.groups.length === 0) return <p class="muted">No agent has reported yet.</p>
  const caveats = [
    ...(isStale ? [`Updated ${formatAge(ageMs)} ago.`] : []),
    ...listCaveats(data),
    ...(data.groupLinks.length === 0 ? ['No links are known. They are learned from LLDP.'] : []),
  ]
  return (
    <div class={`topology-summary ${isStale ? 'topology-stale' : ''}`}>
      <SummaryMap {...data} />
      <div class="topology-summary-footer">
        <Legend counts={data.counts.links} />
        <FaultLegend
          hasRole={(role) => data.groups.some(({ roles }) => roles[role] > 0)}
          hasLostPaths={data.groupPaths.length > 0}
        />
        {caveats.length > 0 && <span class="topology-caveat">{caveats.join(' ')}</span>}
      </div>
    </div>
  )
}

function SummaryMap({ groups, groupLinks, groupPaths }: SummarizedTopology) {
  const frame = useRef<HTMLDivElement>(null)
  const layout = layOutSummary(groups, useElementWidth(frame))
  // The worst lines come last, and so lie on top. Links within a group have only their icon.
  const cables = groupLinks.filter(({ from, to }) => from !== to).sort((a, b) => compareByState(b, a))
  const curves = routeLinks(
    [...cables, ...groupPaths].map(({ from, to }, i) => ({
      hosts: [from, to] as const,
      isLostPath: i >= cables.length,
    })),
    layout,
  )
  const toKind = (link: GroupLink | undefined) =>
    !link ? 'lost' : link.state === 'up' && link.links > MAX_LINKS_OF_THIN_LINE ? 'up many' : link.state
  return (
    <div class="diagram" ref={frame} style={{ height: `${layout.height}px` }}>
      <svg class="lines" aria-hidden="true">
        {curves.map((curve, i) => (
          <g key={i} data-ends={curve.hosts.map((index) => groups[index]!.hostname).join(' ')}>
            <Line curve={curve} kind={toKind(cables[i])} />
          </g>
        ))}
      </svg>
      <ul aria-label="Nodes">
        {groups.map((group, i) => (
          <GroupBox
            key={`${group.tier} ${group.hostname}`}
            group={group}
            area={layout.boxes.get(i)!}
            isRest={groups.some((other) => other !== group && other.tier === group.tier)}
          />
        ))}
      </ul>
      {groupLinks
        .filter(({ state }) => state !== 'up')
        .map((link) => (
          <LinkMarker
            key={`${link.from} ${link.to}`}
            link={link}
            point={curves[cables.indexOf(link)]?.locate(0.5) ?? layout.boxes.get(link.from)!}
          />
        ))}
    </div>
  )
}

/** The status icon of a line. It leads to the alert that explains the worst link, if there is one. */
function LinkMarker({ link, point }: { readonly link: GroupLink; readonly point: Point }) {
  const { state, hostname, reason, alertId } = link
  return (
    <span class="marker topology-marker" style={{ left: `${point.x}px`, top: `${point.y}px` }}>
      <PageLink
        to={alertId ? `/alerts/${encodeURIComponent(alertId)}` : buildUrl('/topology', { find: hostname })}
        title={`Link ${LINK_STATE_LABELS[state]}: ${reason}${alertId ? ` (alert ${alertId})` : ''}`}
      >
        <StatusIcon level={LINK_STATE_LEVELS[state]} />
      </PageLink>
    </span>
  )
}

interface GroupBoxProps {
  readonly group: NodeGroup
  readonly area: Area
  /** True if some nodes of the tier are shown singly. */
  readonly isRest: boolean
}

function GroupBox({ group, area: { x, y, width, height }, isRest }: GroupBoxProps) {
  const { hostname, tier, levels, roles, worstHostname, reason } = group
  const level = NODE_LEVELS.findLast((name) => levels[name] > 0)!
  const troubledCount = levels.bad + levels.warning
  const count = troubledCount + levels.good + levels.unknown
  const name = hostname ?? `${count} ${isRest ? 'other ' : ''}${TIER_NAMES[tier ?? -1] ?? 'nodes'}`
  // Several nodes are marked as victims only if none has a problem of its own, and never as one culprit.
  const isAffected = roles !== undefined && roles.victim > 0 && roles.victim >= troubledCount + roles.culprit
  const role = hostname !== null && roles.culprit ? 'culprit' : isAffected ? 'victim' : undefined
  const detail = isAffected
    ? `${roles.victim} ${ROLE_LABELS.victim}`
    : troubledCount > 0
      ? `${troubledCount} with problems`
      : levels.unknown > 0
        ? `${levels.unknown} without an agent`
        : ''
  return (
    <li style={{ left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${height}px` }}>
      <PageLink
        to={buildUrl('/topology', { find: hostname ?? (troubledCount > 0 ? worstHostname : '') })}
        class={`node ${role ?? `level-${level}`} ${levels.unknown === count ? 'agentless' : ''} ${hostname === null ? 'topology-group' : ''}`}
        title={`${role ? `${name} (${ROLE_LABELS[role]}). ` : ''}${reason}` || name}
      >
        <span class="name">{name}</span>
        {hostname === null && detail !== '' && <span class="status-label">{detail}</span>}
      </PageLink>
      <NodeMarker level={troubledCount > 0 ? level : 'good'} faultRole={role} />
    </li>
  )
}
