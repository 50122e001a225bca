/** A round that exposed a defect. */
export interface RegressionRound {
  readonly seed: number
  readonly round: number
  readonly defect: string
}

/**
 * Rounds replayed by test/system/lab/faults/run.test.ts. Plans also depend on the fault list: adding a fault
 * or changing a weight changes these rounds.
 */
export const regressionRounds: readonly RegressionRound[] = [
  {
    seed: 52,
    round: 1,
    defect: 'a replacement server kept the history from its time as a standalone server',
  },
  {
    seed: 103,
    round: 81,
    defect: 'a Sentinel in TILT mode stalled the failover of a quickly restarted master for 30 s',
  },
  {
    seed: 104,
    round: 139,
    defect: 'with every Sentinel in TILT mode or down, there was no master for 28 s',
  },
]
