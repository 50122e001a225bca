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

/** Convergence slower than this is reported with its cause. */
const SLOW_CONVERGENCE_MS = 8000
/** Time allowed for a pending operator request, which may wait for TILT mode to end. */
const PROPOSAL_TIMEOUT_MS = 60_000

export interface RoundResult extends CheckResult {
  readonly faultsDone: number
  readonly convergenceMs: number
}

export interface RoundDeps {
  readonly testbed: Testbed
  readonly checker: RoundChecker
  readonly liveness: LivenessChecker
  readonly faults: readonly Fault[]
  print(line: string): void
}

/** Runs a plan, heals all faults and verifies the result. Rejects if verification is impossible. */
export async function runRound(deps: RoundDeps, plan: readonly Episode[]): Promise<RoundResult> {
  const { testbed, checker, liveness, print } = deps
  checker.begin()
  testbed.deviceChecker?.toggleLinks()
  const done: string[] = []
  for (const { quietMs, injections } of plan) {
    await delay(quietMs)
    // Wait for all injections even if one fails, or the other would continue into the next round.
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
  if (convergenceMs > SLOW_CONVERGENCE_MS) print(`last disagreement before convergence: ${missing}`)
  // Verify after late convergence too: data loss and slow recovery are separate violations.
  if (problems.length > 0) {
    print(`the servers have not converged yet: ${problems[0]}`)
    await testbed.waitForConvergence(4 * CONVERGENCE_TIMEOUT_MS)
  }
  await until(
    'pending operator requests are complete',
    async () => {
      const { waiting } = await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
      if (waiting !== undefined) throw new Error(`${waiting} still has a pending request`)
      return true
    },
    PROPOSAL_TIMEOUT_MS,
  )
  const restored = done.some((kind) => findFault(deps, kind).restores)
  problems.push(...((await testbed.deviceChecker?.findViolations(restored)) ?? []))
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
 * Injects, holds and heals one fault. A fault that another active fault prevents is reported and skipped.
 * @returns its kind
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
    deps.print(`${kind}: skipped: ${errorMessage(error)}`)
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
