import type { StoredRow } from '../../tables/core/table.ts'

/** The ends and tunnels of a traced path. Addresses are canonical and have no prefix length. */
export interface ProbedPath {
  readonly sourceHost: string
  readonly sourceAddress?: string | undefined
  readonly destination: string
  readonly vrf: string
  /** Pairs of VTEP addresses. */
  readonly tunnels: readonly (readonly [string, string])[]
}

/** Worst first. A pair that never answered is not evidence. */
const EVIDENCE_STATES: readonly unknown[] = ['down', 'lossy', 'ok']

/**
 * Returns the probe that is evidence for a path: from its source to its destination, or else in the opposite
 * direction, or else between the VTEPs of one of its tunnels. Among equals, the worst state wins, and then
 * the latest change. The state of the result is `ok`, `lossy` or `down`.
 * @param rows the current `probe` rows of the nodes on the path
 */
export function findPathProbe(rows: readonly StoredRow[], path: ProbedPath): StoredRow | undefined {
  const { sourceHost, sourceAddress, destination, vrf, tunnels } = path
  const rank = ({ row }: StoredRow) => EVIDENCE_STATES.indexOf(row.state)
  const evidence = rows
    .filter((stored) => rank(stored) >= 0)
    .sort((a, b) => rank(a) - rank(b) || b.agentTime - a.agentTime)
  const isSource = (hostname: unknown, address: unknown) =>
    hostname === sourceHost && (sourceAddress === undefined || address === sourceAddress)
  const inVrf = evidence.filter(({ row }) => row.vrf === vrf)
  return (
    inVrf.find(({ hostname, row }) => isSource(hostname, row.source) && row.target === destination) ??
    inVrf.find(({ row }) => isSource(row.targetHostname, row.target) && row.source === destination) ??
    evidence.find(({ row: { source, target } }) =>
      tunnels.some(([a, b]) => (source === a && target === b) || (source === b && target === a)),
    )
  )
}
