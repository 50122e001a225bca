import type { NetworkState } from '../../network/state/network-state.ts'
import { AFTERMATH_MS } from '../../protocol/alerts/timing.ts'
import type { TestReport } from '../../protocol/checks/continuous-checks.ts'
import { DIRECTORY_SUBJECT } from '../../protocol/values/backup-directory.ts'
import type { CheckResult } from '../engine/evaluate.ts'

/** A failure raises an alert after this long, which no step of an upgrade or a failover takes. */
const HOLD_MS = 300_000
/** The exceptions. After a downtime, the next backup waits for a timer of five minutes. */
const HOLD_MS_BY_TEST: Readonly<Record<string, number>> = {
  Certificate: AFTERMATH_MS,
  Clock: AFTERMATH_MS,
  Backups: 600_000,
}

/** Adapts the reports of `check cluster`, whose hosts are servers, and whose short failures are routine. */
export class ServerReports {
  /** By test and condition key, on a monotonic clock. */
  private readonly failingSince = new Map<string, ReadonlyMap<string, number>>()

  adapt(
    test: string,
    report: TestReport,
    result: CheckResult,
    snapshot: NetworkState,
    now: number,
  ): TestReport {
    // An agent that cannot reach the master is silent, and has an alert of its own.
    const failing = report.conditions.filter(
      ({ namedNodes }) => namedNodes?.some((hostname) => snapshot.isFresh(hostname)) !== false,
    )
    const earlier = this.failingSince.get(test)
    const since = new Map(failing.map(({ key }) => [key, earlier?.get(key) ?? now]))
    this.failingSince.set(test, since)
    const holdMs = HOLD_MS_BY_TEST[test] ?? HOLD_MS
    // A backup directory fails the check only once its server has seen the fault last.
    const conditions = failing.filter(
      ({ key, item }) => item?.subject === DIRECTORY_SUBJECT || now - since.get(key)! >= holdMs,
    )
    // A failure that seems new after a restart must not resolve the alert that it has.
    const undecided = [...result.unknown, ...failing.filter((one) => !conditions.includes(one))]
    return { ...report, conditions, unknownHosts: undecided.map(({ hostname }) => hostname) }
  }
}
