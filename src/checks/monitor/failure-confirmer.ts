import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import { AFTERMATH_MS } from '../../protocol/alerts/timing.ts'
import type { TestReport } from '../../protocol/checks/continuous-checks.ts'
import type { TestRun } from './test-schedule.ts'

interface Failure {
  readonly hostname: string
  /** On a monotonic clock. */
  readonly confirmAt: number
  readonly isConfirmed: boolean
}

/**
 * Withholds a failure of a periodic test until a run at least a minute later finds it too. One run is only a
 * sample, which may fall into the time in which a VTEP learns the others' hosts. A node that has lost a
 * session or a path lacks hosts for that reason, which has its own alert, so its minute begins at the repair.
 */
export class FailureConfirmer {
  /** By test and condition key. */
  private readonly failures = new Map<string, ReadonlyMap<string, Failure>>()
  /** By test, the nodes that have lost a session or a path. */
  private readonly impaired = new Map<string, ReadonlySet<string>>()
  private readonly repairTimes = new Map<string, number>()

  /** Takes the report of a test that is not periodic, and returns it as it is. */
  follow(report: TestReport, now: number): { readonly report: TestReport } {
    const nodes = new Set([...report.conditions, ...(report.accepted ?? [])].flatMap(listImpairedNodes))
    for (const node of this.impaired.get(report.id)?.difference(nodes) ?? []) this.repairTimes.set(node, now)
    for (const [node, time] of this.repairTimes) if (now - time > AFTERMATH_MS) this.repairTimes.delete(node)
    if (nodes.size > 0) this.impaired.set(report.id, nodes)
    else this.impaired.delete(report.id)
    return { report }
  }

  /** @param findings by the keys of the conditions that are failures, as opposed to lost coverage */
  confirm(
    report: TestReport,
    findings: ReadonlyMap<string, unknown>,
    now: number,
  ): { readonly report: TestReport } & Pick<TestRun, 'isFailing' | 'confirmAt'> {
    const earlier = this.failures.get(report.id) ?? new Map<string, Failure>()
    // The alert of a host that could not be checked stays open, and still needs a run to resolve it.
    const isUnchecked = ({ hostname }: Failure) => report.isPartial || report.unknownHosts.includes(hostname)
    const failures = new Map([...earlier].filter(([, one]) => one.isConfirmed && isUnchecked(one)))
    for (const { key, hostname } of report.conditions.filter(({ key }) => findings.has(key))) {
      const { confirmAt: dueAt = now + AFTERMATH_MS, isConfirmed } = earlier.get(key) ?? {}
      const confirmAt = isConfirmed
        ? dueAt
        : Math.max(dueAt, this.findRepairTime(hostname, now) + AFTERMATH_MS)
      failures.set(key, { hostname, confirmAt, isConfirmed: now >= confirmAt })
    }
    this.failures.set(report.id, failures)
    const withheld = report.conditions.filter(({ key }) => failures.get(key)?.isConfirmed === false)
    // A failure that seems new after a restart must not resolve the alert that it has.
    const undecided = new Map(report.undecided)
    for (const { hostname, subject } of withheld.flatMap(({ item }) => item ?? []))
      undecided.set(hostname, [...(undecided.get(hostname) ?? []), subject])
    const conditions = report.conditions.filter((condition) => !withheld.includes(condition))
    return {
      report: { ...report, conditions, undecided: [...undecided] },
      isFailing: failures.size > 0,
      confirmAt: Math.min(...withheld.map(({ key }) => failures.get(key)!.confirmAt)),
    }
  }

  private findRepairTime(hostname: string, now: number): number {
    if (this.impaired.values().some((nodes) => nodes.has(hostname))) return now
    return this.repairTimes.get(hostname) ?? -Infinity
  }
}

function listImpairedNodes({ scope, severity, hostname, diagnosis }: AlertCondition): string[] {
  if (severity !== 'ERROR' || (scope !== 'session' && scope !== 'path')) return []
  return [hostname, ...(diagnosis?.loss?.from ?? []), ...(diagnosis?.loss?.to ?? [])]
}
