import fc from 'fast-check'
import { expect, test } from 'vitest'
import { decideNextAction } from '../../../../src/cluster/control/decide/decide.ts'
import type { ControlDecisionInput } from '../../../../src/cluster/control/decide/types.ts'
import { freeTextReason } from '../../../support/server/model/reports.ts'
import { countRuns } from '../../../support/thorough.ts'
import { INTERRUPTIONS, runOperation } from './simulator/every-step.ts'
import {
  anyCanceledChange,
  anyInterruptedChange,
  type InterruptedChange,
  runInterruptedChange,
} from './simulator/interrupted.ts'
import { OPERATIONS } from './simulator/operations.ts'
import { anyScenario, runScenario, type Scenario } from './simulator/scenario.ts'

const SEEDS = [1, 2, 3, 4]
const SCENARIOS_PER_SEED = countRuns(60)

test.each(SEEDS)(
  'after any faults the servers converge on one master with every acknowledged write (seed %i)',
  async (seed) => {
    await fc.assert(
      fc.asyncProperty(anyScenario, async (scenario) => {
        expect(await runScenario(scenario)).toEqual([])
      }),
      { numRuns: SCENARIOS_PER_SEED, seed },
    )
  },
)

/** Minimized scenarios that once failed. */
const regressions: readonly (readonly [title: string, Scenario])[] = [
  [
    'a replica of a replica returns to the master',
    {
      seed: 9266643,
      formed: false,
      events: [
        { afterMs: 4801, event: { kind: 'cut', from: 0, to: 0 } },
        { afterMs: 1601, event: { kind: 'order', on: 0, turn: 2 } },
        { afterMs: 1701, event: { kind: 'replace', on: 0, place: 1 } },
        { afterMs: 6201, event: { kind: 'crash', on: 0 } },
        { afterMs: 7201, event: { kind: 'boot', on: 0 } },
      ],
      absent: 0,
    },
  ],
  [
    'a server does not follow a frozen old master',
    {
      seed: 8666865,
      formed: true,
      events: [
        { afterMs: 209, event: { kind: 'kill redis', on: 2 } },
        { afterMs: 1288, event: { kind: 'freeze', on: 0, ms: 5439 } },
        { afterMs: 5580, event: { kind: 'kill redis', on: 1 } },
        { afterMs: 847, event: { kind: 'crash', on: 2 } },
      ],
      absent: 1,
    },
  ],
  [
    'Sentinels with different masters in one epoch converge',
    {
      seed: 0,
      formed: false,
      events: [
        { afterMs: 5901, event: { kind: 'lose disk', on: 2 } },
        { afterMs: 0, event: { kind: 'freeze', on: 0, ms: 1101 } },
        { afterMs: 1401, event: { kind: 'crash', on: 1 } },
      ],
      absent: 0,
    },
  ],
  [
    'two lists of the same generation converge',
    {
      seed: 0,
      formed: false,
      events: [
        { afterMs: 1501, event: { kind: 'isolate', on: 0 } },
        { afterMs: 0, event: { kind: 'order', on: 0, turn: 1 } },
        { afterMs: 7001, event: { kind: 'order', on: 1, turn: 2 } },
        { afterMs: 3601, event: { kind: 'kill redis', on: 0 } },
      ],
      absent: 0,
    },
  ],
  [
    'all servers pick the same of two masters in one epoch',
    {
      seed: 565736,
      formed: false,
      events: [
        { afterMs: 1901, event: { kind: 'isolate', on: 0 } },
        { afterMs: 2601, event: { kind: 'boot', on: 0 } },
        { afterMs: 5601, event: { kind: 'isolate', on: 0 } },
      ],
      absent: 0,
    },
  ],
  [
    'Sentinels that disagree on the lost master are stopped for an election',
    {
      seed: 0,
      formed: true,
      events: [
        { afterMs: 2401, event: { kind: 'kill redis', on: 0 } },
        { afterMs: 1001, event: { kind: 'isolate', on: 2 } },
        { afterMs: 401, event: { kind: 'replace', on: 0, place: 1 } },
        { afterMs: 4101, event: { kind: 'crash', on: 1 } },
        { afterMs: 901, event: { kind: 'order', on: 0, turn: 0 } },
        { afterMs: 601, event: { kind: 'kill redis', on: 0 } },
      ],
      absent: 0,
    },
  ],
]

