import type { NetworkState } from '../../network/state/network-state.ts'
import type { TestReport } from '../../protocol/checks/continuous-checks.ts'
import type { CheckResult } from '../engine/evaluate.ts'

/** Adapts the report of a test of `check cluster`, whose hosts are servers and have no agents. */
export function toServerReport(
  report: TestReport,
  { unknown }: CheckResult,
  snapshot: NetworkState,
): TestReport {
  // An agent that cannot reach the master is silent, and has an alert of its own.
  const conditions = report.conditions.filter(
    ({ namedNodes }) => namedNodes?.some((hostname) => snapshot.isFresh(hostname)) !== false,
  )
  return { ...report, conditions, unknownHosts: unknown.map(({ hostname }) => hostname) }
}
