/** How both maps tell a fault's culprit from its victims, and draw its lost paths. */

import type { FaultRole, NodeLevel } from '../../../src/protocol/query/topology.ts'
import { StatusIcon } from '../../components/common.tsx'
import type { Curve } from './curves.ts'

export const ROLE_LABELS: Readonly<Record<FaultRole, string>> = { culprit: 'cause', victim: 'affected' }

/** The icon on the corner of a node. */
export function NodeMarker({
  level,
  faultRole,
}: {
  readonly level: NodeLevel
  readonly faultRole: FaultRole | undefined
}) {
  if (faultRole === undefined && level === 'good') return null
  return (
    <span class="marker">
      {faultRole ? <RoleIcon faultRole={faultRole} /> : <StatusIcon level={level} />}
    </span>
  )
}

/** A bolt for the culprit, and a "no entry" sign for a victim. */
export function RoleIcon({ faultRole }: { readonly faultRole: FaultRole }) {
  return (
    <svg class={`status-icon ${faultRole}-icon`} viewBox="0 0 16 16" aria-hidden="true">
      <circle cx="8" cy="8" r="7" />
      <path
        d={faultRole === 'culprit' ? 'M9 3.500 5 8.700h2.500L7 12.500l4-5.200H8.500z' : 'M4.800 8h6.400'}
      />
    </svg>
  )
}

/** A line, with a dot on each node at which it ends. */
export function Line({
  curve,
  kind,
}: {
  readonly curve: Pick<Curve<unknown>, 'd' | 'dots'>
  readonly kind: string
}) {
  return (
    <>
      <path class={`line ${kind}`} d={curve.d} />
      <path class={`line line-ends ${kind}`} d={curve.dots} />
    </>
  )
}
