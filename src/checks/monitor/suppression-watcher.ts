import {
  type BindingEdit,
  formatConditionKey,
  formatTestId,
  type TestReport,
} from '../../protocol/checks/continuous-checks.ts'
import type { BoundFinding } from '../../settings/acceptances/schema.ts'
import {
  isSuppression,
  isUnbound,
  limitFindings,
  type Suppression,
} from '../../settings/acceptances/suppression.ts'
import type { CheckFinding } from '../engine/evaluate.ts'
import { linkFlapTest } from '../link-flaps.ts'
import type { AcceptanceMatcher, ActiveAcceptances } from './acceptance-matcher.ts'
import { mergeBoundFindings, toBoundFindings } from './bound-findings.ts'

/** After an upgrade or a restore, the agents have this long to report before a suppression is bound. */
const REPORTING_MS = 120_000
/** `check interfaces` counts the flaps of this time, but the monitor only the recent ones. */
const FLAP_WINDOW_MS = 3_600_000
const FLAP_TEST_ID = formatTestId('interfaces', linkFlapTest.name)

/** What the last run of a test has shown. */
interface Run {
  /** Of the acceptances that it ran with. */
  readonly signature: string
  readonly report: TestReport
  readonly failingKeys: ReadonlySet<string>
  /** By the name of each unbound suppression. */
  readonly covered: ReadonlyMap<string, readonly BoundFinding[]>
}

const listOpenEnded = ({ records }: ActiveAcceptances): Suppression[] =>
  records.filter(isSuppression).filter(({ until }) => until === undefined)

/**
 * Keeps the findings of the suppressions without an end up to date: drops those that have cleared, and binds
 * a suppression that has none yet. The records have all the state, so a failover changes nothing.
 */
export class SuppressionWatcher {
  private readonly runs = new Map<string, Run>()
  private unboundSince: number | undefined

  /** @param failing whether accepted or not */
  noteRun(
    check: string,
    report: TestReport,
    failing: readonly CheckFinding[],
    matcher: AcceptanceMatcher,
    acceptances: ActiveAcceptances,
  ): void {
    const own = listOpenEnded(acceptances).filter(({ selector }) => selector.check === check)
    if (own.length === 0) return void this.runs.delete(report.id)
    this.runs.set(report.id, {
      signature: acceptances.signature,
      report,
      failingKeys: new Set(failing.flatMap((one) => toBoundFindings(check, one).map(formatConditionKey))),
      covered: new Map(own.filter(isUnbound).map(({ name }) => [name, matcher.listCovered(name)])),
    })
  }

  /** Returns the edits that the store lacks. */
  listEdits(
    acceptances: ActiveAcceptances,
    listTestIds: (check: string) => readonly string[],
    at: number,
  ): BindingEdit[] {
    const getRun = (testId: string) => {
      const run = this.runs.get(testId)
      return run?.signature === acceptances.signature && !run.report.isPartial ? run : undefined
    }
    const suppressions = listOpenEnded(acceptances)
    const drops = suppressions.flatMap((suppression) => {
      const { findings = [], created } = suppression
      const remaining = findings.filter(
        (finding) =>
          acceptances.openKeys.has(formatConditionKey(finding)) ||
          (finding.testId === FLAP_TEST_ID && at - created < FLAP_WINDOW_MS) ||
          !hasCleared(finding, getRun(finding.testId)),
      )
      return remaining.length < findings.length ? toEdit(suppression, remaining) : []
    })
    const unbound = suppressions.filter(isUnbound)
    this.unboundSince = unbound.length > 0 ? (this.unboundSince ?? at) : undefined
    // All at once, so that one event lists them.
    const runs = unbound.flatMap(({ selector }) => listTestIds(selector.check)).map(getRun)
    const isReported = (run: Run | undefined) =>
      run && (run.report.unknownHosts.length === 0 || at - this.unboundSince! >= REPORTING_MS)
    if (!runs.every(isReported)) return drops
    const bindings = unbound.map((suppression) => {
      const covered = runs.flatMap((run) => run!.covered.get(suppression.name) ?? [])
      const findings = limitFindings(mergeBoundFindings(covered))
      return { ...toEdit(suppression, findings), boundCount: findings.length }
    })
    return [...drops, ...bindings]
  }
}

/** What the test could not evaluate has not cleared. */
function hasCleared(finding: BoundFinding, run: Run | undefined): boolean {
  if (!run || run.failingKeys.has(formatConditionKey(finding))) return false
  const { unknownHosts, undecided } = run.report
  const ends = finding.victims?.map((victim) => victim.slice(victim.indexOf(' ') + 1)) ?? []
  return (
    ![finding.hostname, ...ends].some((name) => unknownHosts.includes(name)) &&
    !undecided.some(
      ([hostname, subjects]) => hostname === finding.hostname && subjects.includes(finding.subject),
    )
  )
}

const toEdit = (suppression: Suppression, findings: readonly BoundFinding[]): BindingEdit => ({
  name: suppression.name,
  previous: JSON.stringify(suppression),
  text: JSON.stringify({ ...suppression, findings }),
})