test.each(regressions)('%s', async (_, scenario) => {
  expect(await runScenario(scenario)).toEqual([])
})

/** Returns the violations of the first generated scenario in which this decision function fails. */
async function findViolations(
  rule: (view: ControlDecisionInput) => ReturnType<typeof decideNextAction>,
): Promise<string[]> {
  const found = await fc.check(
    fc.asyncProperty(anyScenario, async (scenario) => (await runScenario(scenario, rule)).length === 0),
    { numRuns: 100, seed: 1, endOnFailure: true },
  )
  return found.counterexample
    ? (await runScenario(found.counterexample[0], rule)).filter((line) => / FAULT /.test(line))
    : []
}

test('the simulation catches a rule that always makes the first server the master', async () => {
  const violations = await findViolations((view) => {
    const decision = decideNextAction(view)
    const { redis, desired } = view.mine
    if (!desired?.formed || redis?.role !== 'replica') return decision
    const [first] = desired.order
    if (first === view.self)
      return { action: { do: 'promote-standalone' }, reason: freeTextReason('this server is the first') }
    if (redis.follows !== first)
      return { action: { do: 'follow', master: first! }, reason: freeTextReason('it is the first') }
    return decision
  })
  expect(violations.join('\n')).toMatch(/FAULT/)
})

test('the simulation catches a rule that holds no election after a full stop', async () => {
  const violations = await findViolations((view) => {
    const decision = decideNextAction(view)
    return decision.action.do === 'promote'
      ? { action: { do: 'nothing' }, reason: freeTextReason('no election') }
      : decision
  })
  expect(violations.join('\n')).toMatch(/not healthy after/)
})

test('a proposal is applied even if cts-auth processes are killed', async () => {
  await fc.assert(
    fc.asyncProperty(anyInterruptedChange, async (scenario) => {
      expect(await runInterruptedChange(scenario)).toEqual([])
    }),
    { numRuns: countRuns(150), seed: 1 },
  )
})

test('a canceled proposal is applied everywhere or nowhere, even if cts-auth processes are killed', async () => {
  await fc.assert(
    fc.asyncProperty(anyCanceledChange, async (scenario) => {
      expect(await runInterruptedChange(scenario)).toEqual([])
    }),
    { numRuns: countRuns(100), seed: 1 },
  )
})

/** Scenarios in which a transient condition once caused a proposal to be rejected. */
const transientCases: readonly (readonly [title: string, InterruptedChange])[] = [
  [
    'the Sentinels promote a different server and the candidate is briefly not its replica',
    { seed: 16760826, change: [2, 0, 1], on: 1, kills: [{ afterMs: 701, on: 1, ms: 101 }] },
  ],
]

test.each(transientCases)('a proposal survives when %s', async (_, scenario) => {
  expect(await runInterruptedChange(scenario)).toEqual([])
})

test('the simulation catches a master that rejects a proposal because of a transient condition', async () => {
  const rule = (view: ControlDecisionInput) => {
    const decision = decideNextAction(view)
    const [proposal] = [view.mine, ...listPeerReports(view)].flatMap((r) => (r.proposal ? [r.proposal] : []))
    if (!proposal || decision.reason.code !== 'waiting-for-replica') return decision
    return {
      action: { do: 'refuse' as const, id: proposal.id, reason: freeTextReason('not now') },
      reason: freeTextReason('not now'),
    }
  }
  const switchover = OPERATIONS['a switchover']
  const { steps } = await runOperation(switchover, 1)
  const step = steps.findIndex((name) => name.includes('replica-priority 1'))
  const at = { step, interruption: INTERRUPTIONS['its Redis is killed'] }
  expect((await runOperation(switchover, 1, at)).failureLog).toEqual([])
  expect((await runOperation(switchover, 1, at, rule)).failureLog.join('\n')).toMatch(/not now.*FAULT/s)
})

const listPeerReports = ({ peers }: ControlDecisionInput) =>
  [...peers.values()].flatMap((observation) => ('report' in observation ? [observation.report] : []))
