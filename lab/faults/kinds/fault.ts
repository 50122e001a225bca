import type { Impairment } from '../checkers/naming.ts'
import type { FaultSpec } from '../plan.ts'
import type { Random } from '../random.ts'
import type { Testbed } from '../testbed/testbed.ts'

export interface ActiveFault {
  /** Describes where the fault was injected. */
  readonly target: string
  /** Returns the servers and paths that the fault has impaired ever since it began, whatever netq does. */
  findImpairments?(): Promise<readonly Impairment[]>
  /** Undoes the fault. @returns its outcome, if worth printing */
  heal(): Promise<string | undefined>
}

/** One kind of fault, with its injection. */
export interface Fault extends FaultSpec {
  /** The fault restores a backup, which rolls back acknowledged changes. */
  readonly restores?: boolean
  /** The fault may make an agent lose batches that it could neither spool nor send. */
  readonly fillsAgents?: boolean
  /** The fault may keep all agents from writing to a cluster that is in order. */
  readonly blocksAgents?: boolean
  /** @param random the only source of choices, so that a seed is reproducible */
  begin(testbed: Testbed, random: Random): Promise<ActiveFault>
}

/** Builds an active fault that has no outcome to report. */
export function activeFault(
  on: string,
  heal: () => Promise<void> | void,
  impairments: readonly Impairment[] = [],
): ActiveFault {
  return {
    target: on,
    findImpairments: async () => impairments,
    async heal() {
      await heal()
      return undefined
    },
  }
}
