import type { FaultSpec } from '../plan.ts'
import type { Random } from '../random.ts'
import type { Testbed } from '../testbed/testbed.ts'

export interface ActiveFault {
  /** Describes where the fault was injected. */
  readonly target: string
  /** Undoes the fault. @returns its outcome, if worth printing */
  heal(): Promise<string | undefined>
}

/** One kind of fault, with its injection. */
export interface Fault extends FaultSpec {
  /** The fault restores a backup, which rolls back acknowledged changes. */
  readonly restores?: boolean
  /** The fault may make an agent lose batches that it could neither spool nor send. */
  readonly fillsAgents?: boolean
  /** @param random the only source of choices, so that a seed is reproducible */
  begin(testbed: Testbed, random: Random): Promise<ActiveFault>
}

/** Builds an active fault that has no outcome to report. */
export function activeFault(on: string, heal: () => Promise<void> | void): ActiveFault {
  return {
    target: on,
    async heal() {
      await heal()
      return undefined
    },
  }
}
