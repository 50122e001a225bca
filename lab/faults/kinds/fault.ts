import type { FaultSpec } from '../plan.ts'
import type { Random } from '../random.ts'
import type { Testbed } from '../testbed/testbed.ts'

/** What a fault that has begun needs to be taken back. */
export interface ActiveFault {
  /** On whom, and what exactly; for the line that tells of it. */
  readonly target: string
  /** Takes it back. @returns what came of it, if that is worth a word */
  heal(): Promise<string | undefined>
}

/** One kind of fault: how often it is chosen and how long it holds (see Planned), and how it is done. */
export interface Fault extends FaultSpec {
  /** Whether it takes acknowledged changes back, as the operator asked for. */
  readonly restores?: boolean
  /** Whether an agent may lose what it could not write and has not sent. */
  readonly fillsAgents?: boolean
  /** @param random what it has to choose it takes from here, so that the same seed chooses the same */
  begin(testbed: Testbed, random: Random): Promise<ActiveFault>
}

/** A fault with nothing to say when it is healed. */
export function activeFault(on: string, heal: () => Promise<void> | void): ActiveFault {
  return {
    target: on,
    async heal() {
      await heal()
      return undefined
    },
  }
}
