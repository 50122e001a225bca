import { compileHostMatcher, type LabelLookup } from '../../base/text/net/node-selector.ts'
import { isInRanges } from '../../base/text/parse/number-ranges.ts'
import { DeclaredRemovals, type RemovalDeclarations } from '../../network/expectations/declared-removals.ts'
import { memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { AlertMember } from '../../protocol/alerts/alert.ts'
import { compileDeclaration, toCheckSubject } from '../../protocol/change-gate/declarations.ts'
import { formatConditionKey } from '../../protocol/checks/continuous-checks.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import {
  type Acceptance,
  type BoundFinding,
  isAcceptanceActive,
  type PatternSelector,
} from '../../settings/acceptances/schema.ts'
import { compileFailureMatcher, isUnbound } from '../../settings/acceptances/suppression.ts'
import type { AcceptanceLookup, CheckFinding } from '../engine/evaluate.ts'
import { AcceptedFailures } from './accepted-failures.ts'
import { isWithin, toBoundFindings } from './bound-findings.ts'

/** @param snapshot the one in which the failure was found */
type FailureMatcher = (failure: CheckFinding, test: number, snapshot: NetworkState) => boolean

interface Rule {
  readonly acceptance: Acceptance
  readonly selects: FailureMatcher
  /** By condition key. */
  readonly bound: ReadonlyMap<string, BoundFinding> | undefined
  /** The failures that it has covered, and those that it selects but has not. */
  readonly covered: Set<CheckFinding>
  readonly uncovered: Set<CheckFinding>
}

/** The acceptances that are in effect at one time. */
export class ActiveAcceptances {
  readonly records: readonly Acceptance[]
  /** The records that select failures themselves. Every test reads them, and most records are of alerts. */
  readonly patterns: readonly Acceptance[]
  /** The failures of the accepted alerts. */
  readonly alerts: AcceptedFailures
  /** The keys of the accepted conditions that the notifier has not seen to clear. */
  readonly openKeys: ReadonlySet<string>
  /** Changes whenever a verdict may. */
  readonly signature: string

  /** @param members the accepted conditions of the checks */
  constructor(acceptances: readonly Acceptance[], members: readonly AlertMember[] = [], at = Date.now()) {
    const active = acceptances.filter((one) => isAcceptanceActive(one, at))
    const names = new Set(active.map(({ name }) => name))
    // An acceptance that has ended counts no more, even if the notifier has yet to follow.
    const isOfAlert = ({ alertId, acceptedBy }: AlertMember) =>
      alertId !== '' && (acceptedBy === undefined || names.has(acceptedBy))
    this.records = active.filter(({ created }) => created <= at)
    this.patterns = this.records.filter(({ selector }) => selector.kind !== 'alert')
    this.alerts = new AcceptedFailures(members.filter(isOfAlert))
    this.openKeys = new Set(members.map(({ condition }) => condition.diagnosis?.partOf ?? condition.key))
    this.signature = JSON.stringify([this.records, this.alerts.signature])
  }
}

/**
 * Decides which acceptance covers a failure of one check. alerts/accepted-conditions.ts carries that over to
 * the failure's conditions and events.
 */
export class AcceptanceMatcher {
  private readonly check: string
  private readonly alerts: AcceptedFailures
  private readonly rules: readonly Rule[]
  private readonly snapshot: NetworkState

  constructor({ patterns, alerts }: ActiveAcceptances, check: string, snapshot: NetworkState) {
    this.check = check
    this.alerts = alerts
    this.snapshot = snapshot
    this.rules = patterns.flatMap((acceptance) => {
      const selects = compileSelector(acceptance, check, snapshot)
      const bound =
        acceptance.findings && new Map(acceptance.findings.map((one) => [formatConditionKey(one), one]))
      return selects ? { acceptance, selects, bound, covered: new Set(), uncovered: new Set() } : []
    })
  }

  readonly findAcceptance: AcceptanceLookup = (failure, test, snapshot) => {
    const suppressedBy = this.findPattern(failure, test, snapshot)
    if (suppressedBy !== undefined) return { suppressedBy }
    const [alertId] = this.alerts.listAlerts(this.check, failure)
    return alertId === undefined ? undefined : { alertId }
  }

  /** Returns the name of the first acceptance whose pattern covers a finding. */
  findPattern(finding: CheckFinding, test: number, snapshot = this.snapshot): string | undefined {
    let name: string | undefined
    for (const rule of this.rules) {
      if (rule.covered.has(finding) || this.covers(rule, finding, test, snapshot)) {
        rule.covered.add(finding)
        name ??= rule.acceptance.name
      } else if (rule.selects(finding, test, snapshot)) rule.uncovered.add(finding)
    }
    return name
  }

  /** Lists what an acceptance has covered so far. */
  listCovered(name: string): BoundFinding[] {
    const { covered = [] } = this.rules.find(({ acceptance }) => acceptance.name === name) ?? {}
    return [...covered].flatMap((finding) => toBoundFindings(this.check, finding))
  }

  buildWarnings(): QueryWarning[] {
    return this.rules.flatMap(({ acceptance: { name }, covered, uncovered }) => [
      ...(covered.size > 0 ? [queryWarnings.create('suppressed', { name, failures: covered.size })] : []),
      ...(uncovered.size > 0
        ? [queryWarnings.create('suppression-over', { name, failures: uncovered.size })]
        : []),
    ])
  }

  private covers(
    { acceptance, selects, bound }: Rule,
    finding: CheckFinding,
    test: number,
    snapshot: NetworkState,
  ): boolean {
    if (!bound) {
      const isLater = isUnbound(acceptance) && (finding.since ?? 0) > acceptance.created
      return !isLater && selects(finding, test, snapshot)
    }
    return (
      bound.size > 0 &&
      toBoundFindings(this.check, finding).every((current) => {
        const accepted = bound.get(formatConditionKey(current))
        return accepted !== undefined && isWithin(current, accepted)
      })
    )
  }
}

/** Returns undefined for an acceptance that has no pattern for this check. */
function compileSelector(
  { selector }: Acceptance,
  check: string,
  nodes: LabelLookup,
): FailureMatcher | undefined {
  if (selector.kind === 'change') return compileChange(selector, check, nodes)
  return selector.kind === 'pattern' && selector.check === check ? compilePattern(selector, nodes) : undefined
}

/** A change expects the failures that it names, and the losses of what it may remove. */
function compileChange(change: RemovalDeclarations, check: string, nodes: LabelLookup): FailureMatcher {
  const declarations = change.expect.map((text) => compileDeclaration(text, nodes))
  const getRemovals = memoizeByIdentity((snapshot: NetworkState) => new DeclaredRemovals(snapshot, change))
  return (failure, _, snapshot) => {
    const subject = toCheckSubject(check, failure)
    return declarations.some(({ matches }) => matches(subject)) || getRemovals(snapshot).explainsAll(failure)
  }
}

function compilePattern({ tests, hostname, about }: PatternSelector, nodes: LabelLookup): FailureMatcher {
  const matchesHost = hostname === undefined ? () => true : compileHostMatcher(hostname, nodes)
  const matchesSubject = about === undefined ? () => true : compileFailureMatcher(about)
  return (failure, test) =>
    (tests === undefined || isInRanges(tests.split(','), test)) &&
    matchesHost(failure.hostname) &&
    matchesSubject({ ...failure.about, reason: failure.reason })
}
