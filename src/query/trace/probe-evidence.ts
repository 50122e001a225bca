import { normalizeIp, parsePrefix } from '../../base/text/net/ip.ts'
import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import type { TracePath } from '../../network/forwarding/path.ts'
import { markUntraceable, untraceableReasons } from '../../network/forwarding/path-outcomes.ts'
import { isFailingProbe } from '../../network/loss/probe-pairs.ts'
import { formatFieldForEvent } from '../../tables/core/event-builder.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import type { TraceResult } from './trace.ts'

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
 * Adds the probe for a trace's endpoints or tunnels. If it fails and no path is dropped, the model has missed
 * something, such as a filter, and no path counts as delivered.
 */
export function addProbeEvidence(network: ForwardingView, result: TraceResult): TraceResult {
  const stored = findProbe(network, result)
  if (!stored) return result
  const { hostname, row, agentTime } = stored
  const source = formatFieldForEvent(row, 'source') ?? ''
  const target = formatFieldForEvent(row, 'target') ?? ''
  const toNumber = (value: unknown) => (typeof value === 'number' ? value : null)
  const probe = {
    hostname,
    source,
    target,
    state: String(row.state),
    lossPercent: toNumber(row.lossPercent),
    rttMs: toNumber(row.rttMs),
    lastChanged: agentTime / 1000,
  }
  if (!isFailingProbe(row) || result.paths.some(({ end }) => end.verdict === 'dropped'))
    return { ...result, probe }
  const reason = untraceableReasons.create('probes-fail', { source, target })
  const overrule = (path: TracePath) =>
    path.end.verdict === 'delivered' ? markUntraceable(path, reason) : path
  return { ...result, probe, paths: result.paths.map(overrule) }
}

function findProbe(network: ForwardingView, { from, to, vrf, paths }: TraceResult): StoredRow | undefined {
  const first = paths[0]?.hops[0]
  if (!first || !('ip' in to)) return undefined
  const destination = normalizeIp(to.ip)
  const onPaths = paths.flatMap(({ hops }) => hops.map(({ hostname }) => hostname))
  const rows = [...new Set(onPaths)].flatMap((hostname) => network.storedRows(probeTable, hostname))
  return findPathProbe(rows, {
    sourceHost: first.hostname,
    sourceAddress: parsePrefix(from) ? normalizeIp(from) : undefined,
    destination,
    vrf: vrf ?? first.outVrf ?? 'default',
    tunnels: paths.flatMap(({ tunnels }) =>
      tunnels.map(({ source = '', destination: vtep }) => [source, vtep] as const),
    ),
  })
}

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
