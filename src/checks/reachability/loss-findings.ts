/** The parts that the findings of the tests for measured loss have in common. */

import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import type { PathMeasurement } from '../../network/loss/measurements.ts'
import { mayConfirmLoss, type PacketLoss } from '../../network/loss/packet-losses.ts'
import type { PartialTableLoader } from '../../network/state/network-model.ts'
import { formatFieldForEvent, formatVrfSuffix } from '../../tables/core/event-builder.ts'
import type { TestFinding } from '../engine/types.ts'

/** A healthy network needs no routes for these tests. */
export const selectLossRows: PartialTableLoader = async (snapshot, selector) =>
  mayConfirmLoss(snapshot) ? selectReachabilityRows(snapshot, selector) : snapshot

/** Counts the lossy paths, and gives the oldest as an example. */
export function summarizePaths(
  paths: readonly PathMeasurement[],
): Required<Pick<TestFinding, 'about' | 'examplePath' | 'since'>> {
  const { stored, vrf } = paths.reduce((a, b) => (b.stored.agentTime < a.stored.agentTime ? b : a))
  const row = { ...stored.row, vrf }
  const format = (field: string): string => formatFieldForEvent(row, field) ?? '?'
  return {
    about: {
      pairs: String(paths.length),
      example: `${format('source')} to ${format('target')}${formatVrfSuffix(format('vrf'))}`,
    },
    examplePath: { from: stored.hostname, to: format('target'), vrf: format('vrf') },
    since: stored.agentTime,
  }
}

/** Returns undefined if the routes do not deliver the probes, for which any node may be the reason. */
export function findSuspects({ candidates, counters, probes }: PacketLoss): TestFinding['suspects'] {
  if (counters.length > 0) return { hostnames: candidates[0]!.hostnames, ports: candidates[0]!.ends! }
  if (!probes.every(({ isFollowed }) => isFollowed)) return undefined
  // A filter can drop some pairs in a node that others cross, so the nodes that those clear count too.
  const common = probes.map(({ places }) => places).reduce((a, b) => a.intersection(b))
  return { hostnames: [...new Set([...common].flatMap(({ hostnames }) => hostnames))] }
}
