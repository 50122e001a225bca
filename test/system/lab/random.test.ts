import { describe, expect, test } from 'vitest'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { createPlan } from '../../../lab/random/network/plan.ts'
import { describeCase, type SavedCase, toSavedCase } from '../../../lab/random/saved-case.ts'
import { formatSignature, HIDDEN_ROUTER } from '../../../lab/random/score/outcome.ts'
import { RunTally } from '../../../lab/random/score/tally.ts'
import { SeedRun } from '../../../lab/random/seed-run.ts'
import { skip } from '../../setup/skip.ts'
import { checkout } from '../../support/fabric.ts'

/** One for each kind of routing. */
const SEEDS = [12, 6, 16, 9]
const CHANGES = 4
/** The answers that netq still gets wrong with these seeds. The list may only shrink. */
const KNOWN_CASES = new Set([
  'seed 12, h2: ip -4 rule add pref 50 to 10.8.0.2 ipproto tcp prohibit: missed-partial-loss: tcp',
  'seed 12, h2: ip -4 rule add pref 50 to 10.8.0.2 ipproto tcp prohibit: gate-passes-loss: tcp only',
  ...[12, 6, 9].map((seed) => `seed ${seed}: trace-unknown: ${HIDDEN_ROUTER}`),
])

/** A router without an agent hides the same paths before and after each change. */
function nameCase({ failure, trial: { plan, steps } }: SavedCase): string {
  const change = failure.detail === HIDDEN_ROUTER ? undefined : steps.at(-1)?.change
  return `seed ${plan.seed}${change ? `, ${change.node}: ${change.summary}` : ''}: ${formatSignature(failure)}`
}

const environment = { checkout, prefix: `nqt-${process.env.NETQ_TEST_RUN}-r${process.pid}-` }
const blocker = findFabricBlocker()
if (blocker !== undefined) test('random networks', () => skip(blocker))
else
  describe('random networks', () => {
    const tally = new RunTally()

    test('the fixed seeds show only the known cases of failure', async () => {
      const problems = []
      const unlisted = []
      const onTrial = (trial, score) => {
        tally.add(trial, score)
        for (const outcome of score.outcomes.filter(({ failure }) => failure)) {
          const saved = toSavedCase(trial, outcome)
          if (!KNOWN_CASES.has(nameCase(saved))) unlisted.push([nameCase(saved), ...describeCase(saved)])
        }
      }
      const options = { ...environment, changes: CHANGES, onTrial }
      const runs = SEEDS.map((seed) =>
        new SeedRun(createPlan(seed), { ...options, onProblem: (text) => problems.push(text) }).run(),
      )
      for (const { reason } of await Promise.allSettled(runs)) if (reason) problems.push(reason)
      expect(problems).toEqual([])
      expect(tally.changes).toHaveLength(SEEDS.length * CHANGES)
      expect(unlisted).toEqual([])
      const right = tally.outcomes.filter(({ failure }) => !failure).map(({ aspect }) => aspect)
      expect(right).toEqual(expect.arrayContaining(['alert', 'cause', 'harmless alerts', 'trace', 'repair']))
    }, 600_000)
  })
