import type { NetworkState } from '../../network/state/network-state.ts'
import type { CheckFinding, CheckResult } from '../engine/evaluate.ts'
import type { FindingLocator } from './finding-locator.ts'
import { buildTestReport } from './test-report.ts'

/**
 * Like `buildTestReport`, for a result with accepted failures. They remain conditions, by which the notifier
 * knows their events, and when they clear.
 * @param findPattern returns the name of the acceptance whose pattern covers a finding
 */
export function buildReportWithAccepted(
  check: string,
  test: string,
  result: CheckResult,
  snapshot: NetworkState,
  peers: FindingLocator,
  findPattern: (finding: CheckFinding) => string | undefined,
): ReturnType<typeof buildTestReport> {
  const build = (part: CheckResult, isLeftOut?: (finding: CheckFinding) => boolean) =>
    buildTestReport(check, test, part, snapshot, peers, isLeftOut)
  const isCovered = (finding: CheckFinding) => findPattern(finding) !== undefined
  const built = build({ ...result, failed: [...result.failed, ...result.accepted] }, isCovered)
  const unverified = result.unknownByTest.filter((one) => one.listParts && isCovered(one))
  if (result.suppressed.length + unverified.length === 0) return built
  const covered = build({ ...result, failed: result.suppressed, unknownByTest: unverified, undecided: [] })
  const accepted = covered.report.conditions.flatMap((condition) => {
    const [finding] = covered.findings.get(condition.key) ?? []
    // A condition that is covered only in part pages for the rest.
    if (!finding || built.findings.has(condition.key)) return []
    return { ...condition, acceptedBy: findPattern(finding)! }
  })
  return { ...built, report: { ...built.report, accepted } }
}
