import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { type Baseline, formatLossId, type Loss } from '../../network/expectations/baseline.ts'
import { listLostTables } from '../../network/expectations/table-sizes.ts'
import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import type { TestFinding } from '../engine/types.ts'
import { listDistinct } from './stop-diagnosis.ts'

/**
 * Returns one finding for each VRF and IP version in which nodes have lost much of an Internet table.
 * @param selected the checked hosts. A loss is reported on its origin, or else on a node that it affects.
 */
export function listTableFindings(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
  selected: ReadonlySet<string>,
): (readonly [hostname: string | undefined, finding: TestFinding])[] {
  const groups = Map.groupBy(
    listLostTables(snapshot, network, baseline),
    ({ key }) => `${key.vrf} ${key.version}`,
  )
  return [...groups.values()].map((lost) => {
    const { vrf, version } = lost[0]!.key
    const nodes = lost.map(({ key }) => key.hostname).sort(naturalCompare)
    const origins = listDistinct(lost.flatMap((one) => one.origins))
    const largest = lost.reduce((max, { size }) => Math.max(max, size.outside), 0)
    const name = `outside IPv${version} prefixes${formatVrfSuffix(vrf)}`
    const target = `most ${name}`
    const losses = lost.map(({ key }): Loss => [key, [key.hostname]])
    const loss = { from: nodes, to: origins, prefix: version === 4 ? '0.0.0.0/0' : '::/0' }
    const finding: TestFinding = {
      verdict: 'failed',
      about: {
        prefix: name,
        pairs: String(nodes.length),
        example: `${nodes[0]} to ${target}`,
        lossId: formatLossId(name, losses),
      },
      reason: `more than half of about ${Number(largest.toPrecision(2))} ${name} are gone from ${formatShortList(nodes)}`,
      namedNodes: nodes,
      listLosses: () => losses,
      listParts: () => [
        { subject: name, diagnosis: { kind: 'prefix-gap', loss, gap: { target, nodes, origins } } },
      ],
    }
    const suspects = origins.filter((origin) => nodes.length > 1 && nodes.includes(origin))
    return [[...suspects, ...nodes].find((hostname) => selected.has(hostname)), finding]
  })
}
