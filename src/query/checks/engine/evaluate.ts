import type { TestSelector } from './scope.ts'
import type { CheckSnapshot } from './snapshot.ts'
import type { SuppressionLookup } from './suppression.ts'
import type { CheckDefinition, CheckTest, CheckVerdict, SummaryCounter, TestFinding } from './types.ts'

/** A finding with the host and the test that produced it. */
export interface CheckFinding extends TestFinding {
  readonly hostname: string
  readonly test: string
}

interface TestResult {
  readonly number: number
  readonly name: string
  /** `skipped` means that the test was not selected. */
  readonly verdict: CheckVerdict | 'skipped'
  readonly judged: number
  readonly failed: number
  readonly unknown: number
}

export interface SuppressedFailure extends CheckFinding {
  /** The name of the suppression. */
  readonly suppressedBy: string
}

export interface CheckResult {
  readonly verdict: CheckVerdict
  /** All selected nodes, including those that could not be checked. */
  readonly hostnames: readonly string[]
  readonly counts: Readonly<Record<SummaryCounter, number>>
  readonly failed: readonly CheckFinding[]
  /** Failures that do not count toward the verdict. */
  readonly suppressed: readonly SuppressedFailure[]
  readonly unknown: readonly CheckFinding[]
  /** Like `unknown`, but with one entry per test instead of deduplicated. */
  readonly unknownByTest: readonly CheckFinding[]
  readonly tests: readonly TestResult[]
}

/** Evaluates the selected tests of a check on the given hosts. */
export function evaluateCheck(
  check: CheckDefinition,
  snapshot: CheckSnapshot,
  hostnames: readonly string[],
  isSelected: TestSelector,
  findSuppression: SuppressionLookup = () => undefined,
): CheckResult {
  const suppressed: SuppressedFailure[] = []
  const isCounted = (item: CheckFinding, number: number) => {
    const suppressedBy = item.verdict === 'failed' ? findSuppression(item, number) : undefined
    if (suppressedBy !== undefined) suppressed.push({ ...item, suppressedBy })
    return suppressedBy === undefined
  }
  const evaluated = check.tests.flatMap((test, number) => {
    if (!isSelected(number)) return []
    const outcome = evaluateTest(test, snapshot, hostnames)
    return [{ number, ...outcome, findings: outcome.found.filter((item) => isCounted(item, number)) }]
  })
  const findings = evaluated.flatMap(({ findings }) => findings)
  const failed = findings.filter(({ verdict }) => verdict === 'failed')
  // Report a finding once if several tests are unknown for the same reason.
  const unknownByTest = findings.filter(({ verdict }) => verdict === 'unknown')
  const unknown = dedupeFindings(unknownByTest)
  const countNodes = (subset: readonly CheckFinding[]) => new Set(subset.map(({ hostname }) => hostname)).size
  const skippedHosts = new Set(evaluated.flatMap(({ notJudged: skippedHosts }) => skippedHosts))
  const sum = (of: (item: (typeof evaluated)[number]) => number) =>
    evaluated.reduce((outcome, item) => outcome + of(item), 0)
  return {
    verdict: toVerdict(
      sum(({ things: checked }) => checked),
      failed.length,
      unknownByTest.length,
    ),
    hostnames,
    counts: {
      nodes: hostnames.length,
      judgedNodes: hostnames.length - skippedHosts.size,
      failedNodes: countNodes(failed),
      unknownNodes: countNodes(unknown),
      // Tests that cover the same items must not count them twice.
      things: check.hasDisjointTests
        ? sum(({ things: checked }) => checked)
        : Math.max(0, ...evaluated.map(({ things: checked }) => checked)),
      failedThings: countSubjects(failed),
      unknownThings: countSubjects(unknown.filter(({ about }) => Object.keys(about).length > 0)),
    },
    failed,
    suppressed,
    unknown,
    unknownByTest,
    tests: check.tests.map(({ name }, number) => {
      const item = evaluated.find((other) => other.number === number)
      if (!item) return { number, name, verdict: 'skipped', judged: 0, failed: 0, unknown: 0 }
      const failedCount = item.findings.filter(({ verdict }) => verdict === 'failed').length
      const unknownByTest = item.findings.length - failedCount
      const verdict = toVerdict(item.things, failedCount, unknownByTest)
      return { number, name, verdict, judged: item.things, failed: failedCount, unknown: unknownByTest }
    }),
  }
}

function evaluateTest(test: CheckTest, snapshot: CheckSnapshot, hostnames: readonly string[]) {
  const evaluateHost = test.createEvaluator(snapshot)
  const found: CheckFinding[] = []
  const skippedHosts: string[] = []
  let checked = 0
  for (const hostname of hostnames) {
    const isUnknownHost = !snapshot.hasHost(hostname)
    const missing = test.needs.find((table) => !snapshot.rows(table, hostname))
    if (isUnknownHost || missing) {
      const reason = isUnknownHost
        ? 'no agent with this hostname'
        : snapshot.explainUnknown(missing!, hostname)
      found.push({ hostname, test: test.name, verdict: 'unknown', about: {}, reason })
      skippedHosts.push(hostname)
      continue
    }
    const { checked: of, findings } = evaluateHost(hostname)
    checked += of
    for (const finding of findings) found.push({ hostname, test: test.name, ...finding })
  }
  return { things: checked, found, notJudged: skippedHosts }
}

/** A check that evaluated nothing has not passed. */
function toVerdict(checked: number, failed: number, unknown: number): CheckVerdict {
  if (failed > 0) return 'failed'
  return unknown > 0 || checked === 0 ? 'unknown' : 'passed'
}

/** Identifies the subject of a finding, regardless of its reason. */
export const toFindingKey = ({ hostname, about }: CheckFinding) => `${hostname}\t${JSON.stringify(about)}`
const countSubjects = (findings: readonly CheckFinding[]) => new Set(findings.map(toFindingKey)).size

/** Keeps one finding per subject and reason, across tests. */
export function dedupeFindings(findings: readonly CheckFinding[]): CheckFinding[] {
  return [...new Map(findings.map((item) => [`${toFindingKey(item)}\t${item.reason}`, item])).values()]
}
