import { formatPort } from '../../network/analysis/port-map.ts'
import { findRedundancy } from '../../network/analysis/redundancy.ts'
import type { SinglePoint } from '../../network/analysis/single-points.ts'
import { NeighborMemory } from '../../network/cabling/neighbor-memory.ts'
import { Baseline, formatLossId, type Loss, NO_SOURCES } from '../../network/expectations/baseline.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { toUnknownOutcome } from '../engine/row-tests.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { type DependentPairs, groupByDependent } from './dependents.ts'

/** Fails for a node whose paths had no node or cable in common, and now have. */
export const lostRedundancyTest: CheckTest = {
  name: 'Lost Redundancy',
  needs: [linkTable, addressTable],
  selectRows: selectReachabilityRows,
  isDeferred: true,
  createEvaluator(snapshot) {
    const { expectations } = Baseline.of(snapshot.baseline)
    const destinations = findRedundancy(snapshot)
    const checked = new Set<string>()
    const unknown = new Set<string>()
    for (const sources of new Set(destinations.map(({ redundant }) => redundant)))
      for (const hostname of sources) checked.add(hostname)
    const byHost = groupByDependent(destinations, (destination) => {
      const { sources: expected = NO_SOURCES, origins = [] } = expectations.get(destination.key) ?? {}
      for (const hostname of destination.dependent.keys()) checked.add(hostname)
      for (const hostname of destination.unknown) if (expected.has(hostname)) unknown.add(hostname)
      // A former owner had no path to lose, and a sole owner was a single point before it got a partner.
      const isLoss = (hostname: string) =>
        expected.has(hostname) &&
        !origins.includes(hostname) &&
        destination.dependent.get(hostname)!.some((point) => origins.length > 1 || point !== origins[0])
      return [...destination.dependent.keys()].filter(isLoss)
    })
    return (hostname) => {
      const pairs = byHost.get(hostname)
      if (pairs) return { checked: 1, findings: [toFinding(snapshot, hostname, pairs)] }
      if (unknown.has(hostname))
        return toUnknownOutcome('some of its redundant paths can no longer be traced')
      return { checked: Number(checked.has(hostname)), findings: [] }
    }
  },
}

function toFinding(snapshot: NetworkState, hostname: string, pairs: readonly DependentPairs[]): TestFinding {
  const uses = new Map<SinglePoint, number>()
  for (const { destination, sources } of pairs)
    for (const source of sources)
      for (const point of destination.dependent.get(source)!) uses.set(point, (uses.get(point) ?? 0) + 1)
  const ranked = [...uses.keys()].sort((a, b) => uses.get(b)! - uses.get(a)!)
  const isOwnLink = (point: SinglePoint) => typeof point !== 'string' && listNodes(point).includes(hostname)
  const point =
    ranked.find((one) => isOwnLink(one) && 2 * uses.get(one)! > uses.get(ranked[0]!)!) ?? ranked[0]!
  const reason = `depends on ${describePoint(point, hostname)}`
  const { destination, sources } = pairs[0]!
  const losses = pairs.map((group): Loss => [group.destination.key, group.sources])
  return {
    verdict: 'failed',
    about: {
      pairs: String(pairs.reduce((sum, group) => sum + group.sources.length, 0)),
      example: `${sources[0]} to ${destination.title}`,
      lossId: formatLossId(`redundancy ${hostname}`, losses),
    },
    reason,
    namedNodes: [...listNodes(point), sources[0]!],
    listLosses: () => losses,
    listParts: () => [
      {
        subject: '',
        diagnosis: {
          kind: 'single-path',
          title: `${hostname} has lost redundancy: it ${reason}`,
          signatures: listNodes(point),
          remoteNodes: listAlternatives(snapshot, hostname, point),
        },
      },
    ],
  }
}

const listNodes = (point: SinglePoint): string[] =>
  typeof point === 'string' ? [point] : [point.hostname, point.peer?.hostname ?? []].flat()

function describePoint(point: SinglePoint, hostname: string): string {
  if (typeof point === 'string') return point
  const isPeerNear = point.peer?.hostname === hostname
  const near = isPeerNear ? point.peer! : point
  const far = isPeerNear ? point : point.peer
  return `one link, ${near.hostname === hostname ? near.interface : formatPort(near)}${far ? ` to ${formatPort(far)}` : ''}`
}

const MAX_ALTERNATIVES = 20

/** Names the nodes that probably had the lost paths: those that are cabled most like the one that remains. */
function listAlternatives(snapshot: NetworkState, hostname: string, point: SinglePoint): string[] {
  const memory = snapshot.keep(NeighborMemory)
  const listPeers = (node: string) =>
    [...memory.getNeighbors(node).values()].map(({ peerHostname }) => peerHostname)
  const remaining = listNodes(point).find((node) => node !== hostname) ?? hostname
  const own = listPeers(hostname)
  if (own.filter((node) => node === remaining).length > 1 && typeof point !== 'string') return [remaining]
  const others = [...new Set(listPeers(remaining))]
    .flatMap((node) => [...new Set(listPeers(node))])
    .filter(
      (node) => node !== remaining && node !== hostname && own.includes(node) === own.includes(remaining),
    )
  const shared = [...Map.groupBy(others, (node) => node).values()]
  const most = Math.max(...shared.map(({ length }) => length))
  return shared
    .flatMap((same) => (same.length === most ? same[0]! : []))
    .sort()
    .slice(0, MAX_ALTERNATIVES)
}
