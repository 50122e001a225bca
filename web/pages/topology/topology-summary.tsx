import { useRef } from 'preact/hooks'
import { formatAge } from '../../../src/base/text/format/duration.ts'
import {
  NODE_LEVELS,
  type NodeGroup,
  type SummarizedTopology,
} from '../../../src/query/definitions/topology.ts'
import { LoadingIndicator, PageLink, StatusIcon, WarningBanner } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { useElementWidth } from '../../lib/use-width.ts'
import type { Area } from './layout.ts'
import { Legend } from './legend.tsx'
import { compareByState, LINK_STATE_LABELS, LINK_STATE_LEVELS, listCaveats } from './problems.ts'
import { connectBoxes, layOutSummary, SUMMARY_HEIGHT_PX } from './summary-layout.ts'
import type { TopologySummaryPoll } from './use-topology.ts'

const MAX_LINKS_OF_THIN_LINE = 8
const TIER_NAMES = ['servers', 'leaves', 'spines', 'superspines']

/** A small map for a card. A large tier is one box, beside which its worst nodes are shown singly. */
export function TopologySummary({ summary }: { readonly summary: TopologySummaryPoll }) {
  const { data, error, ageMs, isStale } = summary
  if (!data) return error ? <WarningBanner messages={[error.message]} level="bad" /> : <LoadingIndicator />
  if (data.groups.length === 0) return <p class="muted">No agent has reported yet.</p>
  const caveats = [...(isStale ? [`Updated ${formatAge(ageMs)} ago.`] : []), ...listCaveats(data)]
  return (
    <div class={`topology-summary ${isStale ? 'topology-stale' : ''}`}>
      <SummaryMap {...data} />
      <div class="topology-summary-footer">
        <Legend counts={data.counts.links} />
        {caveats.length > 0 && <span class="topology-caveat">{caveats.join(' ')}</span>}
      </div>
    </div>
  )
}

function SummaryMap({ groups, groupLinks }: SummarizedTopology) {
  const frame = useRef<HTMLDivElement>(null)
  const areas = layOutSummary(groups, useElementWidth(frame))
  // The worst lines come last, and so lie on top. Links within a group have only their icon.
  const lines = groupLinks
    .toSorted((a, b) => compareByState(b, a))
    .map((link) => {
      const from = areas[link.from]!
      const to = areas[link.to]!
      return { ...link, ...(from === to ? { d: '', x: from.x, y: from.y } : connectBoxes(from, to)) }
    })
  return (
    <div class="diagram" ref={frame} style={{ height: `${SUMMARY_HEIGHT_PX}px` }}>
      <svg class="lines" aria-hidden="true">
        {lines.map(({ from, to, state, links, d }) => (
          <path
            key={`${from} ${to}`}
            class={`line ${state} ${state === 'up' && links > MAX_LINKS_OF_THIN_LINE ? 'many' : ''}`}
            d={d}
          />
        ))}
      </svg>
      <ul aria-label="Nodes">
        {groups.map((group, i) => (
          <GroupBox
            key={`${group.tier} ${group.hostname}`}
            group={group}
            area={areas[i]!}
            isRest={groups.some((other) => other !== group && other.tier === group.tier)}
          />
        ))}
      </ul>
      {lines
        .filter(({ state }) => state !== 'up')
        .map(({ from, to, state, hostname, reason, x, y }) => (
          <span
            key={`${from} ${to}`}
            class="marker topology-marker"
            style={{ left: `${x}px`, top: `${y}px` }}
          >
            <PageLink
              to={buildUrl('/topology', { find: hostname })}
              title={`Link ${LINK_STATE_LABELS[state]}: ${reason}`}
            >
              <StatusIcon level={LINK_STATE_LEVELS[state]} />
            </PageLink>
          </span>
        ))}
    </div>
  )
}

interface GroupBoxProps {
  readonly group: NodeGroup
  readonly area: Area
  /** True if some nodes of the tier are shown singly. */
  readonly isRest: boolean
}

function GroupBox({ group, area: { x, y, width, height }, isRest }: GroupBoxProps) {
  const { hostname, tier, levels, worstHostname, reason } = group
  const level = NODE_LEVELS.findLast((name) => levels[name] > 0)!
  const troubledCount = levels.bad + levels.warning
  const count = troubledCount + levels.good + levels.unknown
  const name = hostname ?? `${count} ${isRest ? 'other ' : ''}${TIER_NAMES[tier ?? -1] ?? 'nodes'}`
  const detail =
    troubledCount > 0
      ? `${troubledCount} with problems`
      : levels.unknown > 0
        ? `${levels.unknown} without an agent`
        : ''
  return (
    <li style={{ left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${height}px` }}>
      <PageLink
        to={buildUrl('/topology', { find: hostname ?? (troubledCount > 0 ? worstHostname : '') })}
        class={`node level-${level} ${levels.unknown === count ? 'agentless' : ''} ${hostname === null ? 'topology-group' : ''}`}
        title={reason || name}
      >
        <span class="name">{name}</span>
        {hostname === null && detail !== '' && <span class="status-label">{detail}</span>}
      </PageLink>
      {troubledCount > 0 && (
        <span class="marker">
          <StatusIcon level={level} />
        </span>
      )}
    </li>
  )
}
