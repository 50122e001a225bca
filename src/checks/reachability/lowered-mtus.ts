import { formatShortList } from '../../base/text/format/short-list.ts'
import { type Baseline, formatLossId, type Loss } from '../../network/expectations/baseline.ts'
import { listLoweredMtus, type MtuKey } from '../../network/expectations/edge-mtus.ts'
import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import type { TestFinding } from '../engine/types.ts'
import { listDistinct } from './stop-diagnosis.ts'
import { toUnverifiedPart } from './unverified-paths.ts'

/** Returns a finding for each node that has lowered the MTU toward a device without an agent. */
export function findLoweredMtus(network: ForwardingView, baseline: Baseline): Map<string, TestFinding> {
  const byNode = Map.groupBy(listLoweredMtus(network, baseline), ({ hostname }) => hostname)
  return new Map([...byNode].map(([hostname, keys]) => [hostname, toFinding(network, keys)]))
}

/** It is unknown, because the device may have been changed too. */
function toFinding(network: ForwardingView, keys: readonly MtuKey[]): TestFinding {
  const first = keys[0]!
  const ports = formatShortList(listDistinct(keys.map((key) => key.interface)))
  const losses = keys.map((key): Loss => [key, [key.hostname]])
  const cause = `the MTU of ${first.hostname} ${ports} has fallen from ${first.bytes} to ${network.findInterface(first)?.mtu}`
  return {
    verdict: 'unknown',
    about: { pairs: String(keys.length), lossId: formatLossId('mtu', losses) },
    reason: `${cause}, so the large packets of a device without an agent may be lost there`,
    listLosses: () => losses,
    listParts: () => [toUnverifiedPart(`mtu ${ports}`, `large packets: ${cause}`)],
  }
}
