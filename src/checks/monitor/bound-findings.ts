/** The form in which a suppression without an end stores the failures that it covers. */

import { getSeverityRank } from '../../protocol/alerts/notifications.ts'
import { formatConditionKey, formatTestId } from '../../protocol/checks/continuous-checks.ts'
import type { BoundFinding } from '../../settings/acceptances/schema.ts'
import type { CheckFinding } from '../engine/evaluate.ts'
import type { FindingPart } from '../engine/types.ts'
import { identifyItem } from './test-report.ts'

/** Returns one for each condition that the finding raises, or would if its test raised alerts. */
export function toBoundFindings(check: string, finding: CheckFinding): BoundFinding[] {
  const testId = formatTestId(check, finding.test)
  const pairs = Number(finding.about.pairs)
  const parts = finding.listParts?.() ?? []
  return (parts.length > 0 ? parts : [undefined]).map((part) => {
    const victims = part ? listVictims(part) : []
    return {
      testId,
      ...identifyItem(check, finding, part),
      ...(part?.severity && { severity: part.severity }),
      ...(victims.length > 0 && { victims }),
      ...(pairs > 0 && { pairs }),
      ...(check === 'sensors' && { state: finding.reason.split(':')[0]! }),
    }
  })
}

function listVictims({ diagnosis: { loss, doubt, gap, flows = [] } }: FindingPart): string[] {
  const { from = [], to = [] } = loss ?? doubt ?? {}
  const lists = { from, to, at: gap?.nodes ?? [], flow: flows }
  return Object.entries(lists).flatMap(([role, names]) => names.map((name) => `${role} ${name}`))
}

/** Several findings can have a part of one condition, such as a route that two faults take away. */
export function mergeBoundFindings(findings: readonly BoundFinding[]): BoundFinding[] {
  return [...Map.groupBy(findings, formatConditionKey).values()].map((same) => {
    const victims = [...new Set(same.flatMap((one) => one.victims ?? []))]
    const pairs = Math.max(...same.map((one) => one.pairs ?? 0))
    const worst = same.reduce((a, b) => (rankSeverity(b) > rankSeverity(a) ? b : a))
    return { ...worst, ...(victims.length > 0 && { victims }), ...(pairs > 0 && { pairs }) }
  })
}

/** True unless the failure is worse than when it was accepted. */
export function isWithin(current: BoundFinding, accepted: BoundFinding): boolean {
  return (
    rankSeverity(current) <= rankSeverity(accepted) &&
    (current.pairs ?? 0) <= (accepted.pairs ?? 0) &&
    current.state === accepted.state &&
    new Set(current.victims).isSubsetOf(new Set(accepted.victims))
  )
}

/** Takes the victims and pairs that no longer fail out of a finding. Returns undefined if there are none. */
export function narrowFinding(accepted: BoundFinding, current: BoundFinding): BoundFinding | undefined {
  const { victims: before = [], pairs: pairsBefore = 0, ...rest } = accepted
  const failing = new Set(current.victims)
  const victims = before.filter((victim) => failing.has(victim))
  const pairs = Math.min(pairsBefore, current.pairs ?? 0)
  if (victims.length === before.length && pairs === pairsBefore) return undefined
  return { ...rest, ...(victims.length > 0 && { victims }), ...(pairs > 0 && { pairs }) }
}

/** A part has a severity of its own only if that differs from the ERROR of a lost path. */
const rankSeverity = ({ severity = 'ERROR' }: BoundFinding) => getSeverityRank(severity)
