/** One round that found something wrong, which has been mended since. */
export interface RegressionRound {
  readonly seed: number
  readonly round: number
  /** What was wrong, in a few words. */
  readonly defect: string
}

/**
 * Rounds that failed once, for test/system/lab/faults/run.test.ts. A plan follows from the seed, the round and
 * the list of faults: whoever changes a fault's weight or adds one makes other plans of them.
 */
export const regressionRounds: readonly RegressionRound[] = [
  {
    seed: 52,
    round: 1,
    defect:
      'a server that took the place of another had, of before that, the past of the time in which it was alone',
  },
  {
    seed: 103,
    round: 81,
    defect:
      'a master that was back at once had a Sentinel replace it whose clock had been set, and which stood still for 30 s',
  },
  {
    seed: 104,
    round: 139,
    defect: 'every Sentinel was in TILT or gone, and nobody was the master for 28 s',
  },
]
