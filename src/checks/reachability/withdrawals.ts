import { formatShortList } from '../../base/text/format/short-list.ts'
import { type AnnouncementKey, listWithdrawals } from '../../network/expectations/announcements.ts'
import { type Baseline, formatLossId, type Loss } from '../../network/expectations/baseline.ts'
import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { TestFinding } from '../engine/types.ts'
import { listDistinct } from './stop-diagnosis.ts'
import { toUnverifiedPart } from './unverified-paths.ts'

/** Returns one finding for each router that has stopped announcing subnets to a neighbor without an agent. */
export function listWithdrawalFindings(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
): (readonly [hostname: string, finding: TestFinding])[] {
  const byNode = Map.groupBy(listWithdrawals(snapshot, network, baseline), ({ hostname }) => hostname)
  return [...byNode].map(([hostname, keys]) => [hostname, toFinding(snapshot, hostname, keys)])
}

/** It is unknown, because the router may redistribute the subnet instead. */
function toFinding(snapshot: NetworkState, hostname: string, keys: readonly AnnouncementKey[]): TestFinding {
  const subnets = listDistinct(keys.map(({ subnet }) => subnet))
  const prefix = formatShortList(subnets)
  const ports = formatShortList(listDistinct(keys.map((key) => key.interface)))
  const losses = keys.map((key): Loss => [key, [hostname]])
  const cause = `OSPF or IS-IS no longer runs on ${hostname} ${ports}`
  // Any node may talk to the subnet from behind that neighbor.
  const doubt = { from: snapshot.hostnames.filter((name) => name !== hostname), to: [hostname, ...subnets] }
  return {
    verdict: 'unknown',
    about: { prefix, pairs: String(keys.length), lossId: formatLossId('announcement', losses) },
    reason: `${cause}, so its neighbor without an agent may have lost the route to ${prefix}`,
    listLosses: () => losses,
    listParts: () => [toUnverifiedPart(`announcement ${prefix}`, `the routes to ${prefix}: ${cause}`, doubt)],
  }
}
