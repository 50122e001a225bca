import { type CheckResult, isAdvisory } from '../../checks/engine/evaluate.ts'
import type { CheckDefinition } from '../../checks/engine/types.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { QueryWarning } from '../../protocol/messages/query-warnings.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'
import { showsNoGaps } from '../../protocol/query/test-applicability.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { booleanSchema, type JsonSchema } from '../core/json-schema.ts'

/** Replaces `unknown` in text output. The JSON verdict stays `unknown`. */
export const NOT_APPLICABLE = 'not applicable'

/** Ends a summary without any result. Sites of 0.5.0 send and expect these words (sites/answer.ts). */
export const NOTHING_TO_CHECK = 'Nothing to check.\n'

export const applicableSchema: JsonSchema = {
  ...booleanSchema,
  description: 'False if every selected node was evaluated and none uses the feature',
}

/**
 * Returns false if the selected nodes do not use the check's feature, as when none runs OSPF. A check that
 * could not evaluate something, for lack of nodes, data or tests, remains applicable, unless it lacks only
 * what polled devices do not provide.
 * @param mayHavePorts false only if the nodes are known to have no ports
 */
export function isApplicable(check: CheckDefinition, result: CheckResult, mayHavePorts = true): boolean {
  if (check.target === 'servers' || check.tests.length === 0 || result.hostnames.length === 0) return true
  if (check.appliesToEveryPort && mayHavePorts && !result.lacksInput) return true
  return result.tests.some(({ judged, failed, unknown }) => judged + failed + unknown > 0)
}

/** True if nothing was hidden from the tests of a check, so that an empty one had nothing to judge. */
export function isFullyEvaluated(
  check: CheckDefinition,
  result: CheckResult,
  snapshot: NetworkState,
  notes: readonly QueryWarning[],
): boolean {
  // A test that `needs` no table reports no finding for a node whose rows are missing.
  const hasAllRows =
    check.target === 'servers' || result.hostnames.every(snapshot.createCompletenessTest(check.reads))
  return (
    hasAllRows &&
    !result.lacksInput &&
    result.undecided.length === 0 &&
    showsNoGaps({ name: toCheckName(check.line), verdict: result.verdict, tests: result.tests, notes })
  )
}

/** True if a check of links had nothing to evaluate, because no LLDP neighbor of these nodes has an agent. */
export function lacksOnlyLldp(check: CheckDefinition, result: CheckResult, snapshot: NetworkState): boolean {
  return (
    check.appliesToEveryPort === true &&
    result.tests.every(({ judged, failed }) => judged + failed === 0) &&
    result.unknownByTest.every(isAdvisory) &&
    result.hostnames.every((hostname) =>
      snapshot.rows(lldpTable, hostname)?.every(({ row }) => !snapshot.peers.resolveHost(row)),
    )
  )
}
