import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../src/platform/log.ts'
import { until } from '../util/until.ts'
import { monotonicMs } from '../verify/agent-journal.ts'
import { type CheckResult, CONVERGENCE_TIMEOUT_MS, type RoundChecker } from './checkers/checker.ts'
import type { LivenessChecker } from './checkers/liveness.ts'
import type { ActiveFault, Fault } from './kinds/fault.ts'
import type { Episode, Injection } from './plan.ts'
import { Random } from './random.ts'
import type { Testbed } from './testbed/testbed.ts'

/** From when on it is of interest what kept the servers from agreeing, in milliseconds. */
const SLOW_CONVERGENCE_MS = 8000
/**
 * How long something that an operator asked for may take after that, in milliseconds: it waits for the end of
 * a tilt.
 */
const PROPOSAL_TIMEOUT_MS = 60_000

/** What a round came to, and how long the servers took to agree once the last fault was healed, in ms. */
export interface RoundResult extends CheckResult {
  readonly faultsDone: number
  readonly convergenceMs: number
}

export interface RoundDeps {
  readonly testbed: Testbed
  readonly checker: RoundChecker
  readonly liveness: LivenessChecker
  readonly faults: readonly Fault[]
  /** Tells a line. */
  print(line: string): void
}

/**
 * Carries a plan out, heals everything, and has what came of it checked. Rejects with a sentence if nothing
 * can be checked.
 */
export async function runRound(deps: RoundDeps, plan: readonly Episode[]): Promise<RoundResult> {
  const { testbed, checker, liveness, print } = deps
  checker.begin()
  const done: string[] = []
  for (const { quietMs, injections } of plan) {
    await delay(quietMs)
    // Also where one fails, the other one is ended first: it would go on in the next round.
    for (const settled of await Promise.allSettled(
      injections.map((injection) => injectFault(deps, injection)),
    )) {
      if (settled.status === 'rejected') throw settled.reason
      if (settled.value !== undefined) done.push(settled.value)
    }
  }
  await testbed.healAll()
  const healed = monotonicMs()
  const problems: string[] = []
  let missing = ''
  const onPending = (message: string) => {
    missing = message
  }
  await testbed
    .waitForConvergence(CONVERGENCE_TIMEOUT_MS, onPending)
    .catch((error: unknown) => problems.push(errorMessage(error)))
  const convergenceMs = Math.round(monotonicMs() - healed)
  if (convergenceMs > SLOW_CONVERGENCE_MS)
    print(`what was missing last before the servers agreed: ${missing}`)
  // Also when they were late: whether they lost anything is one question, whether they found each other in
  // time another.
  if (problems.length > 0) {
    print(`the servers do not agree yet: ${problems[0]}`)
    await testbed.waitForConvergence(4 * CONVERGENCE_TIMEOUT_MS)
  }
  await until(
    'what operators asked for is done',
    async () => {
      const { waiting } = await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
      if (waiting !== undefined) throw new Error(`${waiting} still waits`)
      return true
    },
    PROPOSAL_TIMEOUT_MS,
  )
  const restored = done.some((kind) => findFault(deps, kind).restores)
  const result = await checker.check(
    {
      ...(restored ? { restored: monotonicMs() } : {}),
      diskFull: done.some((kind) => findFault(deps, kind).fillsAgents),
    },
    liveness,
  )
  checker.resume()
  return { ...result, faults: [...problems, ...result.faults], faultsDone: done.length, convergenceMs }
}

/**
 * One fault from its beginning until it is healed. One that cannot begin, because of another that holds, is
 * told and left out. @returns its kind
 */
async function injectFault(
  deps: RoundDeps,
  { kind, at, hold, choice }: Injection,
): Promise<string | undefined> {
  await delay(at)
  let active: ActiveFault
  try {
    active = await findFault(deps, kind).begin(deps.testbed, new Random(choice))
  } catch (error) {
    deps.print(`${kind}: cannot begin now: ${errorMessage(error)}`)
    return undefined
  }
  const startedAt = monotonicMs()
  deps.print(`${kind}: ${active.target}, for ${(hold / 1000).toFixed(1)} s`)
  await delay(hold)
  const outcome = await active.heal()
  if (outcome !== undefined)
    deps.print(`${kind}: after ${((monotonicMs() - startedAt) / 1000).toFixed(1)} s: ${outcome}`)
  return kind
}

function findFault({ faults }: RoundDeps, kind: string): Fault {
  return faults.find((fault) => fault.kind === kind)!
}
