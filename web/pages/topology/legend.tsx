import {
  CABLE_STATES,
  FAULT_ROLES,
  type FaultRole,
  type LinkState,
} from '../../../src/protocol/query/topology.ts'
import { RoleIcon } from './fault-marks.tsx'
import { BUSY_PERCENT, LINK_STATE_LABELS } from './problems.ts'

interface LegendProps {
  readonly counts: Partial<Record<LinkState, number>>
  readonly busyCount?: number
}

/** Shows the line style and link count of each state. */
export function Legend({ counts, busyCount = 0 }: LegendProps) {
  const states = [
    'up' as const,
    ...CABLE_STATES.toReversed().filter((state) => state !== 'up' && counts[state]),
  ]
  const entries = states.map((state): [string, string] => [
    state,
    `${counts[state] ?? 0} ${LINK_STATE_LABELS[state]}`,
  ])
  if (busyCount > 0) entries.push(['up busy', `${busyCount} at ${BUSY_PERCENT}% or more`])
  return (
    <ul class="legend" aria-label="Links">
      {entries.map(([style, text]) => (
        <li key={style}>
          <LineSample kind={style} />
          {text}
        </li>
      ))}
    </ul>
  )
}

const ROLE_MEANINGS: Readonly<Record<FaultRole, string>> = { culprit: 'Probable cause', victim: 'Affected' }

interface FaultLegendProps {
  readonly hasRole: (role: FaultRole) => boolean
  readonly hasLostPaths: boolean
}

/** Explains the marks of faults that the map has. */
export function FaultLegend({ hasRole, hasLostPaths }: FaultLegendProps) {
  const roles = FAULT_ROLES.filter(hasRole)
  if (roles.length === 0 && !hasLostPaths) return null
  return (
    <ul class="legend" aria-label="Marks of faults">
      {roles.map((role) => (
        <li key={role}>
          <span class={`legend-node ${role}`} />
          <RoleIcon faultRole={role} />
          {ROLE_MEANINGS[role]}
        </li>
      ))}
      {hasLostPaths && (
        <li>
          <LineSample kind="lost" />
          Lost path, end to end (examples)
        </li>
      )}
    </ul>
  )
}

function LineSample({ kind }: { readonly kind: string }) {
  return (
    <svg width="28" height="12" aria-hidden="true">
      <path class={`line ${kind}`} d="M0 6h28" />
    </svg>
  )
}
