import { describe, expect, test } from 'vitest'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { KNOWN_FAILURES } from '../../../lab/random/known-failures.ts'
import { createPlan } from '../../../lab/random/network/plan.ts'
import { describeCase } from '../../../lab/random/saved-case.ts'
import { RunTally } from '../../../lab/random/score/tally.ts'
import { SeedRun } from '../../../lab/random/seed-run.ts'
import { skip } from '../../setup/skip.ts'
import { checkout } from '../../support/fabric.ts'

/** One for each kind of routing. */
const SEEDS = [12, 6, 16, 9]
const CHANGES = 4

const environment = { checkout, prefix: `nqt-${process.env.NETQ_TEST_RUN}-r${process.pid}-` }
const blocker = findFabricBlocker()
if (blocker !== undefined) test('random networks', () => skip(blocker))
else
  describe('random networks', () => {
    const tally = new RunTally()

    test('the fixed seeds show only known kinds of failure', async () => {
      const problems = []
      const options = { ...environment, changes: CHANGES, onTrial: tally.add.bind(tally) }
      const runs = SEEDS.map((seed) =>
        new SeedRun(createPlan(seed), { ...options, onProblem: (text) => problems.push(text) }).run(),
      )
      for (const { reason } of await Promise.allSettled(runs)) if (reason) problems.push(reason)
      expect(problems).toEqual([])
      expect(tally.changes).toHaveLength(SEEDS.length * CHANGES)
      const unlisted = [...tally.examples.values()].filter(({ failure }) => !KNOWN_FAILURES.has(failure.kind))
      expect(unlisted.map((saved) => [saved.failure.kind, ...describeCase(saved)])).toEqual([])
      const right = tally.outcomes.filter(({ failure }) => !failure).map(({ aspect }) => aspect)
      expect(right).toEqual(expect.arrayContaining(['alert', 'cause', 'harmless alerts', 'trace', 'repair']))
    }, 600_000)
  })
