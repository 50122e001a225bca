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
 * sample, which may fall into the time in which a VTEP learns the others' hosts.
 */
export class FailureConfirmer {
  /** By test and condition key. */
  private readonly failures = new Map<string, ReadonlyMap<string, Failure>>()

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
      const confirmAt = earlier.get(key)?.confirmAt ?? now + AFTERMATH_MS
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
}
