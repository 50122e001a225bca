import { formatJunit, type JunitCase, type JunitSuite } from '../../base/text/format/junit.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { type CheckFinding, type CheckResult, isAdvisory } from '../../checks/engine/evaluate.ts'
import type { CheckDefinition } from '../../checks/engine/types.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { formatWarnings, type QueryWarning } from '../../protocol/messages/query-warnings.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'
import { type CheckComparison, toChangeVerdict } from './compare-with-earlier.ts'

/** CI systems refuse reports of many megabytes. */
const MAX_FINDINGS_PER_CASE = 200

interface JunitReportInput {
  readonly checks: readonly CheckDefinition[]
  readonly results: readonly CheckResult[]
  readonly comparison: CheckComparison | undefined
  readonly probableCause: string | undefined
  readonly warnings: readonly QueryWarning[]
  readonly exit: number
}

interface LabeledFinding {
  readonly finding: CheckFinding
  readonly label: string
  /** The best verdict that its test can have. */
  readonly verdict: JunitCase['verdict']
}

/** Formats a suite per check and a case per test, so that the names stay the same from run to run. */
export function formatCheckJunit({
  checks,
  results,
  comparison,
  probableCause = '',
  warnings,
  exit,
}: JunitReportInput): string {
  const suites = checks.map(({ line }, i): JunitSuite => {
    const check = toCheckName(line)
    const result = results[i]!
    const findings = comparison ? labelChanges(check, result, comparison) : labelFindings(result)
    const byTest = Map.groupBy(findings, ({ finding }) => finding.test)
    const cases = result.tests.map((test) => toCase(check, test, byTest.get(test.name) ?? []))
    return { name: `netq.check.${check}`, cases }
  })
  // Without this case, a run that evaluated nothing would look green.
  const overall: JunitCase = {
    name: `${checks.length === 1 ? toCheckName(checks[0]!.line) : 'all'}: overall result`,
    verdict: exit === EXIT_STATUS.success ? 'passed' : exit === EXIT_STATUS.negative ? 'failed' : 'unknown',
    details: probableCause + formatWarnings(warnings),
  }
  return formatJunit([...suites, { name: 'netq.check', cases: [overall] }])
}

const labelAll = (findings: readonly CheckFinding[], label: string, verdict: JunitCase['verdict']) =>
  findings.map((finding): LabeledFinding => ({ finding, label, verdict }))

const labelFindings = ({
  failed,
  unknownByTest,
  suppressed,
  accepted,
  notes,
}: CheckResult): LabeledFinding[] => [
  ...labelAll(failed, 'failed', 'failed'),
  ...labelAll(
    unknownByTest.filter((finding) => !isAdvisory(finding)),
    'unknown',
    'unknown',
  ),
  ...labelAll(unknownByTest.filter(isAdvisory), 'not checked', 'skipped'),
  ...labelAll(suppressed, 'suppressed', 'passed'),
  ...labelAll(accepted, 'accepted', 'passed'),
  ...labelAll(notes, 'note', 'passed'),
]

/** What was failing or unknown already does not fail the comparison, but has not passed either. */
function labelChanges(check: string, result: CheckResult, { changes }: CheckComparison): LabeledFinding[] {
  const labeled = changes
    .filter((entry) => entry.check === check)
    .map((entry): LabeledFinding => {
      const verdict = toChangeVerdict(entry) ?? (entry.change === 'healed' ? 'passed' : 'skipped')
      return { finding: entry.finding, label: entry.change, verdict }
    })
  const listed = new Set(labeled.map(({ finding }) => finding))
  const unknown = result.unknownByTest.filter((finding) => !listed.has(finding))
  return [
    ...labeled,
    ...labelAll(unknown, 'not checked', 'skipped'),
    ...labelAll(result.notes, 'note', 'passed'),
  ]
}

function toCase(
  check: string,
  test: CheckResult['tests'][number],
  findings: readonly LabeledFinding[],
): JunitCase {
  const name = `${check}: ${test.name}`
  if (test.verdict === 'skipped') return { name, verdict: 'skipped', message: 'not selected' }
  const omitted = findings.length - MAX_FINDINGS_PER_CASE
  const lines = findings.slice(0, MAX_FINDINGS_PER_CASE).map(formatFinding)
  const details = [...lines, ...(omitted > 0 ? [`and ${omitted} more`] : [])].join('\n')
  for (const verdict of ['failed', 'unknown', 'skipped'] as const) {
    const matching = findings.filter((finding) => finding.verdict === verdict)
    const others = matching.length > 1 ? ` (and ${matching.length - 1} more)` : ''
    if (matching[0]) return { name, verdict, message: formatFinding(matching[0]) + others, details }
  }
  return { name, verdict: test.judged > 0 ? 'passed' : 'skipped', message: 'nothing to check', details }
}

const formatFinding = ({ label, finding: { hostname, about, reason } }: LabeledFinding) =>
  toPrintable(`${label}: ${[hostname, ...Object.values(about)].join(' ')}: ${reason}`)
