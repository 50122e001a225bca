import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import type { TracePath } from '../../network/forwarding/path.ts'
import { markUntraceable, untraceableReasons } from '../../network/forwarding/path-outcomes.ts'
import { formatFieldForEvent } from '../../tables/core/event-builder.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import { isFailingProbe } from '../../validation/reachability/probe-results.ts'
import { findPathProbe } from './path-probe.ts'
import type { TraceResult } from './trace.ts'

/**
 * Adds the probe for a trace's endpoints or tunnels. If it fails and no path is dropped, the model has missed
 * something, such as a filter, and no path counts as delivered.
 */
export function addProbeEvidence(network: ForwardingView, result: TraceResult): TraceResult {
  const stored = findProbe(network, result)
  if (!stored) return result
  const { hostname, row, agentTime } = stored
  const [source, target] = [
    formatFieldForEvent(row, 'source') ?? '',
    formatFieldForEvent(row, 'target') ?? '',
  ]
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
