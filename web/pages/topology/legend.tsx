import { CABLE_STATES, type LinkState } from '../../../src/query/definitions/topology.ts'
import { BUSY_PERCENT } from './port-labels.ts'
import { LINK_STATE_LABELS } from './problems.ts'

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
          <svg width="28" height="12" aria-hidden="true">
            <path class={`line ${style}`} d="M0 6h28" />
          </svg>
          {text}
        </li>
      ))}
    </ul>
  )
}
