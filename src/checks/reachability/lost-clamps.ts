/**
 * The MSS clamps of the paths across a router without an agent.
 *
 * Example: r1 clamps the MSS for its tunnel to such a router, and the hosts drop its ICMP errors. Without
 * that rule, their transfers stall unless the far end clamps too, which is assumed if r1 has never had it.
 */

import type { NarrowCrossing } from '../../network/evaluate/path-mtu.ts'
import { type Baseline, formatLossId, type Loss, NO_SOURCES } from '../../network/expectations/baseline.ts'
import { type DestinationKey, toClampKey } from '../../network/expectations/baseline-keys.ts'
import type { Observations } from '../../network/expectations/baseline-learner.ts'
import type { TestFinding } from '../engine/types.ts'
import { toUnverifiedPart } from './unverified-paths.ts'

type ClampKey = DestinationKey<'clamp'>

/** Returns for each port whether the segments of all its pairs fit. */
function summarizeCrossings(crossings: readonly NarrowCrossing[]): Map<ClampKey, boolean> {
  const byKey = Map.groupBy(crossings, (crossing) => toClampKey(crossing.hostname, crossing.interface))
  return new Map([...byKey].map(([key, some]) => [key, some.every(({ isFitting }) => isFitting)]))
}

/** @param isPartial true if the search ran out of time, so that nothing may be learned or forgotten */
export function observeClamps(
  crossings: readonly NarrowCrossing[],
  baseline: Baseline,
  observations: Observations,
  isPartial: boolean,
): void {
  const ports = isPartial
    ? baseline.list('clamp').map(([key]) => [key, false] as const)
    : summarizeCrossings(crossings)
  for (const [key, isFitting] of ports) {
    const working = isFitting ? new Set([key.hostname]) : NO_SOURCES
    observations.set(key, { working, findOrigins: () => [key.hostname] })
  }
}

/** Returns the findings by node. */
export function findLostClamps(
  crossings: readonly NarrowCrossing[],
  baseline: Baseline,
): Map<string, TestFinding[]> {
  const lost = [...summarizeCrossings(crossings)].flatMap(([key, isFitting]) =>
    !isFitting && baseline.expectations.has(key) ? key : [],
  )
  const byNode = Map.groupBy(lost, ({ hostname }) => hostname)
  return new Map([...byNode].map(([hostname, keys]) => [hostname, keys.map(toFinding)]))
}

/** It is unknown, because the router without an agent may clamp too. */
function toFinding(key: ClampKey): TestFinding {
  const losses: Loss[] = [[key, [key.hostname]]]
  const cause = `the MSS is no longer clamped to fit ${key.name}`
  return {
    verdict: 'unknown',
    about: { pairs: '1', lossId: formatLossId('clamp', losses) },
    reason: `${cause}, and its ICMP errors are lost, so transfers stall unless a router without an agent clamps it`,
    listLosses: () => losses,
    listParts: () => [toUnverifiedPart(`clamp ${key.interface}`, `large packets: ${cause}`)],
  }
}
