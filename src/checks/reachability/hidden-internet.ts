import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { type Baseline, formatLossId, type Loss } from '../../network/expectations/baseline.ts'
import { type HiddenPrefix, listNewlyHidden } from '../../network/expectations/hidden-prefixes.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { TestFinding } from '../engine/types.ts'
import { toUnverifiedPart } from './unverified-paths.ts'

/** Returns a finding for each node that newly keeps a part of the Internet to itself. */
export function findHiddenInternet(snapshot: NetworkState, baseline: Baseline): Map<string, TestFinding> {
  const hidden = listNewlyHidden(snapshot, findPaths(snapshot), baseline)
  const byNode = Map.groupBy(hidden, ({ hostname }) => hostname)
  return new Map([...byNode].map(([hostname, all]) => [hostname, toFinding(all)]))
}

/** It is unknown, because the subnet may be the node's own, and the route a ban. */
function toFinding(all: readonly HiddenPrefix[]): TestFinding {
  const { hostname, prefix, bridge } = all[0]!
  const losses = all.map(({ key }): Loss => [key, [hostname]])
  const taker = bridge === undefined ? `discard route on ${hostname}` : `subnet on ${hostname} ${bridge}`
  const others = all.length > 1 ? ` and ${pluralize(all.length - 1, 'more prefix', 'more prefixes')}` : ''
  const reason = `a new ${taker} takes ${prefix.text}${others} from its default route`
  return {
    verdict: 'unknown',
    about: { pairs: String(all.length), lossId: formatLossId('hidden', losses) },
    reason,
    listLosses: () => losses,
    listParts: () => [toUnverifiedPart(`hidden ${hostname}`, `the Internet: ${reason}`)],
  }
}
