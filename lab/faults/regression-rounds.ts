import type { Episode } from './plan.ts'

/** A round that exposed a defect. */
export interface RegressionRound {
  readonly defect: string
  readonly episodes: readonly Episode[]
}

/**
 * Rounds replayed by test/system/lab/faults/run.test.ts. They are plans and not seeds, because the plan of a
 * seed changes with the list of faults.
 */
export const regressionRounds: readonly RegressionRound[] = [
  {
    defect: 'a replacement server kept the history from its time as a standalone server',
    episodes: [
      {
        quietMs: 2087,
        injections: [
          { kind: 'restore', at: 0, hold: 2828, choice: 664297767 },
          { kind: 'agent disk full', at: 1577, hold: 12812, choice: 1393003423 },
        ],
      },
      { quietMs: 2708, injections: [{ kind: 'replacement', at: 0, hold: 6903, choice: 2075183485 }] },
    ],
  },
  {
    defect: 'a Sentinel in TILT mode stalled the failover of a quickly restarted master for 30 s',
    episodes: [
      {
        quietMs: 3406,
        injections: [
          { kind: 'power loss of all servers', at: 0, hold: 784, choice: 1912534344 },
          { kind: 'clock jump', at: 498, hold: 9747, choice: 550880025 },
        ],
      },
      {
        quietMs: 2454,
        injections: [
          { kind: 'kill -9 redis', at: 0, hold: 1181, choice: 389386411 },
          { kind: 'kill -9 of a whole server', at: 821, hold: 131, choice: 928984952 },
          { kind: 'attack flood', at: 0, hold: 7576, choice: 116767161 },
        ],
      },
    ],
  },
  {
    defect: 'with every Sentinel in TILT mode or down, there was no master for 28 s',
    episodes: [
      {
        quietMs: 1979,
        injections: [
          { kind: 'partition between two servers', at: 0, hold: 1030, choice: 705126074 },
          { kind: 'kill -9 of an agent', at: 286, hold: 500, choice: 1886411846 },
          { kind: 'attack sentinel-memory', at: 0, hold: 10784, choice: 131079030 },
        ],
      },
      {
        quietMs: 2105,
        injections: [
          { kind: 'pause at the promotion', at: 0, hold: 5956, choice: 1959638342 },
          { kind: 'attack announce', at: 0, hold: 11848, choice: 1517185988 },
        ],
      },
    ],
  },
]
