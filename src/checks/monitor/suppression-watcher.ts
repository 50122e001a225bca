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
import { mergeBoundFindings, narrowFinding, toBoundFindings } from './bound-findings.ts'

/** After an upgrade or a restore, the agents have this long to report before a suppression is bound. */
const REPORTING_MS = 120_000
/** `check interfaces` counts the flaps of this time, but the monitor only the recent ones. */
const FLAP_WINDOW_MS = 3_600_000
const FLAP_TEST_ID = formatTestId('interfaces', linkFlapTest.name)
/** While routing converges, a victim can seem to have recovered. Dropping it then would page for nothing. */
const RECOVERY_MS = 300_000

/** A stored finding that has had fewer victims or pairs in every run since some time. */
interface Recovery {
  readonly since: number
  /** All that has failed in those runs. */
  readonly failing: BoundFinding
  /** Set once that has lasted: the finding to store instead. */
  readonly narrowed: BoundFinding | undefined
}

/** What the last run of a test has shown. */
interface Run {
  /** Of the acceptances that it ran with. */
  readonly signature: string
  readonly report: TestReport
  readonly failingKeys: ReadonlySet<string>
  /** By the name of each unbound suppression. */
  readonly covered: ReadonlyMap<string, readonly BoundFinding[]>
  /** By `formatRecoveryKey`. */
  readonly recoveries: ReadonlyMap<string, Recovery>
}

const formatRecoveryKey = ({ name }: Suppression, finding: BoundFinding) =>
  `${name}\t${formatConditionKey(finding)}`

const listOpenEnded = ({ patterns }: ActiveAcceptances): Suppression[] =>
  patterns.filter(isSuppression).filter(({ until }) => until === undefined)

/**
 * Keeps the findings of the suppressions without an end up to date: drops those that have cleared,
 * narrows those that have in part, and binds a suppression that has none yet. The records have the state, so
 * a failover only restarts the waits.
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
    at: number,
  ): void {
    const own = listOpenEnded(acceptances).filter(({ selector }) => selector.check === check)
    if (own.length === 0) return void this.runs.delete(report.id)
    const merged = mergeBoundFindings(failing.flatMap((one) => toBoundFindings(check, one)))
    const current = new Map(merged.map((one) => [formatConditionKey(one), one]))
    this.runs.set(report.id, {
      signature: acceptances.signature,
      report,
      failingKeys: new Set(current.keys()),
      covered: new Map(own.filter(isUnbound).map(({ name }) => [name, matcher.listCovered(name)])),
      recoveries: new Map(own.flatMap((one) => this.listRecoveries(one, report, current, at))),
    })
  }

  /** @param current the failures of this run, by condition key */
  private listRecoveries(
    suppression: Suppression,
    report: TestReport,
    current: ReadonlyMap<string, BoundFinding>,
    at: number,
  ): [string, Recovery][] {
    if (report.isPartial) return []
    const stored = (suppression.findings ?? []).filter(({ testId }) => testId === report.id)
    const evaluated = stored.filter((finding) => isEvaluated(finding, report))
    return evaluated.flatMap((finding): [string, Recovery][] => {
      const found = current.get(formatConditionKey(finding))
      if (!found) return []
      // The parts of a failure share one count of pairs, which an unknown victim of any of them lowers.
      const seen = evaluated.length < stored.length ? { ...found, pairs: finding.pairs ?? 0 } : found
      const key = formatRecoveryKey(suppression, finding)
      const { since = at, failing: earlier = seen } = this.runs.get(report.id)?.recoveries.get(key) ?? {}
      const failing = mergeBoundFindings([earlier, seen])[0]!
      const narrowed = narrowFinding(finding, failing)
      if (!narrowed) return []
      return [[key, { since, failing, narrowed: at - since >= RECOVERY_MS ? narrowed : undefined }]]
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
      const next = remaining.map(
        (one) => getRun(one.testId)?.recoveries.get(formatRecoveryKey(suppression, one))?.narrowed ?? one,
      )
      return findings.some((one, i) => one !== next[i]) ? toEdit(suppression, next) : []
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
  return isEvaluated(finding, run.report)
}

function isEvaluated(finding: BoundFinding, { unknownHosts, undecided }: TestReport): boolean {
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
