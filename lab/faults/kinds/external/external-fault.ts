import type { RoundChecker } from '../../checkers/checker.ts'
import type { ExternalFaultSpec } from '../../plan.ts'
import type { Random } from '../../random.ts'
import type { Testbed } from '../../testbed/testbed.ts'

interface ExternalContext {
  readonly testbed: Testbed
  readonly checker: RoundChecker
  /** False if another fault comes and goes between `begin` and `checkDuring`. */
  readonly isAlone: boolean
  /** Records that a promise of this kind was checked. @param violation undefined if it held */
  record(violation: string | undefined): void
  print(line: string): void
}

interface ActiveExternalFault {
  /** Describes where and how the fault was injected. */
  readonly target: string
  /** Runs while nothing else is broken. The fault lasts at least until it returns. */
  checkDuring?(): Promise<void>
  heal(): Promise<void> | void
  /** Checks the recovery, and then undoes what that needed, such as a port that is down. */
  checkAfter?(): Promise<void>
}

/** A fault of something that the cluster depends on or observes. */
export interface ExternalFault extends ExternalFaultSpec {
  /** The fault restores a backup, which rolls back acknowledged changes. */
  readonly restores?: boolean
  /** Begins on a cluster that has converged. @param random the only source of choices */
  begin(context: ExternalContext, random: Random): Promise<ActiveExternalFault>
}
