import type { AlertMember } from '../../protocol/alerts/alert.ts'
import { formatConditionKey, formatTestId } from '../../protocol/checks/continuous-checks.ts'
import type { CheckFinding } from '../engine/evaluate.ts'
import { classifyFailure } from './classification.ts'
import { identifyItem } from './test-report.ts'

/** Recognizes the failures of checks whose conditions operators have accepted. */
export class AcceptedFailures {
  /** Changes whenever an answer may. */
  readonly signature: string
  private readonly membersByKey: ReadonlyMap<string, readonly AlertMember[]>
  private readonly testIds: ReadonlySet<string | undefined>
  private readonly silentAgents: readonly AlertMember[]

  constructor(accepted: readonly AlertMember[] = []) {
    this.membersByKey = Map.groupBy(accepted, ({ condition }) => condition.diagnosis?.partOf ?? condition.key)
    this.testIds = new Set(accepted.map(({ condition }) => condition.item?.testId))
    this.silentAgents = accepted.filter(({ condition }) => condition.name === 'agents')
    this.signature = accepted
      .map((member) => `${member.condition.key} ${listGapNodes(member)}`)
      .sort()
      .join()
  }

  /** Returns the IDs of the alerts that report a failure; none unless they report all of it. */
  listAlerts(check: string, finding: CheckFinding): string[] {
    // The test of silent agents has no conditions, because it repeats `check agents`.
    if (check === 'coverage' && !classifyFailure(check, finding))
      return this.silentAgents.flatMap(({ condition, alertId }) =>
        condition.hostname === finding.hostname ? alertId : [],
      )
    const testId = formatTestId(check, finding.test)
    if (!this.testIds.has(testId)) return []
    const ids = new Set<string>()
    for (const part of finding.listParts?.() ?? [undefined]) {
      const members = this.membersByKey.get(
        formatConditionKey({ testId, ...identifyItem(check, finding, part) }),
      )
      // Different faults can take one route from different nodes.
      if (!members || !new Set(part?.diagnosis.gap?.nodes).isSubsetOf(new Set(members.flatMap(listGapNodes))))
        return []
      for (const { alertId } of members) ids.add(alertId)
    }
    return [...ids]
  }
}

const listGapNodes = ({ condition }: AlertMember) => condition.diagnosis?.gap?.nodes ?? []

/**
 * Selects the failures whose losses leave the baseline with an alert. A loss that is partly in another open
 * alert stays, or that alert would resolve without a repair.
 */
export function selectAlertLosses(
  id: string,
  members: readonly AlertMember[],
): (check: string, finding: CheckFinding) => boolean {
  const isAccepted = (member: AlertMember) => member.isAccepted || member.alertId === id
  const accepted = new AcceptedFailures(members.filter(isAccepted))
  const shared = new Set(members.map((member) => !isAccepted(member) && member.condition.lossId))
  return (check, finding) =>
    !shared.has(finding.about.lossId) && accepted.listAlerts(check, finding).includes(id)
}
